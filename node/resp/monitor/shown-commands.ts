/** Runs the commands of a client, and shows those that were executed to all clients that use MONITOR. */
import type { Client } from '../client-state.ts';
import type { CommandRunner, RunnerOwner } from '../command-runner.ts';
import type { PubSub } from '../pubsub/pubsub.ts';
import { describeCommands, type LineOptions } from './command-lines.ts';

export interface MonitoredRun extends Omit<LineOptions, 'client'> {
  readonly client: Client;
  readonly owner: Pick<RunnerOwner, 'runs'>;
  readonly runner: Pick<CommandRunner, 'blocked' | 'consumed'>;
  /** The commands. */
  readonly bytes: Uint8Array;
  /** Runs `length` bytes at an address. Returns how many commands have their replies. */
  readonly run: (address: number, length: number) => number;
}

export class ShownCommands {
  readonly #pubsub: Pick<PubSub, 'showCommands'>;
  /** Addresses of the commands that were refused in the current part. */
  readonly #hidden = new Set<number>();
  /** Commands that nobody saw, because too many messages waited. */
  #missing = 0;

  constructor(pubsub: Pick<PubSub, 'showCommands'>) {
    this.#pubsub = pubsub;
  }

  /** The command at this address of the arena was refused, so nobody sees it. */
  hide(address: number): void {
    this.#hidden.add(address);
  }

  /** Sets `runner.consumed`. Returns how many commands have their replies. */
  runAll(options: MonitoredRun): number {
    const { bytes, client, owner, runner, run } = options;
    let at = 0;
    let replied = 0;
    do {
      // The bytes can change while the commands run.
      const commands = describeCommands(bytes, at, options);
      const end = commands.at(-1)?.end ?? bytes.length;
      this.#hidden.clear();
      replied += run(bytes.byteOffset + at, end - at);
      const executedEnd = at + runner.consumed;
      const isWaiting = runner.blocked === 'parked' && client.waiting !== undefined;
      let lines = '';
      for (const { start, end: commandEnd, line = '' } of commands) {
        const isNext = start === executedEnd && isWaiting;
        if (commandEnd > executedEnd && !isNext) break;
        const isHidden = this.#hidden.has(bytes.byteOffset + start);
        if (!isHidden && (start > 0 || !client.isNextShown)) lines += line;
        if (start === 0 || isNext) client.isNextShown = isNext;
        if (isNext) break;
      }
      if (lines !== '') this.#show(lines, commands.length, options);
      at = executedEnd;
      if (at < end) break;
    } while (at < bytes.length && owner.runs);
    runner.consumed = at;
    return replied;
  }

  #show(lines: string, count: number, { client, nowMs }: MonitoredRun): void {
    const note =
      this.#missing === 0
        ? ''
        : `+${(nowMs / 1000).toFixed(6)} [${client.database} ${client.address}] "(${this.#missing} commands are missing)"\r\n`;
    if (this.#pubsub.showCommands(note + lines)) this.#missing = 0;
    else this.#missing += count;
  }
}
