/**
 * Lets questions about clients wait for nodes that can still have some. Locks and job queues
 * conclude from a missing client that it has died.
 */
import { setTimeout as wait } from 'node:timers/promises';
import type { ClusterCall } from './cluster-call.ts';
import { forwardingLimits } from './limits.ts';

const { missingNodePromises, allNodesPromises, allNodesRetryMs } = forwardingLimits;
const incomplete = Buffer.from(
  '-TRYAGAIN This command covers all nodes, but some of them do not answer\r\n',
);

/** `collect` asks the given other nodes. It returns undefined if one gives no answer, and is then called again. */
export async function coverAllNodes(
  call: ClusterCall,
  collect: (nodes: readonly string[]) => Promise<Uint8Array | undefined>,
): Promise<Uint8Array> {
  const { clock, settings } = call.services;
  const untilMs = clock.monotonicMs() + settings().promiseMilliseconds * allNodesPromises;
  while (!call.isGone() && clock.monotonicMs() < untilMs) {
    const reply = isAnyNodeExpected(call) ? undefined : await collect(call.router.otherNodes());
    if (reply !== undefined) return reply;
    await wait(allNodesRetryMs);
  }
  return incomplete;
}

/** The time counts from the loss of the connection, so a dead host delays no later commands. */
function isAnyNodeExpected({ router, services }: ClusterCall): boolean {
  const nodes = services.topology.current()?.nodes;
  if (nodes === undefined) return true;
  const patienceMs = services.settings().promiseMilliseconds * missingNodePromises;
  return nodes.some(({ name }) => {
    const missingMs = name === services.identity.node ? undefined : router.missingMs(name);
    return missingMs !== undefined && missingMs < patienceMs;
  });
}
