import { keyToSlot } from '@r-db/proto/slots.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { engineLimits } from '../../engine/limits.ts';
import { runCommand } from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { serveAny } from '../../server/testing/serve-any.ts';

const refused = 'CLUSTERDOWN no leader';
const unknown = 'UNKNOWN no answer';
const partial = `Error: UNKNOWN some keys have changed: ${refused}`;

/** The key `a` exists. Requests for the slots of `errors` fail. Returns the last reply as text. */
async function replyTo(errors: Record<string, string>, ...lines: string[]): Promise<string> {
  await using served = await serveAny(4, { settings: { transactions: 'PerSlot' } });
  await using client = await RawClient.connect(served.ports[0] ?? 0);
  await client.expect(['SET', 'a', '1'], '+OK\r\n');
  for (const router of served.routers) {
    const send = router.send.bind(router);
    router.send = (request) => {
      const failing = Object.keys(errors).find((key) => {
        const slot = keyToSlot(Buffer.from(key));
        return request.firstSlot <= slot && slot <= request.lastSlot;
      });
      if (failing === undefined) return send(request);
      const replies = Buffer.from(`-${errors[failing]}\r\n`.repeat(request.count));
      router.hold(replies.length);
      setImmediate(() => request.onReplies(replies));
    };
  }
  let reply: unknown;
  for (const line of lines) reply = await runCommand(client, ...line.split(' '));
  return String(reply);
}

describe('a write that runs in parts', () => {
  const manyKeys = `${'a '.repeat(engineLimits.commandArgumentsMax)}b`;

  for (const line of ['DEL b a', 'MSET a 2 b 2', 'MSETNX b 1 c 1', 'FLUSHALL', 'FLUSHDB']) {
    it(`has an unknown outcome if only some parts of ${line} are refused`, async () => {
      expect(await replyTo({ b: refused }, line)).to.equal(partial);
    });
  }

  it('has an unknown outcome if a later step is refused', async () => {
    expect(await replyTo({ b: refused }, `UNLINK ${manyKeys}`)).to.equal(partial);
  });

  it('does not hide an unknown outcome behind a refusal', async () => {
    const errors = { a: refused, b: unknown };
    expect(await replyTo(errors, 'DEL a b')).to.equal(`Error: ${unknown}`);
    expect(await replyTo(errors, 'MULTI', 'INCR a', 'INCR b', 'EXEC')).to.equal(
      `Error: ${refused},Error: ${unknown}`,
    );
  });

  it('does not hide the unknown outcome of a slot whose repetition failed before EXEC', async () => {
    const aborted = 'EXECABORT Transaction discarded because of previous errors.';
    const errors = { a: refused, b: `${unknown}\r\n-${aborted}` };
    expect(await replyTo(errors, 'MULTI', 'INCR a', 'INCR b', 'EXEC')).to.equal(
      `Error: ${refused},Error: ${unknown}`,
    );
  });

  it('does not report a discarded transaction if another slot was executed', async () => {
    const errors = { b: 'EXECABORT Transaction discarded because of: OOM full' };
    const reply = await replyTo(errors, 'MULTI', 'INCR a', 'INCR b', 'EXEC');
    expect(reply).to.equal('2,Error: OOM full');
  });

  it('is refused if no part has written', async () => {
    for (const line of ['DEL b c', 'MSETNX a 1 b 1', 'EXISTS a b', `EXISTS ${manyKeys}`]) {
      expect(await replyTo({ b: refused }, line)).to.equal(`Error: ${refused}`);
    }
    const transaction = ['MULTI', 'INCR a', 'INCR b', 'EXEC'];
    expect(await replyTo({ a: refused, b: refused }, ...transaction)).to.equal(`Error: ${refused}`);
  });
});
