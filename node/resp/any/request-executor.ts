/**
 * Executes requests of clients on the port `any`: commands of one client for one shard that this
 * node leads. They come from clients of this node, or from nodes that forward them.
 */

import type { Engine } from '../../engine/types.ts';
import type { Batches } from '../../replication/batches.ts';
import type { Sessions } from '../../replication/core/session-table.ts';
import type {
  ForwardedOutcome,
  ForwardedRequest,
} from '../../replication/peers/forwarded-messages.ts';
import type { ClientTime } from '../../runtime/client-time.ts';
import type { Clock } from '../../runtime/clock.ts';
import type { SpareMemory } from '../../runtime/spare-memory.ts';
import type { ScriptRunner } from '../../scripts/script-runner.ts';
import type { Parking } from '../parking.ts';
import type { PubSub } from '../pubsub/pubsub.ts';
import type { Reporter } from '../pubsub/remote-subscribers.ts';
import type { ConnectionContext } from '../resp-context.ts';
import { ArrivalWatches } from './arrival-watches.ts';
import { EngineHandles } from './engine-handles.ts';
import { RequestExecution } from './request-execution.ts';
import { UnfinishedReplies } from './unfinished-replies.ts';

export interface ExecutorContext {
  readonly engine: Engine;
  readonly clock: Clock;
  readonly time: ClientTime;
  readonly batches: Batches;
  readonly pubsub: PubSub;
  readonly scripts: Pick<ScriptRunner, 'permission'>;
  readonly parking: Parking;
  readonly spare: SpareMemory;
  /** The session table of a shard. */
  sessions(shard: number): Sessions | undefined;
  /** Whether writes of the shard wait for other replicas. */
  isReplicated(shard: number): boolean;
  promiseMs(): number;
  readonly dispatch: ConnectionContext['dispatch'];
}

/** Waits for the answer to a request. */
export interface Requester {
  /** The connection of the node that has sent the command, unless it is this node. */
  readonly peer?: Reporter | undefined;
  /** Nobody waits any more. Commands that have not run are dropped. */
  readonly isGone: boolean;
  /** The client has given up, and may have sent a newer write. This one must not wait for a leader. */
  readonly isOutdated?: boolean;
  /** Whether earlier answers are still unsent, so that no further command should begin. */
  hasBacklog?(): boolean;
  /**
   * Whether replies of this length would be dropped now. Then a read must end with `no-room`, before it copies a
   * long value. The requester remembers the length for its next attempt.
   */
  refusesReplies?(bytes: number): boolean;
  onAnswer(outcome: ForwardedOutcome, replies: Uint8Array): void;
  /** Called after the answer to a command that has found no elements, when some may have arrived. */
  readonly onArrival?: () => void;
  /** The commands have thrown an error, which can end the process directly after this call. */
  onFault?(): void;
}

export class RequestExecutor {
  readonly #context: ExecutorContext;
  readonly #handles: EngineHandles;
  readonly #watches: ArrivalWatches;
  readonly #unfinished = new UnfinishedReplies();

  constructor(context: ExecutorContext) {
    this.#context = context;
    this.#handles = new EngineHandles(context.engine);
    this.#watches = new ArrivalWatches(context);
  }

  execute(request: ForwardedRequest, requester: Requester): void {
    const handle = this.#handles.takeHandle(request.protocol, request.database);
    if (handle === 0) {
      requester.onAnswer('no-memory', Buffer.alloc(0));
      return;
    }
    new RequestExecution({
      context: this.#context,
      handles: this.#handles,
      unfinished: this.#unfinished,
      watches: this.#watches,
      handle,
      request,
      requester,
    }).run();
  }
}
