/** Starts the thread of `measured-thread-worker.ts`, and reads its longest turn. */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';

export interface StallOptions {
  readonly keys: number;
  readonly shards: number;
  readonly budgetBytes: number;
}

interface Ports {
  readonly respPort: number;
  readonly grpcPort: number;
}

export class MeasuredThread implements AsyncDisposable {
  readonly port: number;
  readonly grpcPort: number;
  readonly #worker: Worker;

  private constructor(worker: Worker, ports: Ports) {
    this.#worker = worker;
    this.port = ports.respPort;
    this.grpcPort = ports.grpcPort;
  }

  static async start(options: StallOptions): Promise<MeasuredThread> {
    const worker = new Worker(new URL('./measured-thread-worker.ts', import.meta.url), {
      workerData: options,
    });
    const [ports] = (await once(worker, 'message')) as [Ports];
    return new MeasuredThread(worker, ports);
  }

  /** Returns the processor time of the longest turn during `work`, in milliseconds. */
  async longestTurnMs(work: () => Promise<unknown>): Promise<number> {
    await this.#sendOrder('start');
    await work();
    return await this.#sendOrder('stop');
  }

  async #sendOrder(order: 'start' | 'stop'): Promise<number> {
    this.#worker.postMessage(order);
    const [milliseconds] = (await once(this.#worker, 'message')) as [number];
    return milliseconds;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#worker.terminate();
  }
}
