/**
 * Tests whether a command can run (assembly/gate.ts). There is a case for each reason, and each way
 * into the engine must handle it. The ways are runs of plain commands, single commands, typed
 * operations and scans.
 */
import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { instantiate } from './exports.ts';
import type { Serving } from './shard-functions.ts';
import { frame, type Harness, makeHarness, run, runBytes } from './testing/engine-harness.ts';
import { poisonModule } from './testing/variants.ts';
import { ParkReason, Stop } from './types.ts';

const nowMs = 1_000_000;
const monotonicMs = 100;
/** Offset of the mutex in a shard, in bytes (assembly/twin/shard.ts). */
const mutex = 64;
const leader = {
  role: 'leader',
  epoch: 1,
  generation: 1,
  readUntilMs: 500,
  writable: true,
} as const;
const key = Buffer.from('a');

const parkReasons = new Map<number | undefined, string>([
  [ParkReason.Busy, 'writer busy'],
  [ParkReason.NotServing, 'not serving'],
  [ParkReason.Frozen, 'batch out'],
]);
const errors = [
  ['-MOVED ', 'led elsewhere'],
  ['-NOREPLICAS ', 'too few replicas'],
  ['-OOM ', 'no memory'],
] as const;
const statuses = new Map<string | undefined, string>([
  ['not-leader', 'led elsewhere'],
  ['not-enough-in-sync', 'too few replicas'],
  ['out-of-memory', 'no memory'],
]);

function outcomeOfBytes(harness: Harness, bytes: Uint8Array): string {
  const { stop, text } = runBytes(harness, bytes, nowMs, monotonicMs);
  if (stop === Stop.Park) return parkReasons.get(harness.engine.result.reason) ?? 'parked';
  return errors.find(([start]) => text.startsWith(start))?.[1] ?? 'runs';
}

const ways = {
  /** The engine reads frames of a plain GET or SET as a run. */
  run: {
    read: (harness: Harness) => outcomeOfBytes(harness, frame('GET', 'a')),
    write: (harness: Harness) => outcomeOfBytes(harness, frame('SET', 'a', 'longer')),
  },
  /** Inline commands never belong to a run. */
  line: {
    read: (harness: Harness) => outcomeOfBytes(harness, Buffer.from('GET a\r\n')),
    write: (harness: Harness) => outcomeOfBytes(harness, Buffer.from('SET a longer\r\n')),
  },
  operation: {
    read: ({ engine }: Harness) => {
      const get = { kind: 'get', key, anyReplica: true } as const;
      const [result] = engine.batch([get], nowMs, monotonicMs);
      if (result?.status === 'park') return parkReasons.get(result.reason) ?? 'parked';
      return statuses.get(result?.status) ?? 'runs';
    },
    write: ({ engine }: Harness) => {
      const set = { kind: 'set', key, value: Buffer.from('longer') } as const;
      const [result] = engine.batch([set], nowMs, monotonicMs);
      if (result?.status === 'park') return parkReasons.get(result.reason) ?? 'parked';
      return statuses.get(result?.status) ?? 'runs';
    },
  },
} as const;
type Way = keyof typeof ways;

/** Returns the outcome of a read and of a write. `prepare` sets the state before each of them. */
function outcomes(way: Way, prepare: (harness: Harness) => void, module?: WebAssembly.Module) {
  const outcomeOf = (access: 'read' | 'write'): string => {
    const small = { shards: 1, reservedBytes: 8 << 20, budgetBytes: 4 << 20 };
    const harness = makeHarness(small, module);
    harness.engine.setReadOnly(harness.connection, true);
    harness.engine.setRedirect(0, 'demo-1.demo:6379');
    run(harness, ['SET', 'a', '1']);
    prepare(harness);
    return ways[way][access](harness);
  };
  return { read: outcomeOf('read'), write: outcomeOf('write') };
}

const publish =
  (serving: Serving) =>
  ({ engine }: Harness): void =>
    engine.publish(0, serving);

/** Lets another connection write to the shard, which has several copies. */
function gatherWrite({ engine }: Harness): void {
  engine.setReplicated(0, true);
  run({ engine, arena: engine.arena, connection: engine.openConnection() }, ['SET', 'a', '2']);
}

