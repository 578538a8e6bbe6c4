import { randomFillSync } from 'node:crypto';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { makeHarness } from '../../engine/testing/engine-harness.ts';
import { incarnation } from '../../replication/core/identity.ts';
import type {
  ForwardedOutcome,
  ForwardedRequest,
  RequestConnection,
} from '../../replication/peers/forwarded-messages.ts';
import { serverLimits } from '../../runtime/limits.ts';
import { SpareMemory } from '../../runtime/spare-memory.ts';
import type { ThreadStatistics } from '../../runtime/statistics.ts';
import type { Services } from '../resp-context.ts';
import type { ClientRequest } from './client-request.ts';
import type { RequestExecutor } from './request-executor.ts';
import { RequestRouter, type RouterOptions } from './request-router.ts';

let role = 'leader';
let laterMs = 0;
const services = {
  engine: {
    shardOfSlot: () => 0,
    serving: () => ({ role }),
    arena: { options: { budgetBytes: 0, threads: 1 } },
  },
  clock: { nowMs: Date.now, monotonicMs: () => performance.now() + laterMs },
  settings: () => ({ promiseMilliseconds: 1_000 }),
};

function makeRouter(
  options: Pick<RouterOptions, 'executor' | 'network'> & Partial<RouterOptions>,
  replyBytesMax = 1_000,
): RequestRouter {
  return new RequestRouter({
    services: services as unknown as Services,
    spare: new SpareMemory({ freeBytes: () => Infinity, collectGarbage: () => {} }, services.clock),
    ...options,
    statistics: { add: () => {}, set: () => {} } as unknown as ThreadStatistics,
    leaderOf: () => undefined,
    replyBytesMax,
    random: (bytes) => void randomFillSync(bytes),
  });
}

const request: Omit<ClientRequest, 'writes' | 'onReplies'> = {
  ...{ firstSlot: 1, lastSlot: 1, commands: Buffer.from('*1\r\n'), count: 1 },
  ...{ protocol: 2, database: 0, isGone: false },
};

/** Returns the replies to a SET whose attempts have these outcomes. */
async function replyAfter(outcomes: readonly ForwardedOutcome[], last = ''): Promise<string> {
  const left = [...outcomes];
  const executor: Pick<RequestExecutor, 'execute'> = {
    execute: (_, requester) => requester.onAnswer(left.shift() ?? 'executed', Buffer.from(last)),
  };
  const router = makeRouter({ executor: executor as RequestExecutor, network: undefined });
  const replies = await new Promise<Uint8Array>((resolve) => {
    router.send({ ...request, writes: true, onReplies: resolve });
  });
  return Buffer.from(replies).toString();
}

describe('a write that is sent to its leader several times', () => {
  it('has an unknown outcome if an attempt without an answer came before the refusal', async () => {
    expect(await replyAfter(['no-memory'])).to.match(/^-OOM /);
    expect(await replyAfter(['not-executed', 'no-memory'])).to.match(/^-OOM /);
    expect(await replyAfter(['unknown', 'no-memory'])).to.match(/^-UNKNOWN /);
    expect(await replyAfter(['unknown', 'session-ended'])).to.match(/^-UNKNOWN /);
  });

  for (const reason of ['NOREPLICAS too few', 'OOM full']) {
    it(`gets ${reason} from its leader only if no earlier attempt can take effect`, async () => {
      const others = '+OK\r\n$6\r\n-OOM x\r\n-WRONGTYPE no list\r\n';
      const unknown = `-UNKNOWN an earlier attempt can still take effect: ${reason}\r\n`;
      for (const start of ['-', '-EXECABORT Transaction discarded because of: ']) {
        const replies = `${others}${start}${reason}\r\n:1\r\n`;
        expect(await replyAfter(['not-executed'], replies)).to.equal(replies);
        expect(await replyAfter(['unknown'], replies)).to.equal(`${others}${unknown}:1\r\n`);
      }
    });
  }
});

describe('a write whose client has left', () => {
  /** Returns the reply if the first leader is lost after a while. */
  async function replyAfterLoss(given: Partial<ClientRequest>, lostAfterMs: number) {
    let attempts = 0;
    const executor: Pick<RequestExecutor, 'execute'> = {
      execute: (_, requester) => {
        if (attempts++ > 0) return requester.onAnswer('executed', Buffer.from('+OK\r\n'));
        laterMs += lostAfterMs;
        return requester.onAnswer('unknown', new Uint8Array(0));
      },
    };
    const router = makeRouter({ executor: executor as RequestExecutor, network: undefined });
    const replies = await new Promise<Uint8Array>((resolve) => {
      router.send({ ...request, writes: false, hasLeft: true, ...given, onReplies: resolve });
    });
    return Buffer.from(replies).toString().split(/[ \r]/)[0];
  }

  it('is not repeated after a failover, because a newer one can have come first', async () => {
    expect(await replyAfterLoss({ writes: true }, 1_000)).to.equal('-UNKNOWN');
    expect(await replyAfterLoss({ isFlush: true }, 1_000)).to.equal('-UNKNOWN');
  });

  it('differs from a read, from the write of a client that waits, and from a hand-over', async () => {
    expect(await replyAfterLoss({}, 1_000)).to.equal('+OK');
    expect(await replyAfterLoss({ writes: true, hasLeft: false }, 1_000)).to.equal('+OK');
    // The clock goes back, so that a busy machine can't make this a long time.
    expect(await replyAfterLoss({ writes: true }, -5_000)).to.equal('+OK');
  });
});

