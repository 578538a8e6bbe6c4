/** Takes clusters from the work queue and reconciles a few of them at a time. */
import { messageOf } from './errors.ts';
import type { FiguresCollector } from './figures-collector.ts';
import type { ObjectKey } from './kubernetes-objects.ts';
import { limits } from './limits.ts';
import { isApiError, type View } from './object-api.ts';
import type { RDbClusterStatus } from './rdbcluster.ts';
import { type Outcome, reconcile } from './reconcile.ts';
import type { Tools } from './reconcile-context.ts';
import type { WorkQueue } from './work-queue.ts';

export interface ControllerOptions {
  readonly queue: WorkQueue;
  readonly tools: Tools;
  readonly view: View;
  readonly figures: Pick<FiguresCollector, 'of' | 'measure'>;
  /** Returns a number from 0 to 1. */
  random(): number;
  /** Milliseconds of a clock that never goes back. */
  monotonicMs(): number;
  onReconciled(result: Reconciled): void;
}

export interface Reconciled {
  readonly key: string;
  readonly durationMs: number;
  readonly outcome: Outcome | undefined;
  /** A reconcile can update the status before it fails. */
  readonly status: RDbClusterStatus | undefined;
  readonly error: unknown;
  /** Set after an error, or if a person must act. */
  readonly retryInMs: number | undefined;
}

/** Resolves when the queue is closed and the last reconcile has ended. */
export async function runController(options: ControllerOptions): Promise<void> {
  await Promise.all(Array.from({ length: limits.workers }, () => runWorker(options)));
}

async function runWorker(options: ControllerOptions): Promise<void> {
  const { queue } = options;
  for (let key = await queue.takeKey(); key !== undefined; key = await queue.takeKey()) {
    await reconcileKey(options, key);
    queue.done(key);
  }
}

async function reconcileKey(options: ControllerOptions, key: string): Promise<void> {
  const { queue, tools, view, figures, monotonicMs, onReconciled } = options;
  const startMs = monotonicMs();
  let outcome: Outcome | undefined;
  let status: RDbClusterStatus | undefined;
  let error: unknown;
  let retryInMs: number | undefined;
  try {
    const cluster = parseKey(key);
    outcome = await reconcile(tools, view, cluster, {
      figures: figures.of(key),
      measure: () => figures.measure(cluster),
      failures: queue.failures(key),
      onStatus: (reported) => {
        status = reported;
      },
    });
    if (outcome.kind === 'blocked') retryInMs = queue.retry(key);
    else queue.forget(key);
    if (outcome.kind !== 'gone') queue.addAfter(key, recheckInMs(outcome, options));
  } catch (thrown) {
    error = thrown;
    retryInMs = queue.retry(key, isTransient(thrown) ? 'soon' : 'backoff');
  }
  onReconciled({ key, durationMs: monotonicMs() - startMs, outcome, status, error, retryInMs });
}

/**
 * True for errors of a cache that lags behind the last write. They are no fault, and a retry
 * succeeds.
 */
export function isTransient(error: unknown): boolean {
  return isApiError(error, 'Conflict', 'AlreadyExists', 'NotFound');
}

function recheckInMs({ recheckInMs }: Outcome, { random }: ControllerOptions): number {
  const resyncMs = limits.resyncMs * (1 + limits.backoffJitter * random());
  return Math.min(recheckInMs ?? resyncMs, resyncMs);
}

function parseKey(key: string): ObjectKey {
  const [namespace = '', name = ''] = key.split('/');
  return { namespace, name };
}

export function failureText({ key, error }: Reconciled): string {
  return `${key}: ${messageOf(error)}`;
}
