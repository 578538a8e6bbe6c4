/** Asks a node for its replicas, and checks that the right process has answered. */
import type { NodeReplicas } from '@r-db/proto/node-replicas.ts';
import { parsePeerKeys } from '@r-db/proto/peer-keys.ts';
import type { NodeTarget } from './node-client.ts';
import { objectNames, ports } from './object-names.ts';
import type { ObservedNode } from './observe-cluster.ts';
import type { RDbCluster } from './rdbcluster.ts';
import type { Context, Tools } from './reconcile-context.ts';
import { mountedCertificateSecret } from './specs/certificates.ts';

/** Returns undefined if the node does not answer. */
export async function fetchReplicasOf(
  { tools, cluster }: Context,
  node: ObservedNode,
): Promise<NodeReplicas | undefined> {
  const target = targetOf(tools, cluster, node);
  const answer = target && (await tools.fetchReplicas(target));
  const isFromNode = answer?.node === node.name && answer.clusterId === cluster.metadata.uid;
  return isFromNode ? answer : undefined;
}

/** Returns undefined if the node has not announced its addresses, or the key of its cluster is unknown. */
export function targetOf(
  { history }: Pick<Tools, 'history'>,
  { metadata }: RDbCluster,
  { name, lease, pod }: ObservedNode,
): NodeTarget | undefined {
  const keys = parsePeerKeys(history.knownPeerSecret(metadata.uid)?.peerKey);
  if (lease?.content?.addresses?.grpc[0] === undefined || keys.length === 0) return undefined;
  // A tenant chooses the host in the Lease. Names with slow answers would delay the lookups for all clusters.
  const host = `${name}.${objectNames(metadata.name).nodeService}.${metadata.namespace}.svc`;
  return {
    ...{ address: { host, port: ports.metrics }, clusterId: metadata.uid, node: name, keys },
    usesTls: mountedCertificateSecret(pod?.spec) !== undefined,
  };
}
