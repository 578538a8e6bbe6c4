/** The settings of a connection that both JavaScript and the engine keep. */
import type { RunnerOptions } from './command-runner.ts';
import type { CallerSettings } from './commands/command.ts';

/** A command such as RESET can end after its connection. Another connection can have the handle by then. */
export class ConnectionSettings implements CallerSettings {
  readonly #options: RunnerOptions;

  constructor(options: RunnerOptions) {
    this.#options = options;
  }

  setProtocol(version: 2 | 3): void {
    const { client, context, handle, owner } = this.#options;
    client.protocol = version;
    if (!owner.isClosed) context.engine.setProtocol(handle, version);
  }

  setReadOnly(readOnly: boolean): void {
    const { client, context, handle, owner } = this.#options;
    client.readOnly = readOnly;
    if (!owner.isClosed) context.engine.setReadOnly(handle, readOnly);
  }

  setDatabase(database: number): void {
    const { client, context, handle, owner } = this.#options;
    client.database = database;
    if (!owner.isClosed) context.engine.setDatabase(handle, database);
  }
}
