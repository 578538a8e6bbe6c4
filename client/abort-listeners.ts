/**
 * Shares one listener among all operations with the same signal. Node.js compares each new listener
 * with all others, so a large batch would block the process for seconds.
 */

const listenersOf = new WeakMap<EventTarget, Set<() => void>>();

/** Calls `listener` when the signal aborts. Returns a function that removes the listener. */
export function listenForAbort(signal: AbortSignal, listener: () => void): () => void {
  const listeners = listenersOf.get(signal) ?? new Set();
  if (listeners.size === 0) {
    listenersOf.set(signal, listeners);
    signal.addEventListener('abort', callListeners);
  }
  listeners.add(listener);
  return () => {
    listeners.delete(listener);
    if (listeners.size === 0) signal.removeEventListener('abort', callListeners);
  };
}

function callListeners(this: EventTarget): void {
  for (const listener of listenersOf.get(this) ?? []) listener();
}
