import type { backupEvents } from './jobs/backup-reasons.ts';
import type { importEvents } from './jobs/import-reasons.ts';

/** The reasons of all Events that the operator sends about clusters, with their meanings. */
export const events = {
  Creating: 'The operator is creating the objects of the cluster.',
  Available: 'Every shard has a serving leader, and enough copies in sync.',
  Unavailable: 'Some shards have no serving leader, or too few copies in sync to accept writes.',
  Failover:
    'Shards lost their leader. Other copies, which had all of the data, are the new leaders.',
  ShardsReset: 'Shards lost every copy and restarted with empty data.',
  ShardsRecovered:
    'All nodes of some shards had ended, and the shards continue with stored copies. The message names them.',
  DataLossHeld: 'Shards lost every copy and wait for a person.',
  AwaitingDataLossAcceptance: 'A change of the spec waits until a person accepts the loss of data.',
  DataLossAccepted:
    'The operator has carried out an accepted loss of data, and removes the annotation.',
  EvictionBlocked:
    'Some nodes have not been ready for more than a minute, and Kubernetes can not evict any other pod.',
  RebalanceProposed: 'Moves would improve the balance, and wait for your approval.',
  CertificateInvalid:
    'The TLS certificate is missing, invalid or expired. The message names its Secret.',
  CertificateRenewed:
    'The operator has issued a new certificate for the nodes. Clients need not do anything.',
  AuthorityReplaced:
    'The key of the authority of `tls.mode: Managed` was lost. Clients must load the new `ca.crt`.',
  CertificateExpiresSoon: 'Nobody has renewed the certificate of the nodes in time.',
  PasswordInvalid: 'A user has no valid password. The message names its Secret.',
  ExternalAddressAssigned:
    'Clients outside of Kubernetes can connect. The message has the address.',
  ExternalAddressMissing:
    'There has been no address for clients outside of Kubernetes for minutes.',
  Restored: 'All keys of the backup in `spec.restoreFrom` were written.',
  RestoreFailed: 'The cluster lacks keys of the backup in `spec.restoreFrom`.',
  RestoreCancelled: 'Somebody has removed `spec.restoreFrom` before the restore had ended.',
  NotEnoughRoom: 'The wanted nodes can not hold the data, so the operator does not move it.',
  Hibernating: 'The operator stops all pods, because spec.hibernate is true.',
  VolumesChanging:
    'The claims of the StatefulSet change. The operator replaces the StatefulSet, and keeps its pods.',
  VolumeDeleted: 'The operator deletes the volume of a node that has left the cluster.',
  VolumeKept:
    'The API server refuses to delete the volume of a node that has left. Delete the claim yourself.',
  ForeignVolume: 'A volume has the data of an earlier cluster with the same name.',
  VolumesAdopted: 'A new cluster continues with the volumes of a deleted one.',
  SizeChanging: 'The number of nodes is changing, and data begins to move.',
  SizeChanged:
    'The cluster has its new number of nodes, and each of them has its share of the data.',
  SpreadingNodes:
    'The operator recreates a pod, because its host or zone has more pods of the cluster than another.',
  ReplacingNode:
    'The operator deletes a pod, so that a new one starts with the new template, or on a host that is not cordoned.',
  MoveAccepted: 'The operator carries out a move that a person has requested with rdb move.',
  MoveRefused: 'The operator refuses a requested move. The message contains the reason.',
  AssignmentRepaired: 'An assignment was invalid, and the operator has replaced it.',
  LeaseRecreated:
    'A Lease was deleted, and the operator has created it again. This is normal when a new cluster adopts volumes.',
  SecretRecreated:
    'The Secret of the cluster was deleted, and the operator has created it again with the same content.',
  SecretLost:
    'The Secret of the cluster is missing or damaged, and the operator does not know its content. Or it has another hash seed than the volumes.',
  SplittingShard: 'A shard splits into two. The message contains the reason and its numbers.',
  AddingNodes: 'The autoscaler adds nodes. The message contains the reason and its numbers.',
  RemovingNodes:
    'The autoscaler removes nodes, after their data has moved to others. The message contains the reason.',
  MoreNodesNeeded:
    'The autoscaler would add nodes, but spec.autoscaling.maxNodes does not allow more.',
  NodesIgnored:
    'Somebody has changed spec.nodes. While spec.autoscaling is set, that has no effect.',
  MemoryLow: 'A node uses more than 85 % of its memory budget.',
  CopiesStalled: 'Copies on ready nodes do not get in sync. The message names the nodes.',
  NodesCutOff: 'Nodes can not use the API server. The message names them.',
  NodesUnreachable:
    'Ready pods neither answer the operator nor renew their Leases. The message names them.',
  DiskFailing:
    'The volume of a node is full, returns errors, hangs or is too slow. The message names the node.',
  MemoryFull: 'A node has used up its memory budget and refuses writes.',
  PodsNotCreated: 'Kubernetes refuses to create pods.',
  HostsLost: 'Hosts do not answer, and their pods wait for a person.',
  ForeignObject: 'An object with a name that the cluster needs has another owner.',
  ObjectTooLarge:
    'An object is too large for the operator, which stops its work on the cluster. The message names it.',
  Forbidden: 'The API server refuses a request, because the operator lacks a permission.',
  Rejected: 'The API server refuses an object as invalid.',
} as const;

export type EventReason =
  keyof typeof events | keyof typeof backupEvents | keyof typeof importEvents;
