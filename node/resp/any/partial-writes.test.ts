import { keyToSlot } from '@r-db/proto/slots.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { engineLimits } from '../../engine/limits.ts';
import type { ForwardedOutcome } from '../../replication/peers/forwarded-messages.ts';
import { runCommand } from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { serveAny } from '../../server/testing/serve-any.ts';
import { encodeCommand } from './encode-command.ts';
import { repliesTooLong } from './too-long-replies.ts';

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

  it('does not hide a write whose replies were too long behind a refusal', async () => {
    const tooLong = repliesTooLong.write.toString().slice(1, -2);
    const errors = { a: refused, b: tooLong };
    expect(await replyTo(errors, 'DEL a b')).to.equal(`Error: ${tooLong}`);
    expect(await replyTo(errors, 'MULTI', 'INCR a', 'INCR b', 'EXEC')).to.equal(
      `Error: ${refused},Error: ${tooLong}`,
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

describe('writes that are sent again after a partial answer', () => {
  type Answer = readonly [ForwardedOutcome, string];
  const lost: Answer = ['unknown', ''];
  const firstReply: Answer = ['executed', ':1\r\n'];
  const afterSplit: Answer = ['executed', ''];

  /** The attempts for a pipeline of three commands get these answers. Returns the beginning of the last reply. */
  async function findLastReply(...answers: Answer[]): Promise<string> {
    await using served = await serveAny(1, { shards: 1 });
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    const router = served.routers[0] ?? expect.fail('no node');
    const onOutcome = router.onOutcome.bind(router);
    router.onOutcome = (routed) => {
      const [outcome, replies] = answers.shift() ?? expect.fail('too many attempts');
      onOutcome(routed, outcome, Buffer.from(replies));
    };
    const commands = [['EXISTS', 'k'], ['EXISTS', 'k'], ['INCR', 'k'], ['QUIT']];
    client.socket.write(Buffer.concat(commands.map((words) => encodeCommand(words))));
    return (await client.rest()).split('\r\n')[2]?.split(' ')[0] ?? '';
  }

  const refusals: Record<string, Answer> = {
    '-OOM': ['no-memory', ''],
    '-NOREPLICAS': ['executed', '-NOREPLICAS too few\r\n'],
  };
  for (const [code, refusal] of Object.entries(refusals)) {
    it(`get ${code} only if no attempt before that answer was lost`, async () => {
      const answers = [firstReply, firstReply, refusal];
      expect(await findLastReply(...answers)).to.equal(code);
      expect(await findLastReply(lost, ...answers)).to.equal('-UNKNOWN');
      expect(await findLastReply(lost, afterSplit, ...answers)).to.equal('-UNKNOWN');
    });
  }

  it('can still move to a new session', async () => {
    const answers: Answer[] = [lost, firstReply, ['session-ended', ''], firstReply, firstReply];
    expect(await findLastReply(...answers)).to.equal(':1');
  });
});
