import { limits } from './limits.ts';
import { handshakeTasks, type Sender } from './paced-tasks.ts';

/** Runs the steps of TLS handshakes in slices. After a costly step, those of the same address pause. */
export class HandshakePace {
  readonly #processorMs: () => number;
  /** The waiting steps of each address that pauses, by connection. */
  readonly #paused = new Map<string, Map<Sender, () => void>>();

  /** `processorMs` returns the processor time of this thread. */
  constructor(processorMs: () => number = () => process.threadCpuUsage().user / 1000) {
    this.#processorMs = processorMs;
  }

  /** A connection can have one waiting step. */
  addStep(sender: Sender, step: () => void): void {
    handshakeTasks.add(() => {
      const { address } = sender;
      const waiting = this.#paused.get(address);
      if (waiting !== undefined) {
        waiting.set(sender, step);
        return;
      }
      const startMs = this.#processorMs();
      step();
      const excessMs = this.#processorMs() - startMs - limits.handshakeStepMs;
      if (excessMs > 0) this.#pauseAddress(address, excessMs * limits.handshakePauseFactor);
    }, sender);
  }

  /** Called when a connection has closed. */
  dropStep(sender: Sender): void {
    handshakeTasks.dropTask(sender);
    this.#paused.get(sender.address)?.delete(sender);
  }

  #pauseAddress(address: string, forMs: number): void {
    const waiting = new Map<Sender, () => void>();
    this.#paused.set(address, waiting);
    setTimeout(() => {
      this.#paused.delete(address);
      for (const [sender, step] of waiting) this.addStep(sender, step);
    }, forMs).unref();
  }
}