describe('a transaction', () => {
  it('is repeated if its leader has changed between MULTI and EXEC', async () => {
    const done = '+OK\r\n+QUEUED\r\n*1\r\n*0\r\n';
    const left = [
      '+OK\r\n-MOVED 1 other:6379\r\n-EXECABORT Transaction discarded because of previous errors.\r\n',
      '+OK\r\n+QUEUED\r\n-CLUSTERDOWN Hash slot not served\r\n',
      done,
    ];
    const executor: Pick<RequestExecutor, 'execute'> = {
      execute: (_, requester) => requester.onAnswer('executed', Buffer.from(left.shift() ?? '')),
    };
    const router = makeRouter({ executor: executor as RequestExecutor, network: undefined });
    const replies = await new Promise<Uint8Array>((resolve) => {
      router.send({ ...request, writes: true, isTransaction: true, onReplies: resolve });
    });
    expect(Buffer.from(replies).toString()).to.equal(done);
  });
});

describe('a write whose replies have no room', () => {
  it('is not executed again by another session if its leader has forgotten the replies', async () => {
    const outcomes: ForwardedOutcome[] = ['executed', 'session-ended', 'executed'];
    const executor: Pick<RequestExecutor, 'execute'> = {
      execute: (_, requester) =>
        requester.onAnswer(outcomes.shift() ?? 'executed', new Uint8Array(2_000)),
    };
    const router = makeRouter({ executor: executor as RequestExecutor, network: undefined });
    router.hold(1);
    const replies = await new Promise<Uint8Array>((resolve) => {
      router.send({ ...request, writes: true, onReplies: resolve });
      router.release(1);
    });
    expect(Buffer.from(replies).toString()).to.match(/^-UNKNOWN /);
    expect(outcomes).to.deep.equal(['executed']);
  });
});

describe('a read whose replies have no room', () => {
  it('is only sent again when there is room, and short replies do not wait', async () => {
    const sent: number[] = [];
    const executor: Pick<RequestExecutor, 'execute'> = {
      execute: ({ firstSlot }, requester) => {
        sent.push(firstSlot);
        // The first attempt of the short read is refused, so both are repeated at the same time.
        const outcome = sent.length === 2 ? 'not-executed' : 'executed';
        requester.onAnswer(outcome, new Uint8Array(firstSlot));
      },
    };
    const router = makeRouter({ executor: executor as RequestExecutor, network: undefined });
    const read = (length: number): Promise<Uint8Array> =>
      new Promise((onReplies) => {
        router.send({ ...request, firstSlot: length, writes: false, onReplies });
      });
    router.hold(1_000);
    const long = read(2_000);
    expect(await read(5)).to.have.length(5);
    expect(sent).to.deep.equal([2_000, 5, 5]);
    router.release(1_005);
    expect(await long).to.have.length(2_000);
  });
});

describe('a write whose reply has no room', () => {
  afterEach(() => {
    laterMs = 0;
  });

  it('keeps it within a bound, and frees it when it is sent, too late, or not wanted', async () => {
    const { engine } = makeHarness();
    const long = Buffer.alloc(Math.floor(engine.arena.options.budgetBytes / 5), '+');
    const executed = new WeakSet<object>();
    const executor: Pick<RequestExecutor, 'execute'> = {
      execute: (sent, requester) => {
        const isNew = !executed.has(sent);
        executed.add(sent);
        requester.onAnswer(isNew ? 'executed' : 'session-ended', long);
      },
    };
    const router = makeRouter({
      ...{ executor: executor as RequestExecutor, network: undefined },
      services: { ...services, engine } as unknown as Services,
    });
    const write = async (isGone = false): Promise<string> => {
      const replies = await new Promise<Uint8Array>((onReplies) => {
        router.send({ ...request, writes: true, isGone, onReplies });
      });
      router.release(replies.length);
      return long.equals(replies) ? 'whole' : Buffer.from(replies).toString();
    };
    for (let round = 0; round < 8; round++) {
      router.hold(1_000);
      expect(await write(true)).to.equal('');
      const late = write();
      laterMs += 901_000;
      expect(await late).to.match(/^-UNKNOWN .* no memory for its reply/);
      const kept = write();
      const further = write();
      laterMs += round % 2 === 0 ? 11_000 : 600_000;
      expect(await further).to.match(/^-UNKNOWN .* no memory for its reply/);
      router.release(1_000);
      expect(await kept).to.equal('whole');
    }
  }).timeout(30_000);
});

