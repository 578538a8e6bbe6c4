/**
 * The objects that a data thread provides to its connections and to the commands that run in
 * JavaScript.
 */

import type { UserDirectory } from '../access/user-directory.ts';
import type { Settings } from '../config/schema.ts';
import type { Engine } from '../engine/types.ts';
import type { Batches } from '../replication/batches.ts';
import type { ClientTime } from '../runtime/client-time.ts';
import type { Clock } from '../runtime/clock.ts';
import type { Rates } from '../runtime/rates.ts';
import type { ProcessStatistics, ThreadStatistics } from '../runtime/statistics.ts';
import type { NodeIdentity, Topology } from '../runtime/topology.ts';
import type { Turn } from '../runtime/turn.ts';
import type { ScriptRunner } from '../scripts/script-runner.ts';
import type { SocketKind } from '../sockets/open-socket.ts';
import type { ForwardingRoom } from './any/forwarding-room.ts';
import type { RoomReserve } from './any/room-reserve.ts';
import type { ClientPause } from './client-pause.ts';
import type { Caller } from './commands/command.ts';
import type { CalledCommand } from './dispatch.ts';
import type { InfoBaseline } from './info-counters.ts';
import type { InputAllowance } from './input-allowance.ts';
import type { Intake } from './intake.ts';
import type { KeyspaceNotifications } from './notifications/keyspace-notifications.ts';
import type { Outbox } from './outbox.ts';
import type { Parking } from './parking.ts';
import type { PubSub } from './pubsub/pubsub.ts';
import type { Answer, Question } from './questions.ts';
import type { ReceivedInput } from './received-input.ts';
import type { RespConnection } from './resp-connection.ts';
import type { Reply } from './resp-reply.ts';
import type { SlicedReads } from './sliced-reads.ts';
import type { SlowLog } from './slow-log.ts';
import type { Sender } from './slow-senders.ts';
import type { SpoolMemory } from './spool-memory.ts';
import type { Tracking } from './tracking/tracking.ts';
import type { UnsentReplies } from './unsent-replies.ts';
import type { WaitingClients } from './waiting-clients.ts';

/** The newest topology that this thread has received. */
export interface TopologySource {
  /** Undefined until the first topology arrives. */
  current(): Topology | undefined;
  /** Calls `listener` after each change. The returned function unsubscribes it. */
  subscribe(listener: () => void): () => void;
}

export interface ConnectionContext {
  readonly engine: Engine;
  readonly clock: Clock;
  readonly time: ClientTime;
  readonly statistics: ThreadStatistics;
  readonly topology: Services['topology'];
  /** The counters of all threads. */
  readonly totals: Pick<ProcessStatistics, 'sum'>;
  readonly intake: Intake;
  readonly received: ReceivedInput;
  readonly outbox: Outbox;
  readonly parking: Parking;
  readonly waiting: WaitingClients;
  readonly pause: ClientPause;
  readonly scripts: ScriptRunner;
  readonly batches: Batches;
  readonly pubsub: PubSub;
  readonly tracking: Tracking;
  readonly notifications: KeyspaceNotifications;
  /**
   * This thread seals and commits the batches of all shards, so it notifies `parking` after each
   * batch.
   */
  readonly endsBatches: boolean;
  readonly sockets: SocketKind;
  readonly allowance: InputAllowance;
  readonly spools: SpoolMemory;
  readonly forwardingRoom: ForwardingRoom;
  readonly roomReserve: RoomReserve;
  /** Length of the longest accepted command, in bytes. */
  readonly commandBytesMax: number;
  readonly unsent: UnsentReplies;
  /** Connections whose incomplete command waits for room. */
  readonly roomless: Set<Sender>;
  /** Connections that have written their last reply and wait for the client to close. */
  readonly closing: Set<RespConnection>;
  settings(): Settings;
  /**
   * Runs a command in JavaScript. Returns a promise if it is not done yet. Never throws, never
   * rejects.
   */
  dispatch(connection: Caller, called: CalledCommand, reply: Reply): Promise<void> | undefined;
  onClosed(connection: RespConnection): void;
}

/** The objects that commands in JavaScript use. */
export interface Services {
  readonly engine: Engine;
  readonly clock: Clock;
  /** The time of `clock.nowMs` in whole microseconds. */
  readonly nowMicroseconds: () => number;
  readonly identity: NodeIdentity;
  readonly topology: TopologySource;
  readonly statistics: ProcessStatistics;
  readonly rates: Rates;
  readonly batches: Batches;
  readonly turn: Turn;
  readonly time: ClientTime;
  readonly reads: SlicedReads;
  readonly slowLog: SlowLog;
  readonly scripts: ScriptRunner;
  readonly infoBaseline: InfoBaseline;
  readonly users: UserDirectory;
  readonly pubsub: PubSub;
  readonly tracking: Tracking;
  readonly notifications: KeyspaceNotifications;
  readonly thread: number;
  readonly threads: number;
  /** Milliseconds since the Unix epoch. */
  readonly startedMs: number;
  settings(): Settings;
  /** Sends the query to every thread of the process, this one included. */
  ask(question: Question): Promise<readonly Answer[]>;
}
