import { repeatedSignalMs } from '../limits.ts';

export const interruptingSignals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/**
 * Returns a signal that aborts at SIGINT, SIGTERM or SIGHUP. A later SIGINT or SIGTERM kills the
 * process, unless it follows at once: npx forwards signals that its child also gets itself.
 */
export function abortOnSignals(makeReason: (name: NodeJS.Signals) => Error): AbortSignal {
  const interrupt = new AbortController();
  const allowKill = (): void => {
    process.off('SIGINT', onSignal).off('SIGTERM', onSignal);
  };
  const onSignal = (name: NodeJS.Signals): void => {
    // An import must end the pause of its source, also if its terminal is gone.
    if (name !== 'SIGHUP') setTimeout(allowKill, repeatedSignalMs).unref();
    interrupt.abort(makeReason(name));
  };
  for (const name of interruptingSignals) process.on(name, onSignal);
  return interrupt.signal;
}
