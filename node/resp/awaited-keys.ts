/**
 * Finds out whether an arrival concerns a waiting command. All keys of a numbered database share a slot.
 * Without this check, each push would repeat all waiting commands of that database.
 */
import type { ArrivalFunctions } from '../engine/arrival-functions.ts';
import { CommandReader } from './any/command-reader.ts';

export interface AwaitingCommand {
  /** One whole command. */
  readonly command: Uint8Array;
  readonly database: number;
}

export class AwaitedKeys {
  readonly #engine: ArrivalFunctions;
  readonly #counters: readonly number[];
  readonly #seen: number;

  /** Call this directly before an attempt. It overwrites the input window of the engine. */
  constructor(engine: ArrivalFunctions, { command, database }: AwaitingCommand) {
    const reader = new CommandReader();
    reader.read(command, 0, command.length);
    this.#engine = engine;
    // Each argument counts as a key. At worst, the others cause a needless attempt.
    this.#counters = Array.from({ length: reader.count - 1 }, (_, index) =>
      engine.findArrivalCounter(reader.argument(index + 1), database),
    );
    this.#seen = this.#sumCounters();
  }

  /** True if the command has no known keys, because it is an inline command. */
  get mayHaveElements(): boolean {
    return this.#counters.length === 0 || this.#sumCounters() !== this.#seen;
  }

  #sumCounters(): number {
    let sum = 0;
    for (const counter of this.#counters) sum += this.#engine.readArrivalCounter(counter);
    return sum;
  }
}