const cases: readonly [string, (harness: Harness) => void, read: string, write: string][] = [
  ['leads', publish(leader), 'runs', 'runs'],
  ['does not lead', publish({ role: 'elsewhere' }), 'led elsewhere', 'led elsewhere'],
  [
    'has a copy that may be read',
    publish({ role: 'elsewhere', replicaReadable: true }),
    'runs',
    'led elsewhere',
  ],
  ['is taking over', publish({ role: 'starting' }), 'not serving', 'not serving'],
  ['has no promise left', publish({ ...leader, readUntilMs: 100 }), 'not serving', 'not serving'],
  ['may not write yet', publish({ ...leader, writable: false }), 'runs', 'not serving'],
  [
    'has too few replicas',
    publish({ ...leader, tooFewReplicas: true }),
    'runs',
    'too few replicas',
  ],
  [
    'has too few replicas and may not write',
    publish({ ...leader, writable: false, tooFewReplicas: true }),
    'runs',
    'too few replicas',
  ],
  [
    'has a follower without memory',
    publish({ ...leader, refuseMemory: true }),
    'runs',
    'no memory',
  ],
  [
    'has another thread that writes',
    ({ arena }) => {
      const { shardAddress } = instantiate(arena.module, arena.memory);
      new Uint32Array(arena.memory.buffer, shardAddress(0) + mutex, 1)[0] = 1;
    },
    'runs',
    'writer busy',
  ],
  [
    'has a batch that is out',
    (harness) => {
      gatherWrite(harness);
      harness.engine.seal(0);
    },
    'runs',
    'batch out',
  ],
  [
    'has a batch of a leadership that ended',
    (harness) => {
      gatherWrite(harness);
      harness.engine.publish(0, { ...leader, epoch: 2 });
    },
    'runs',
    'not serving',
  ],
];

describe('the gate', function () {
  this.timeout(30_000);

  for (const [state, prepare, read, write] of cases) {
    it(`returns "${read}" for reads and "${write}" for writes if the node ${state}`, () => {
      for (const way of Object.keys(ways) as Way[]) {
        expect(outcomes(way, prepare), way).to.deep.equal({ read, write });
      }
    });
  }

  it('admits scans of leaders only', () => {
    const { engine } = makeHarness({ shards: 1 });
    const scan = (): string =>
      engine.scan(0, 0n, { keysMax: 1, bytesMax: 100, withValues: false }, nowMs, 100).status;
    expect(scan()).to.equal('ok');
    engine.publish(0, { ...leader, readUntilMs: 100 });
    expect(scan()).to.equal('park');
    engine.publish(0, { role: 'starting' });
    expect(scan()).to.equal('park');
    engine.publish(0, { role: 'elsewhere', replicaReadable: true });
    expect(scan()).to.equal('not-leader');
  });

  it('decides the same for every way into the engine, after any history', async () => {
    const module = await poisonModule();
    const serving: fc.Arbitrary<Serving> = fc.oneof(
      fc.record({ role: fc.constant('elsewhere' as const), replicaReadable: fc.boolean() }),
      fc.constant({ role: 'starting' } as const),
      fc.record({
        role: fc.constant('leader' as const),
        epoch: fc.constantFrom(1, 2),
        generation: fc.constant(1),
        readUntilMs: fc.constantFrom(100, 500),
        writable: fc.boolean(),
        refuseMemory: fc.boolean(),
        tooFewReplicas: fc.boolean(),
      }),
    );
    const history = fc.record({
      replicated: fc.boolean(),
      /** Whether the tested connection has written, so that its reads must see the write. */
      writes: fc.boolean(),
      seals: fc.boolean(),
      serving,
    });
    await fc.assert(
      fc.property(history, ({ replicated, writes, seals, serving: last }) => {
        const prepare = (harness: Harness): void => {
          harness.engine.publish(0, leader);
          harness.engine.setReplicated(0, replicated);
          if (writes) run(harness, ['SET', 'a', '2']);
          if (seals) harness.engine.seal(0);
          harness.engine.publish(0, last);
        };
        expect(outcomes('run', prepare, module)).to.deep.equal(outcomes('line', prepare, module));
      }),
      { numRuns: randomRuns(200) },
    );
  });
});
