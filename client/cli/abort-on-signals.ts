import { repeatedSignalMs } from '../limits.ts';

/**
 * Returns a signal that aborts at SIGINT, SIGTERM or SIGHUP. A later SIGINT or SIGTERM kills the
 * process, unless it follows at once: npx and `rdb` forward signals that their child also gets itself.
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
  process.on('SIGINT', onSignal).on('SIGTERM', onSignal).on('SIGHUP', onSignal);
  return interrupt.signal;
}
