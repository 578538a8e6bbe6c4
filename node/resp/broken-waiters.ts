/**
 * A connection reads nothing while much input is behind a command that waits. So it doesn't notice that its client
 * has gone, and could keep its place for ever. This class asks the kernel about such connections.
 *
 * A client of a removed user would wait for messages for ever, too. It only notices the end of its connection.
 */
import { serverLimits } from '../runtime/limits.ts';
import type { RespConnection } from './resp-connection.ts';

export class BrokenWaiters {
  readonly #connections: ReadonlyMap<number, RespConnection>;
  #rest: Iterator<RespConnection> | undefined;

  constructor(connections: ReadonlyMap<number, RespConnection>) {
    this.#connections = connections;
  }

  /** Checks the next connections, and closes the broken ones. Called at every tick. */
  closeBroken(): void {
    this.#rest ??= this.#connections.values();
    for (let left = serverLimits.probedConnectionsMax; left > 0; left--) {
      const next = this.#rest.next();
      if (next.done) {
        this.#rest = undefined;
        return;
      }
      const connection = next.value;
      const { user, subscriptions, tracking, isMonitor } = connection.client;
      const awaitsMessages =
        subscriptions?.isEmpty === false || isMonitor || tracking !== undefined;
      if (user.isRemoved && awaitsMessages) connection.destroy();
      else connection.closeIfBroken();
    }
  }
}
