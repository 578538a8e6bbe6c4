/**
 * Counts the input that streams read into new buffers in this thread. One turn of the event loop can read
 * hundreds of MiB, so a timer would notice their garbage too late.
 */
import { limits } from './limits.ts';

class InputMeter {
  /** Called after every `meteredInputBytes`. */
  onMuchInput: (() => void) | undefined;
  #bytes = 0;

  countInput(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes < limits.meteredInputBytes) return;
    this.#bytes = 0;
    this.onMuchInput?.();
  }
}

export const inputMeter = new InputMeter();
