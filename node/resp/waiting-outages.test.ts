import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { runCommand } from '../server/testing/expect-replies.ts';
import { RawClient } from '../server/testing/raw-client.ts';
import { serveAny } from '../server/testing/serve-any.ts';

const readUntilMs = Number.POSITIVE_INFINITY;
const leader = { role: 'leader', epoch: 1, generation: 1, readUntilMs } as const;

for (const name of ['direct', 'any']) {
  describe(`a command that waits on the port ${name}`, () => {
    const serve = async (promiseMilliseconds = 1000) => {
      const served = await serveAny(1, { shards: 1, settings: { promiseMilliseconds } });
      const { port, engine, statistics } = served.nodes[0] ?? expect.fail('no node');
      const connect = () => RawClient.connect(name === 'any' ? (served.ports[0] ?? 0) : port);
      return { ...served, engine, statistics, connect };
    };

    it('continues to wait while too few replicas are in sync', async () => {
      await using served = await serve();
      const { engine, statistics, connect } = served;
      await using patient = await connect();
      await using other = await connect();
      patient.command('BLPOP', 'a', '0');
      other.command('BLPOP', 'a', '1.2');
      while (statistics.sum('blockedClients') < 2) await nextTurn();
      engine.publish(0, { ...leader, writable: false, tooFewReplicas: true });
      expect(await other.line()).to.equal('*-1');
      expect(await other.command('BLPOP', 'a', '0').line()).to.match(/^-NOREPLICAS/);
      engine.publish(0, { ...leader, writable: true });
      await other.expect(['RPUSH', 'a', 'x'], ':1\r\n');
      expect(await patient.line()).to.equal('*2');
    });

    if (name === 'direct') {
      it('continues to wait, and keeps its time-out, while the leader has no promises', async () => {
        await using served = await serve();
        const { engine, statistics, connect } = served;
        await using client = await connect();
        client.command('BLPOP', 'a', '1.2');
        while (statistics.sum('blockedClients') < 1) await nextTurn();
        engine.publish(0, { ...leader, writable: true, readUntilMs: 0 });
        expect(await client.line()).to.equal('*-1');
      });

      for (const writable of [true, false]) {
        it(`ends if its ${writable ? 'writable ' : ''}leader gets no promises for long, because another node can lead`, async () => {
          await using served = await serve(50);
          const { engine, statistics, connect } = served;
          await using client = await connect();
          client.command('BLPOP', 'a', '0');
          while (statistics.sum('blockedClients') < 1) await nextTurn();
          engine.publish(0, { ...leader, writable, readUntilMs: 0 });
          expect(await client.line()).to.match(/^-CLUSTERDOWN/);
        });
      }
    }

    for (const command of ['BLPOP a 0', 'WAIT 9 0']) {
      it(`ends if its client breaks off with unread input: ${command}`, async () => {
        await using served = await serve();
        await using other = await served.connect();
        await using living = await served.connect();
        await using gone = await served.connect();
        const awaitClients = async (pattern: RegExp, count: number) => {
          const list = async () => String(await runCommand(other, 'CLIENT', 'LIST'));
          while ((await list()).match(pattern)?.length !== count);
        };
        for (const one of [living, gone]) one.send(`${command}\r\n${'PING\r\n'.repeat(50_000)}`);
        await awaitClients(/qbuf=\d{5}/g, 2);
        gone.socket.resetAndDestroy();
        await awaitClients(/qbuf=\d{5}/g, 1);
        await awaitClients(/^id=/gm, 2);
      });
    }
  });
}
