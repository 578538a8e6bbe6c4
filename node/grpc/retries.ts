/**
 * Executes writes with a request ID only once, however often the client sends them
 * (rule: retry-executed-again).
 */
import type { RequestId as WireRequestId } from '@r-db/proto/generated/rdb/v1/common.ts';
import type { OperationError } from '@r-db/proto/generated/rdb/v1/errors.ts';
import { OperationResult as WireResult } from '@r-db/proto/generated/rdb/v1/key_value.ts';
import { unreachable } from '@r-db/proto/unreachable.ts';
import type { Operation, OperationResult } from '../engine/typed-operations.ts';
import type { RequestId } from '../replication/core/session-table.ts';
import type { GrpcContext } from './grpc-context.ts';
import { operationError } from './status.ts';
import { errorResult } from './wire-results.ts';

/** How to handle a write that has a request ID. */
export type Begun =
  | { readonly kind: 'run' }
  /** The write already has this result. */
  | { readonly kind: 'result'; readonly result: WireResult }
  /**
   * An earlier attempt is in a batch in flight, or too few replicas are in sync to confirm it. Try
   * again later.
   */
  | { readonly kind: 'wait' };

export class Retries {
  readonly #context: GrpcContext;
  /** Shards with answers that were recorded since the last engine call. */
  readonly #recorded = new Set<number>();

  constructor(context: GrpcContext) {
    this.#context = context;
  }

  /** Must be called on the leader, because only its session table is current. */
  beginWrite(shard: number, id: RequestId, kind: Operation['kind']): Begun {
    const { sessions, clock } = this.#context;
    const found = sessions(shard)?.beginRequest(id, clock.nowMs());
    switch (found?.kind) {
      case 'answered':
        // After a failover, fewer replicas may hold the write than an acknowledged write needs.
        if (!this.#hasEnoughReplicas(shard)) return { kind: 'wait' };
        return { kind: 'result', result: decodeAnswer(found.result, id, kind) };
      case 'ended':
        return { kind: 'result', result: errorResult(sessionEnded(shard, id)) };
      case 'pending':
        return { kind: 'wait' };
      case 'new':
      case undefined:
        return { kind: 'run' };
      default:
        return unreachable(found);
    }
  }

  /** Every replica in sync holds the whole log, and so every write with a stored answer. */
  #hasEnoughReplicas(shard: number): boolean {
    const serving = this.#context.engine.serving(shard);
    return serving.role === 'leader' && serving.writable;
  }

  /**
   * Stores the answer of a write, also if it changed nothing. Otherwise its repetition would run after
   * later writes, and could undo them. `isUncommitted`: the write has seen the open batch of its shard.
   */
  recordAnswer(
    id: RequestId,
    { shard, status }: OperationResult,
    { answer, isUncommitted }: { readonly answer: WireResult; readonly isUncommitted: boolean },
  ): void {
    const sessions = this.#context.sessions(shard);
    if (status === 'not-leader' || status === 'not-enough-in-sync') {
      sessions?.abandonRequest(id);
    } else if (isUncommitted || (status === 'ok' && !this.#context.isReplicated(shard))) {
      sessions?.recordAnswer(id, WireResult.encode(answer).finish());
      this.#recorded.add(shard);
    } else {
      // A write can also succeed without a change, such as a touch with the same expiry.
      sessions?.deferAnswer(id, WireResult.encode(answer).finish());
    }
  }

  /** Called for a write that wasn't executed. */
  abandonWrite(shard: number, id: RequestId): void {
    this.#context.sessions(shard)?.abandonRequest(id);
  }

  /**
   * Must be called after each engine call. If a shard has only one copy, its writes are already
   * committed, and so are their answers.
   */
  commitRecorded(isUncommitted: (shard: number) => boolean): void {
    const { sessions, clock } = this.#context;
    for (const shard of this.#recorded) {
      if (!isUncommitted(shard)) sessions(shard)?.commitAlone(clock.nowMs());
    }
    this.#recorded.clear();
  }
}

/**
 * Returns the request ID of the operation at `index`: its own, or one that is derived from that of
 * the batch.
 */
export function requestIdOf(
  own: WireRequestId | undefined,
  batch: WireRequestId | undefined,
  index: number,
): RequestId | undefined {
  const id = own ?? batch;
  if (id === undefined) return undefined;
  const { session, number, answeredBelow } = id;
  return {
    session,
    number: Number(number) + (own === undefined ? index : 0),
    answeredBelow: Number(answeredBelow),
  };
}

/** Returns an error if the stored answer can't belong to this write. */
function decodeAnswer(
  stored: Uint8Array,
  { number }: RequestId,
  kind: Operation['kind'],
): WireResult {
  const answer = WireResult.decode(stored);
  const earlier = answer.outcome?.$case;
  if (earlier === kind || earlier === 'error') return answer;
  const message = `request_id.number ${number} belongs to an earlier ${earlier}: give each write of a session its own number`;
  return errorResult(operationError('INVALID', message));
}

function sessionEnded(shard: number, { number }: RequestId): OperationError {
  return operationError(
    'SESSION_ENDED',
    `shard ${shard} has forgotten the session: whether write ${number} was executed is unknown`,
  );
}
