/** Other clients use a key after MOVE has copied it, and before MOVE deletes it. */
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { runCommand } from '../../server/testing/expect-replies.ts';
import { encode, RawClient } from '../../server/testing/raw-client.ts';
import { serveAny } from '../../server/testing/serve-any.ts';
import { RequestRouter } from './request-router.ts';

const lifeMs = 600_000;

interface MoveOptions {
  /** The reply to the deletion. */
  readonly refusal?: string;
  /** Called before the deletion. */
  readonly onPause?: () => void;
}

/** Moves the list `x` from database 0 to 1. Returns the reply, and the list in the first three databases. */
async function moveDuring(lines: readonly string[], { refusal, onPause }: MoveOptions = {}) {
  await using served = await serveAny(2);
  await using mover = await RawClient.connect(served.ports[0] ?? 0);
  await using other = await RawClient.connect(served.ports[1] ?? 0);
  await runCommand(other, 'RPUSH', 'k', 'x');
  await runCommand(other, 'PEXPIRE', 'k', `${lifeMs}`);
  const { send } = RequestRouter.prototype;
  const held = Promise.withResolvers<() => void>();
  RequestRouter.prototype.send = function holdDeletion(request) {
    const isDeletion = Buffer.from(request.commands).includes(encode(['DEL', 'k']));
    if (!isDeletion) send.call(this, request);
    else if (refusal === undefined) held.resolve(() => send.call(this, request));
    else {
      this.hold(refusal.length);
      held.resolve(() => request.onReplies(Buffer.from(refusal)));
    }
  };
  mover.command('MOVE', 'k', '1');
  const resume = await held.promise;
  RequestRouter.prototype.send = send;
  for (const line of lines) await runCommand(other, ...line.split(' '));
  onPause?.();
  resume();
  const reply = await mover.line();
  const lists: string[] = [];
  for (const database of ['0', '1', '2']) {
    await runCommand(other, 'SELECT', database);
    lists.push(String(await runCommand(other, 'LRANGE', 'k', '0', '-1')));
  }
  return { reply, lists };
}

describe('MOVE', () => {
  for (const [lines, reply, lists] of [
    [['RPUSH k s'], ':1', ['', 'x,s', '']],
    [['LPOP k'], ':0', ['', '', '']],
    [['MOVE k 1'], ':1', ['', 'x', '']],
    [['MOVE k 2'], ':0', ['', '', 'x']],
    [['SELECT 1', 'RPUSH k t'], ':1', ['', 'x,t', '']],
    [['SELECT 1', 'MOVE k 2'], ':1', ['', '', 'x']],
  ] as const) {
    it(`has a result of Redis if another client sends ${lines.join(', ')}`, async () => {
      expect(await moveDuring(lines)).to.deep.equal({ reply, lists });
    });
  }

  it('reports no conflict if the key expires in both databases', async () => {
    const { now } = Date;
    const onPause = (): void => {
      Date.now = () => now() + lifeMs + 1;
    };
    try {
      expect(await moveDuring([], { onPause })).to.deep.equal({ reply: ':1', lists: ['', '', ''] });
    } finally {
      Date.now = now;
    }
  });

  it('reports a conflict if clients pop its last element from both databases', async () => {
    const { reply } = await moveDuring(['LPOP k', 'SELECT 1', 'LPOP k']);
    expect(reply).to.match(/^-ERR the key has changed in both databases/);
  });

  it("has an unknown outcome if it can't delete the source", async () => {
    expect(await moveDuring([], { refusal: '-NOREPLICAS too few\r\n' })).to.deep.equal({
      reply: '-UNKNOWN both databases can have the key now: NOREPLICAS too few',
      lists: ['x', 'x', ''],
    });
  });

  for (const [line, target] of [
    ['RPUSH k t', 'x,t'],
    ['LPOP k', ''],
  ] as const) {
    it(`does not undo ${line} in the target if the source has changed, too`, async () => {
      const { reply, lists } = await moveDuring(['RPUSH k s', 'SELECT 1', line]);
      expect(lists).to.deep.equal(['x,s', target, '']);
      expect(reply).to.match(/^-ERR the key has changed in both databases/);
    });
  }
});
