/** Messages between the main thread and the data threads. */

import type { UserTable } from '../access/user-directory.ts';
import type { Settings } from '../config/schema.ts';
import type { Arena } from '../engine/types.ts';
import type { HostLink } from '../replication/agent-link.ts';
import type { ThreadLinks } from '../replication/thread-links.ts';
import type { MeshPorts } from '../resp/pubsub/thread-mesh.ts';
import type { Answer, Question } from '../resp/questions.ts';
import type { NodeIdentity, Topology } from '../runtime/topology.ts';
import type { Certificates } from '../sockets/tls-acceptor.ts';
import type { MemoryBounds } from './memory-budget.ts';

/**
 * The start parameters of a data thread. The ports of `link`, `links` and `mesh` must be in the
 * transfer list.
 */
export interface ThreadStart {
  readonly arena: Arena;
  readonly identity: NodeIdentity;
  readonly settings: Settings;
  readonly users: UserTable;
  /** Undefined: clients use no TLS. */
  readonly certificates: Certificates | undefined;
  /** Maximum memory of each part of the node. */
  readonly memoryBounds: MemoryBounds;
  /** Bytes that the whole process can use. */
  readonly memoryLimitBytes: number;
  /**
   * The address to listen on: `RDB_BIND_ADDRESS`, or an equivalent one that this machine supports.
   */
  readonly host: string;
  readonly thread: number;
  readonly threads: number;
  readonly statistics: SharedArrayBuffer;
  /** The scripts that the node knows. */
  readonly scripts: SharedArrayBuffer;
  readonly startedMs: number;
  /** The shared offsets of shard time, by which keys expire (`replication/shard-time.ts`). */
  readonly shardTime: Float64Array;
  /** Only the replication home has one. */
  readonly link: HostLink | undefined;
  readonly links: ThreadLinks;
  /** Connects it with all other data threads. */
  readonly mesh: MeshPorts;
  /** Seed for the random part of waits. */
  readonly seed: number;
}

export type ToThread =
  | { readonly kind: 'topology'; readonly topology: Topology }
  | { readonly kind: 'settings'; readonly settings: Settings }
  | { readonly kind: 'users'; readonly users: UserTable }
  | { readonly kind: 'certificates'; readonly certificates: Certificates }
  /** Asks the thread about its own connections. */
  | { readonly kind: 'ask'; readonly number: number; readonly question: Question }
  /** The answers of all threads to a question of this thread. */
  | { readonly kind: 'answers'; readonly number: number; readonly answers: readonly Answer[] }
  /**
   * From now on, the health service reports that the node shuts down. The thread still serves
   * clients.
   */
  | { readonly kind: 'stopping' }
  /** Answers the commands in flight, closes the connections, and then sends `drained`. */
  | { readonly kind: 'drain'; readonly graceMs: number }
  /** No thread has clients any more. Ends the replication, and then sends `closed`. */
  | { readonly kind: 'close'; readonly graceMs: number };

export type FromThread =
  /** `grpcPort`: undefined except in the replication home, which has the session tables. */
  | { readonly kind: 'listening'; readonly respPort: number; readonly grpcPort: number | undefined }
  | { readonly kind: 'failed'; readonly setting: string; readonly message: string }
  | { readonly kind: 'question'; readonly number: number; readonly question: Question }
  | { readonly kind: 'answer'; readonly number: number; readonly answer: Answer }
  | { readonly kind: 'drained' }
  | { readonly kind: 'closed' };
