import { setImmediate as nextTurn } from 'node:timers/promises';
import { ErrorReason } from '@r-db/proto/generated/rdb/v1/errors.ts';
import { ScanRequest } from '@r-db/proto/generated/rdb/v1/key_value.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { UserDirectory } from '../access/user-directory.ts';
import { collectGarbage } from '../runtime/process-memory.ts';
import { CallMemory } from './call-memory.ts';
import type { CallError } from './calls.ts';
import { runScan } from './scan-stream.ts';

function makeScan() {
  const clock = { monotonicMs: () => 0, nowMs: () => 0 };
  const values: WeakRef<Buffer>[] = [];
  const readEntry = () => {
    const value = Buffer.alloc(500);
    values.push(new WeakRef(value));
    return { key: Buffer.alloc(500), value, undecided: true };
  };
  const context = {
    users: new UserDirectory(),
    clock,
    time: { isOver: true, nextTurn },
    memory: new CallMemory({ bytesMax: 2500, ...clock }),
    engine: {
      shardNumbers: () => [0],
      serving: () => ({ role: 'leader', generation: 1 }),
      scan: () => ({ status: 'ok', cursor: 0n, entries: [readEntry()] }),
    },
  };
  const call = {
    request: ScanRequest.fromPartial({ match: Buffer.from('*a*') }),
    getDeadline: () => Infinity,
    write: (_page: unknown, onSent: () => void) => onSent(),
    once: () => {},
    off: () => {},
  };
  return { context, call, values };
}

describe('scans with a slow pattern', () => {
  it('hold only as many pages as the memory for calls has room for', async () => {
    const { context, call } = makeScan();
    const scan = () =>
      runScan(context as never, call as never).then(
        () => 'OK',
        ({ error }: CallError) => error.reason,
      );
    for (let round = 0; round < 2; round++) {
      expect(await Promise.all([scan(), scan(), scan()])).to.deep.equal([
        'OK',
        'OK',
        ErrorReason.OVERLOADED,
      ]);
      await nextTurn();
    }
  });

  it('keep no entries that are left out of an unread page', async () => {
    const { context, call, values } = makeScan();
    const written = Promise.withResolvers<() => void>();
    call.write = (_page, onSent) => written.resolve(onSent);
    const ended = runScan(context as never, call as never);
    const onSent = await written.promise;
    await nextTurn();
    collectGarbage();
    expect(values.map((value) => value.deref()?.length)).to.deep.equal([undefined]);
    onSent();
    await ended;
  });
});
