/** Counts and logs the events that the replication cores report. */

import { unreachable } from '@r-db/proto/unreachable.ts';
import type { CoreEvent } from '../replication/core/inputs-and-effects.ts';
import type { ShardReport } from '../replication/shard-reports.ts';
import type { Log } from './agent-log.ts';

export interface EventStatistics {
  /** Unplanned changes of leader that this node won, by cause: `Restart`, `Campaign`. */
  readonly failovers: ReadonlyMap<string, number>;
  /**
   * Shards whose only copies were lost. `reset`: started again empty. `held`: they wait for a
   * person.
   */
  readonly totalLosses: { readonly reset: number; readonly held: number };
  /** Leases that were missing, replaced, or had gone back to an earlier state. */
  readonly leasesLost: number;
  /** Leases that could not be parsed, contradicted themselves, or belonged to another cluster. */
  readonly leasesIgnored: number;
  /** Store requests for shards that failed or have an unknown outcome. */
  readonly storeTroubles: number;
}

export class EventCounters {
  /** The counters begin at 0, because Prometheus sees no increase in a series that begins at 1. */
  readonly #failovers = new Map<string, number>([
    ['Restart', 0],
    ['Campaign', 0],
  ]);
  #reset = 0;
  #held = 0;
  #leasesLost = 0;
  #ignored = 0;
  #storeTroubles = 0;

  count(event: CoreEvent): void {
    switch (event.kind) {
      case 'leading':
        if (event.cause === 'Restart' || event.cause === 'Campaign') {
          this.#failovers.set(event.cause, (this.#failovers.get(event.cause) ?? 0) + 1);
        }
        break;
      case 'total-loss':
        if (event.action === 'reset') this.#reset++;
        else this.#held++;
        break;
      case 'lease-lost':
        this.#leasesLost++;
        break;
      case 'ignored':
        this.#ignored++;
        break;
      case 'store-trouble':
        this.#storeTroubles++;
        break;
      // Metrics show these events through the state of the shard, or not at all.
      case 'stepped-down':
      case 'released':
      case 'hand-over-begun':
      case 'hand-over-refused':
      case 'lease-found':
      case 'data-refused':
      case 'load-failed':
      case 'stopped':
        break;
      default:
        unreachable(event);
    }
  }

  countIgnored(): void {
    this.#ignored++;
  }

  statistics(): EventStatistics {
    return {
      failovers: new Map(this.#failovers),
      totalLosses: { reset: this.#reset, held: this.#held },
      leasesLost: this.#leasesLost,
      leasesIgnored: this.#ignored,
      storeTroubles: this.#storeTroubles,
    };
  }
}

/** Logs one line for each event. The level depends on whether somebody should act. */
export function logEvent(log: Log, { shard, epoch }: ShardReport, event: CoreEvent): void {
  const { kind, ...rest } = event;
  const fields = { shard, epoch, ...rest };
  switch (event.kind) {
    case 'leading':
    case 'stepped-down':
    case 'released':
    case 'lease-found':
    case 'hand-over-begun':
      log.info(fields, kind);
      break;
    case 'stopped':
      log.debug(fields, kind);
      break;
    case 'store-trouble':
      log.warn(fields, 'request to the LeaseStore failed');
      break;
    case 'hand-over-refused':
    case 'load-failed':
      log.warn(fields, kind);
      break;
    case 'total-loss':
      if (event.action === 'reset') log.warn(fields, 'total loss: the shard starts again, empty');
      else log.error(fields, 'total loss: the shard waits until its loss is accepted');
      break;
    case 'ignored':
      log.error(fields, 'Lease ignored');
      break;
    case 'lease-lost':
    case 'data-refused':
      log.error(fields, kind);
      break;
    default:
      unreachable(event);
  }
}
