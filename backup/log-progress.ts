import { progressEveryMs } from './limits.ts';

/** Returns a listener for finished shards. It logs nothing for short work, and few lines for long work. */
export function logProgress(log: (line: string) => void, nowMs = () => performance.now()) {
  let loggedMs = nowMs();
  return (done: number, of: number): void => {
    if (done === of || nowMs() - loggedMs < progressEveryMs) return;
    loggedMs = nowMs();
    log(`${done} of ${of} shards`);
  };
}
