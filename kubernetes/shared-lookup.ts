/**
 * Looks up the names of pods. Node.js runs two lookups at a time, and a closed socket doesn't cancel its own.
 * After a DNS outage, retries would fill that queue faster than it empties, and no answer would ever be in time.
 */
import dns from 'node:dns';
import type { LookupFunction } from 'node:net';
import { lookupKeptMsMax, lookupWaitMsMax } from './limits.ts';

interface Waiter {
  readonly sinceMs: number;
  readonly callback: Parameters<LookupFunction>[2];
}

/** By name and options, the oldest first. */
const running = new Map<string, Set<Waiter>>();
/** A slow answer can arrive between two attempts. So it stays for as long as it took, and a fast one hardly stays. */
const answers = new Map<string, Parameters<Waiter['callback']>>();

/** The option `lookup` of a socket. All sockets that wait for a name share one lookup. */
export const sharedLookup: LookupFunction = (host, options, callback) => {
  const key = JSON.stringify([host, options]);
  const answer = answers.get(key);
  if (answer !== undefined) return void setImmediate(() => callback(...answer));
  const nowMs = performance.now();
  const waiters = running.get(key) ?? startLookup(key, { host, options });
  waiters.add({ sinceMs: nowMs, callback });
  for (const waiter of waiters) {
    if (nowMs - waiter.sinceMs < lookupWaitMsMax) break;
    waiters.delete(waiter);
    waiter.callback(new Error(`DNS has no answer for ${host} in time`), []);
  }
};

function startLookup(
  key: string,
  { host, options }: { readonly host: string; readonly options: dns.LookupOptions },
): Set<Waiter> {
  const waiters = new Set<Waiter>();
  const startMs = performance.now();
  dns.lookup(host, options, (...answer) => {
    running.delete(key);
    if (answer[0] === null) {
      answers.set(key, answer);
      const keptMs = Math.min(performance.now() - startMs, lookupKeptMsMax);
      setTimeout(() => answers.delete(key), keptMs).unref();
    }
    for (const { callback } of waiters) callback(...answer);
  });
  running.set(key, waiters);
  return waiters;
}
