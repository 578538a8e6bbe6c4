/** The options of `RespServer`, and those of its further ports. */
import type { ServingMemory } from '../runtime/serving-memory.ts';
import type { ThreadStatistics } from '../runtime/statistics.ts';
import type { SocketKind } from '../sockets/open-socket.ts';
import type { Certificates } from '../sockets/tls-acceptor.ts';
import type { RequestRouter } from './any/request-router.ts';
import type { ConnectionContext, Services } from './resp-context.ts';

export interface RespOptions {
  readonly services: Services;
  readonly statistics: ThreadStatistics;
  readonly host: string;
  /** 0: the system chooses a free port. */
  readonly port: number;
  /** Several threads listen on this port. */
  readonly reusePort: boolean;
  /** This thread seals and commits the batches, and calls `batchOver` after each. */
  readonly endsBatches?: boolean;
  readonly sockets?: SocketKind;
  /** Undefined: clients use no TLS. */
  readonly certificates?: Certificates | undefined;
  /** The port `any`. Only the replication home opens it, because it forwards commands. */
  readonly any?: AnyPort;
  /** Memory bounds of the whole node. Default: those of a small node. */
  readonly bounds?: Pick<ServingMemory, 'inputBytes' | 'outputBytes'>;
  /** Whether the process is close to its memory limit. Default: never. */
  readonly isProcessFull?: (() => boolean) | undefined;
  /** Shorter times for tests. */
  readonly times?: Times;
}

/** The parts of the server that the port `any` uses. */
export interface RouterContext
  extends Pick<ConnectionContext, 'parking' | 'dispatch' | 'statistics'> {
  /** Bytes of replies that clients have not received yet. */
  readonly replyBytesMax: number;
}

export interface AnyPort {
  /** 0: the system chooses a free port. */
  readonly port: number;
  /** Returns the router for the commands of all connections to this port. */
  makeRouter(context: RouterContext): RequestRouter;
}

export interface ExternalPorts {
  /** For the address that leads to any node. 0: the system chooses a free port. */
  readonly port: number;
  /** For the address that leads only to this node. */
  readonly nodePort: number;
}

export interface Times {
  readonly slowConsumerMs: number;
  readonly lingerMs: number;
  readonly tickMs: number;
}
