/** The faults that the condition Degraded reports. They are part of the table in `condition-reasons.ts`. */
import { nothing, type Reason } from './reason.ts';

export const degradedReasons = {
  NoFault: { status: false, meaning: 'No fault is known.', action: nothing },
  ForeignObject: {
    status: true,
    meaning: 'An object with a name that the cluster needs has another owner.',
    action:
      'If pods with data need that object, follow the message. Otherwise delete or rename it, or create the cluster with another name.',
  },
  Forbidden: {
    status: true,
    meaning: 'The operator lacks a permission.',
    action:
      'Grant the permission that the message names. Compare with the roles of the Helm chart.',
  },
  SecretLost: {
    status: true,
    meaning:
      'The Secret of the cluster is missing or damaged, and only running nodes still have its content. Or it has another hash seed than the volumes.',
    action: 'Follow the message before any node restarts. Without the Secret no node can start.',
  },
  ForeignVolume: {
    status: true,
    meaning: 'A PersistentVolumeClaim has the data of an earlier cluster with the same name.',
    action:
      'To continue with that data, set the annotation rdb.dev/adopt-volumes as the message describes. If nobody needs it, delete the claims.',
  },
  DataLossHeld: {
    status: true,
    meaning:
      'Some shards have lost every copy in sync, and totalLoss is Hold. The message names those whose data other nodes still have.',
    action:
      'Bring back the nodes that the message names. If the data can not come back, set the annotation rdb.dev/accept-data-loss to the shards in the message.',
  },
  LeasesOutdated: {
    status: true,
    meaning:
      'Leases of shards were set back to an older state, for example by a restore of etcd. The operator moves no shard and replaces no pod.',
    action: 'Delete no pod. Delete the shard Leases, as the runbook describes.',
  },
  LeasesLost: {
    status: true,
    meaning:
      'Leases of shards were deleted, or a new cluster adopts volumes. The operator creates the Leases when every affected node has answered or is gone.',
    action:
      'If a node does not answer, check its pod. Except in an adoption, find out who deletes Leases.',
  },
  LeasesUnreadable: {
    status: true,
    meaning: 'Somebody has edited Leases, and their content is invalid.',
    action: 'Repair the annotation that the message names.',
  },
  PodsNotCreated: {
    status: true,
    meaning: 'Kubernetes refuses to create pods. The message contains the reason.',
    action:
      'Remove the cause: a quota, an admission webhook, a security standard or a limit range. The operator retries every 15 s.',
  },
  HostsLost: {
    status: true,
    meaning: 'Hosts do not answer, and Kubernetes does not start their pods on other hosts.',
    action: 'Start the host again. If it is certainly off, set the taint that the message shows.',
  },
  DiskFailing: {
    status: true,
    meaning:
      'The volume of a node is full, returns errors, hangs or is too slow. Other nodes lead its shards, and it returns by itself. Shards without another copy refuse writes.',
    action:
      'Raise persistence.volumeClaim.size if the volume is full. The log of the pod has the reason.',
  },
  NodesUnhealthy: {
    status: true,
    meaning:
      'Pods fail, do not start, reach no leader, or are not ready and have loaded hardly any data for a minute.',
    action: 'Check the pods in the message with `kubectl describe pod` and `kubectl logs`.',
  },
  NodesCutOff: {
    status: true,
    meaning:
      'Nodes serve clients, but could not use the API server for a minute. Writes stop if a pod ends, so the operator replaces no other pod.',
    action:
      'Read the log of the pod. Allow connections to the API server, or wait for new tokens if the ServiceAccount was deleted.',
  },
  NodesUnreachable: {
    status: true,
    meaning:
      'Pods are ready, but their nodes have neither answered the operator nor renewed their Leases for a minute. New copies avoid them, and they are replaced like nodes that are away.',
    action: 'Repair the network of the pod, or drain its host.',
  },
  CopiesStalled: {
    status: true,
    meaning:
      'Copies on ready nodes have not got in sync for much longer than their size explains. Moves to other nodes continue, but a rollout waits.',
    action: 'Read the log of the pod. Check its memory, and the network between the pods.',
  },
  ClaimsDeleted: {
    status: true,
    meaning:
      'PersistentVolumeClaims of running pods were deleted. Their volumes end with the pods, so the cluster does not hibernate.',
    action:
      'Restart the nodes as the message describes. A cluster with one node needs a second one first.',
  },
  MemoryFull: {
    status: true,
    meaning: 'A node has no memory left and refuses writes.',
    action: 'See the condition MemoryFull.',
  },
  DataReset: {
    status: true,
    meaning:
      'Some shards lost every copy and restarted with empty data, within the last ten minutes.',
    action:
      'Load the data again if you need it. The condition ends after ten minutes, and status.lastFailovers keeps the loss.',
  },
  CertificateInvalid: {
    status: true,
    meaning:
      'The TLS Secret is missing or invalid. New pods may not start, and clients refuse an expired certificate.',
    action: 'See the condition CertificateValid.',
  },
  ApiErrors: {
    status: true,
    meaning: 'The API server returns errors to the operator. Clients are not affected.',
    action: 'Check the API server. The operator retries.',
  },
  TolerationsLimited: {
    status: true,
    meaning:
      'The operator can not remove tolerationSeconds from pods. An outage of several hosts can then end all copies of a shard.',
    action:
      'Exempt the pods from the policy or webhook, or list the taints of lost hosts in scheduling.tolerations.',
  },
} as const satisfies Record<string, Reason>;
