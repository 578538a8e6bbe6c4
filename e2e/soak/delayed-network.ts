/**
 * Gives the links between local nodes unequal delays. On loopback, all followers answer at once, which hides faults of pace.
 * The relays have their own thread, because the checks of a soak test would stall them.
 */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import type { NodePorts } from '@r-db/node/dev/cluster-ports.ts';
import { freePort } from '@r-db/node/dev/free-ports.ts';
import type { DelayedLink } from './delay-relay.ts';

export interface DelayedNetwork extends AsyncDisposable {
  /** Options of Node.js with which a node uses this network. */
  readonly nodeOptions: readonly string[];
}

/** Connections to the last node get the whole delay in each direction, and those to earlier nodes a part of it. */
export async function startDelayedNetwork(
  ports: readonly Pick<NodePorts, 'peer'>[],
  longestDelayMs: number,
): Promise<DelayedNetwork> {
  const links: DelayedLink[] = [];
  const preload = new URL('redirect-peers.ts', import.meta.url);
  for (const [ordinal, { peer: targetPort }] of ports.entries()) {
    const relayPort = await freePort();
    links.push({ relayPort, targetPort, delayMs: (longestDelayMs * ordinal) / (ports.length - 1) });
    preload.searchParams.set(`${targetPort}`, `${relayPort}`);
  }
  const thread = new Worker(new URL('relay-thread.ts', import.meta.url), { workerData: links });
  await once(thread, 'message');
  return {
    nodeOptions: ['--import', preload.href],
    [Symbol.asyncDispose]: () => thread[Symbol.asyncDispose](),
  };
}
