/**
 * Starts the data threads, and connects them with the main thread. If one fails, the process ends.
 */
import { Worker } from 'node:worker_threads';
import { unreachable } from '@r-db/proto/unreachable.ts';
import { linkPorts } from '../replication/agent-link.ts';
import { portsOf, replicationHome } from '../replication/thread-links.ts';
import type { Answer, Question } from '../resp/questions.ts';
import { serverLimits } from '../runtime/limits.ts';
import { processLimits } from './limits.ts';
import type { FromThread, ThreadStart, ToThread } from './thread-messages.ts';

export interface ThreadsOptions {
  readonly starts: readonly ThreadStart[];
  /** Called when a thread has failed or can't listen. The process can't continue. */
  readonly onFailure: (failure: Error) => void;
}

interface OpenQuestion {
  readonly by: Worker;
  readonly number: number;
  readonly answers: Answer[];
  readonly timer: NodeJS.Timeout;
}

export class DataThreads {
  readonly #workers: readonly Worker[];
  readonly #onFailure: (failure: Error) => void;
  readonly #listening = Promise.withResolvers<{ respPort: number; grpcPort: number }>();
  readonly #drained = Promise.withResolvers<void>();
  readonly #openQuestions = new Map<number, OpenQuestion>();
  #listeningCount = 0;
  #grpcPort: number | undefined;
  #drainedCount = 0;
  #graceEndsAtMs = 0;
  #questionCount = 0;
  #ending = false;

  constructor({ starts, onFailure }: ThreadsOptions) {
    this.#onFailure = onFailure;
    this.#workers = starts.map((start) => this.#startWorker(start));
  }

  /** Resolves when every thread accepts connections. */
  get listening(): Promise<{ readonly respPort: number; readonly grpcPort: number }> {
    return this.#listening.promise;
  }

  postToAll(message: ToThread): void {
    for (const worker of this.#workers) {
      worker.postMessage(message);
    }
  }

  /** Resolves when every connection is closed. Those that remain after `graceMs` are cut off. */
  async drain(graceMs: number): Promise<void> {
    this.#graceEndsAtMs = performance.now() + graceMs;
    this.postToAll({ kind: 'drain', graceMs });
    await this.#drained.promise;
  }

  async terminate(): Promise<void> {
    this.#ending = true;
    await Promise.all(this.#workers.map((worker) => worker.terminate()));
  }

  #startWorker(start: ThreadStart): Worker {
    const worker = new Worker(new URL('./data-thread-worker.ts', import.meta.url), {
      name: `data-${start.thread}`,
      workerData: start,
      resourceLimits: { maxYoungGenerationSizeMb: processLimits.youngGenerationMebibytes },
      transferList: [
        ...(start.link === undefined ? [] : linkPorts(start.link)),
        ...portsOf(start.links),
        ...start.mesh.filter((port) => port !== undefined),
      ],
    });
    worker.on('message', (message: FromThread) => this.#handleMessage(worker, message));
    worker.on('error', (cause: Error) => {
      this.#fail(new Error(`data thread ${start.thread} died: ${cause.message}`, { cause }));
    });
    worker.on('exit', (code) => {
      this.#fail(new Error(`data thread ${start.thread} ended with code ${code}`));
    });
    return worker;
  }

  #fail(failure: Error): void {
    if (!this.#ending) {
      this.#ending = true;
      this.#onFailure(failure);
    }
  }

  #handleMessage(worker: Worker, message: FromThread): void {
    switch (message.kind) {
      case 'listening':
        this.#listeningCount++;
        this.#grpcPort ??= message.grpcPort;
        if (this.#listeningCount === this.#workers.length) {
          const { respPort } = message;
          this.#listening.resolve({ respPort, grpcPort: this.#grpcPort ?? 0 });
        }
        break;
      case 'failed':
        this.#fail(new Error(`${message.setting}: ${message.message}`));
        break;
      case 'question':
        this.#askAllThreads(worker, message.number, message.question);
        break;
      case 'answer':
        this.#addAnswer(message.number, message.answer);
        break;
      case 'drained':
        this.#drainedCount++;
        if (this.#drainedCount === this.#workers.length) {
          const graceMs = Math.max(0, this.#graceEndsAtMs - performance.now());
          this.#workers[replicationHome]?.postMessage({
            kind: 'close',
            graceMs,
          } satisfies ToThread);
        }
        break;
      case 'closed':
        this.#drained.resolve();
        break;
      default:
        unreachable(message);
    }
  }

  /**
   * Sends a question of one thread to all threads. The answers of late threads are missing in the
   * result.
   */
  #askAllThreads(by: Worker, number: number, question: Question): void {
    const id = ++this.#questionCount;
    const timer = setTimeout(() => this.#sendAnswers(id), serverLimits.askMs);
    this.#openQuestions.set(id, { by, number, answers: [], timer });
    this.postToAll({ kind: 'ask', number: id, question });
  }

  #addAnswer(id: number, answer: Answer): void {
    const asked = this.#openQuestions.get(id);
    asked?.answers.push(answer);
    if (asked?.answers.length === this.#workers.length) {
      this.#sendAnswers(id);
    }
  }

  #sendAnswers(id: number): void {
    const asked = this.#openQuestions.get(id);
    if (asked !== undefined) {
      clearTimeout(asked.timer);
      this.#openQuestions.delete(id);
      const { number, answers } = asked;
      asked.by.postMessage({ kind: 'answers', number, answers } satisfies ToThread);
    }
  }
}
