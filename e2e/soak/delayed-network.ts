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
  /** Returns the options of Node.js with which a node uses this network. */
  readonly nodeOptions: (ordinal: number) => readonly string[];
}

/**
 * The links of the last node get the whole delay in each direction, and those between earlier nodes a part of it.
 * Either node of a link can dial, so each of them has its own relay with the same delay.
 */
export async function startDelayedNetwork(
  ports: readonly Pick<NodePorts, 'peer'>[],
  longestDelayMs: number,
): Promise<DelayedNetwork> {
  const links: DelayedLink[] = [];
  const options: string[][] = [];
  for (const dialer of ports.keys()) {
    const preload = new URL('redirect-peers.ts', import.meta.url);
    for (const [target, { peer: targetPort }] of ports.entries()) {
      if (target === dialer) continue;
      const relayPort = await freePort();
      const delayMs = (longestDelayMs * Math.max(dialer, target)) / (ports.length - 1);
      links.push({ relayPort, targetPort, delayMs });
      preload.searchParams.set(`${targetPort}`, `${relayPort}`);
    }
    options.push(['--import', preload.href]);
  }
  const thread = new Worker(new URL('relay-thread.ts', import.meta.url), { workerData: links });
  await once(thread, 'message');
  return {
    nodeOptions: (ordinal) => options[ordinal] ?? [],
    [Symbol.asyncDispose]: () => thread[Symbol.asyncDispose](),
  };
}
