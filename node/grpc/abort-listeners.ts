/** Thousands of calls can wait for one signal. Node.js would search all its listeners to add or remove one. */
const listenersOfSignals = new WeakMap<AbortSignal, Set<() => void>>();

/** Calls `listener` if the signal aborts later. Returns a function that removes it. Both take constant time. */
export function listenForAbort(signal: AbortSignal, listener: () => void): () => void {
  const listeners = listenersOfSignals.get(signal) ?? watchSignal(signal);
  listeners.add(listener);
  return () => listeners.delete(listener);
}

function watchSignal(signal: AbortSignal): Set<() => void> {
  const listeners = new Set<() => void>();
  listenersOfSignals.set(signal, listeners);
  signal.addEventListener('abort', () => {
    for (const listener of listeners) listener();
  });
  return listeners;
}
