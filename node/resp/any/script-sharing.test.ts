import { expect } from 'chai';
import { describe, it } from 'mocha';
import { type Incarnation, incarnation } from '../../replication/core/identity.ts';
import { sha1 } from '../../scripts/script-cache.ts';
import { readReply } from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { serveAny } from '../../server/testing/serve-any.ts';
import type { ClientRequest } from './client-request.ts';
import { ScriptSharing } from './script-sharing.ts';

const source = 'return redis.call("INCRBY", KEYS[1], ARGV[1])';
const sha = sha1(source);

describe('scripts that clients run by their SHA-1', () => {
  it('are known to the next leader, also in a transaction', async () => {
    await using served = await serveAny(3, { shards: 1 });
    await using client = await RawClient.connect(served.ports[1] ?? 0);
    await client.expect(['EVAL', source, '1', 'key', '1'], ':1\r\n');
    await client.expect(['EVALSHA', sha, '1', 'key', '1'], ':2\r\n');
    await using next = await RawClient.connect(served.nodes[2]?.port ?? 0);
    let known: unknown;
    do {
      known = await readReply(next.command('SCRIPT', 'EXISTS', sha));
    } while (String(known) !== '1');
    served.lead(0, 2);
    await client.expect(['MULTI'], '+OK\r\n');
    await client.expect(['EVALSHA', sha, '1', 'key', '1'], '+QUEUED\r\n');
    await client.expect(['EXEC'], '*1\r\n:1\r\n');
  });

  it('exist after an EVAL at any node, and then run at each leader', async () => {
    await using served = await serveAny(3, { shards: 3 });
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    // These keys belong to three leaders.
    const keys = ['a', 'b', 'c'];
    for (const [index, declared] of [['0'], ...keys.map((key) => ['1', key])].entries()) {
      const script = `return ${index}`;
      const name = sha1(script);
      await client.expect(['EVAL', script, ...declared], `:${index}\r\n`);
      await client.expect(['SCRIPT', 'EXISTS', 'x', name, name], '*3\r\n:0\r\n:1\r\n:1\r\n');
      for (const key of keys) await client.expect(['EVALSHA', name, '1', key], `:${index}\r\n`);
      await client.expect(['SCRIPT', 'FLUSH'], '+OK\r\n');
      await client.expect(['SCRIPT', 'EXISTS', name], '*1\r\n:0\r\n');
    }
  });

  it('run at each node directly after one EVAL, in the order of the pipeline', async () => {
    await using served = await serveAny(3, { shards: 3 });
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    const places = [['0'], ['1', 'a'], ['1', 'b'], ['1', 'c']];
    for (const [index, first] of places.entries()) {
      const script = `return KEYS[1] and redis.call("INCR", KEYS[1]) or 0 -- ${index}`;
      client.command('EVAL', script, ...first).command('DEL', 'a', 'b', 'c');
      for (const place of [...places, ...places]) client.command('EVALSHA', sha1(script), ...place);
      const replies: string[] = [];
      while (replies.length < 10) replies.push(String(await readReply(client)));
      expect(replies.slice(2).join(' ')).to.equal('0 1 1 1 0 2 2 2');
    }
  });

  it('run at the next leader, also if only the last one has ever run them', async () => {
    await using served = await serveAny(3, { shards: 1 });
    await using client = await RawClient.connect(served.ports[1] ?? 0);
    await client.expect(['EVAL', source, '1', 'key', '1'], ':1\r\n');
    served.lead(0, 2);
    await client.expect(['EVALSHA', sha, '1', 'key', '1'], ':1\r\n');
  });

  it('run in a transaction of the next leader, also if only the last one has ever run them', async () => {
    await using served = await serveAny(3, { shards: 1 });
    await using client = await RawClient.connect(served.ports[1] ?? 0);
    await client.expect(['EVAL', source, '1', 'key', '1'], ':1\r\n');
    served.lead(0, 2);
    const runTwice = async (replies: string): Promise<void> => {
      await client.expect(['MULTI'], '+OK\r\n');
      await client.expect(['EVALSHA', sha.toUpperCase(), '1', 'key', '1'], '+QUEUED\r\n');
      await client.expect(['EVALSHA', sha, '1', 'key', '1'], '+QUEUED\r\n');
      await client.expect(['EXEC'], `*2\r\n${replies}`);
    };
    await runTwice(':1\r\n:2\r\n');
    await client.expect(['SCRIPT', 'FLUSH'], '+OK\r\n');
    await runTwice('-NOSCRIPT No matching script. Please use EVAL.\r\n'.repeat(2));
  });

  it('go to each new node, and again to one that has not answered', async () => {
    const sent: string[] = [];
    const answers = ['', '*1\r\n:0\r\n', `$40\r\n${sha}\r\n`, '*1\r\n:1\r\n'];
    let connected = [incarnation('a/1111111111111111')] as readonly Incarnation[];
    let nowMs = 0;
    const sharing = new ScriptSharing({
      monotonicMs: () => nowMs,
      scripts: { wanted: new Set([sha]), findSource: () => source },
      router: {
        get connected() {
          return connected;
        },
        release: () => undefined,
        send: ({ node, commands, onReplies }: ClientRequest) => {
          const [, , , , word] = Buffer.from(commands).toString().split('\r\n');
          sent.push(`${node} ${word}`);
          onReplies(Buffer.from(answers.shift() ?? ''));
        },
      },
    });
    const share = async (): Promise<readonly string[]> => {
      sharing.share();
      await new Promise(setImmediate);
      return sent.splice(0);
    };
    expect(await share()).to.deep.equal(['a EXISTS']);
    expect(await share()).to.deep.equal([]);
    nowMs += 10_000;
    expect(await share()).to.deep.equal(['a EXISTS', 'a LOAD']);
    expect(await share()).to.deep.equal([]);
    // The node has started again.
    connected = [incarnation('a/2222222222222222')];
    expect(await share()).to.deep.equal(['a EXISTS']);
    connected = [incarnation('a/3333333333333333')];
    for (const refusal of ['-TRYAGAIN', '-OOM', '-UNKNOWN']) {
      answers.push('*1\r\n:0\r\n', `${refusal} text\r\n`);
      expect(await share()).to.deep.equal(['a EXISTS', 'a LOAD']);
      nowMs += 10_000;
    }
  });
});
