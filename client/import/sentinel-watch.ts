/**
 * After a failover, Sentinels demote the old master only some seconds later. Meanwhile, only their
 * announcements show that another server accepts the writes.
 */
import { RdbError } from '../rdb-error.ts';
import { sentinelNamesMax } from './limits.ts';

/** Each Sentinel subscribes to this channel, and announces its master there. */
export const sentinelChannel = '__sentinel__:hello';

export class SentinelWatch {
  /** The first epoch for each name under which Sentinels know the source. */
  readonly #epochs = new Map<string, number>();

  /** Throws INVALID if this replicated command announces a failover. */
  checkCommand([command, channel, message]: readonly Buffer[]): void {
    if (channel?.length !== sentinelChannel.length || String(channel) !== sentinelChannel) return;
    if (String(command).toUpperCase() !== 'PUBLISH') return;
    const [name = '', host, port, digits] = String(message).split(',').slice(-4);
    const epoch = Number(digits);
    const first = this.#epochs.get(name) ?? epoch;
    if (this.#epochs.size < sentinelNamesMax) this.#epochs.set(name, first);
    if (epoch > first) {
      throw new RdbError(
        'INVALID',
        `Sentinels have made ${host}:${port} the master: import from that server, with --flush`,
      );
    }
  }
}
