/** One turn of the event loop can move hundreds of MiB, so a timer would notice their memory too late. */
import { limits } from './limits.ts';

class TrafficMeter {
  /** Called after every `meteredBytes`. */
  onMuchTraffic: (() => void) | undefined;
  #bytes = 0;

  countBytes(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes < limits.meteredBytes) return;
    this.#bytes = 0;
    this.onMuchTraffic?.();
  }
}

/** Counts the input that streams read into new buffers in this thread. */
export const inputMeter = new TrafficMeter();
/** Counts the output that byte sockets pass to the kernel in this thread. */
export const outputMeter = new TrafficMeter();