describe('the replies that a node collects for a pipeline', () => {
  it('can use all the room for replies, but not more', async () => {
    const executor: Pick<RequestExecutor, 'execute'> = {
      execute: (_, requester) => requester.onAnswer('executed', Buffer.alloc(2_000, '+')),
    };
    const room = serverLimits.outputBytesMax;
    const router = makeRouter({ executor: executor as RequestExecutor, network: undefined }, room);
    const writeAfter = (collectedBytes: number): Promise<Uint8Array> =>
      new Promise((onReplies) => {
        router.send({ ...request, collectedBytes, writes: true, onReplies });
      });
    expect(await writeAfter(room - 2_000)).to.have.length(2_000);
    expect(Buffer.from(await writeAfter(room + 1)).toString()).to.match(/^-ERR the replies have/);
  });
});

describe('a command for a shard without a leader', () => {
  const executed: ForwardedRequest[] = [];
  const executor: Pick<RequestExecutor, 'execute'> = {
    execute: (sent, requester) => {
      executed.push(sent);
      requester.onAnswer('executed', Buffer.from('+OK\r\n'));
    },
  };
  let router: RequestRouter;
  beforeEach(() => {
    role = 'elsewhere';
    router = makeRouter({ executor: executor as RequestExecutor, network: undefined });
  });
  afterEach(() => {
    role = 'leader';
    laterMs = 0;
  });

  it('gets an error after some time', async () => {
    const replies = new Promise<Uint8Array>((resolve) => {
      router.send({ ...request, writes: true, onReplies: resolve });
    });
    laterMs = 60_000;
    expect(Buffer.from(await replies).toString()).to.match(/^-CLUSTERDOWN /);
  });

  it('does not keep a node that ends for more than two promises', async () => {
    router.beginDrain();
    const replies = new Promise<Uint8Array>((resolve) => {
      router.send({ ...request, writes: true, onReplies: resolve });
    });
    laterMs = 2_000;
    expect(Buffer.from(await replies).toString()).to.match(/^-CLUSTERDOWN /);
  }).timeout(5_000);

  it('is not executed later if its client has gone', async () => {
    let isGone = false;
    const replies = new Promise<Uint8Array>((resolve) => {
      router.send({
        ...request,
        get isGone() {
          return isGone;
        },
        writes: true,
        onReplies: resolve,
      });
    });
    isGone = true;
    role = 'leader';
    expect(await replies).to.have.length(0);
    expect(executed).to.have.length(0);
  });
});

describe('a command whose answer is lost', () => {
  afterEach(() => {
    laterMs = 0;
  });

  it('has an unknown outcome only if it changes something', async () => {
    const executor: Pick<RequestExecutor, 'execute'> = {
      execute: (_, requester) => {
        laterMs += 60_000;
        requester.onAnswer('unknown', new Uint8Array(0));
      },
    };
    const router = makeRouter({ executor: executor as RequestExecutor, network: undefined });
    for (const [kind, error] of [
      [{ writes: true }, /^-UNKNOWN /],
      [{ writes: false, isFlush: true }, /^-UNKNOWN /],
      [{ writes: false }, /^-TRYAGAIN /],
    ] as const) {
      const replies = await new Promise<Uint8Array>((onReplies) => {
        router.send({ ...request, ...kind, onReplies });
      });
      expect(Buffer.from(replies).toString()).to.match(error);
    }
  });
});

describe('a command for a certain node', () => {
  afterEach(() => {
    laterMs = 0;
  });

  it('gets an error if the node refuses it until the deadline', async () => {
    const connection: RequestConnection = {
      ...{ closed: false, unsentBytes: 0, answerRequest: () => {} },
      ...{ peer: incarnation('demo-1/ab12'), flush: () => {} },
      forward: (number) => {
        laterMs += 4_000;
        const answer = { outcome: 'not-executed', replies: new Uint8Array(0) } as const;
        setImmediate(() => router.onAnswer(connection, number, answer));
      },
    };
    const router = makeRouter({
      executor: {} as RequestExecutor,
      network: {
        connected: [incarnation('demo-1/ab12')],
        links: [],
        missingMs: () => undefined,
        connectionTo: (node) => (node === 'demo-1' ? connection : undefined),
        requestFlush: () => {},
      },
    });
    const [node] = router.otherNodes();
    const replies = await new Promise<Uint8Array>((resolve) => {
      router.send({ ...request, node, writes: false, onReplies: resolve });
    });
    expect(Buffer.from(replies).toString()).to.match(/^-TRYAGAIN The node demo-1 /);
  });
});
