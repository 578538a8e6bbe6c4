/**
 * Every condition with its reasons. Reasons are stable, because users alert on them.
 * `write-reference.ts` writes docs/conditions.md from this table, and `newCondition` accepts no
 * other reasons.
 */
import { degradedReasons } from './degraded-reasons.ts';
import { nothing, type Reason } from './reason.ts';

export const conditionMeanings = {
  Ready:
    'The cluster is available, and its pods match the spec. Progressing shows whether pods still start or shards move.',
  Available: 'Every shard has a serving leader, and enough copies in sync to accept writes.',
  InSync: 'Every copy of every shard is in sync.',
  Balanced: 'Shards are distributed evenly, and led by their preferred nodes.',
  Evictable: 'Kubernetes can evict a pod, so `kubectl drain` makes progress.',
  MemoryFull: 'A node has used up its memory budget and refuses writes.',
  Progressing: 'The operator or the nodes are working on a change.',
  Degraded: 'There is a fault that may need your help.',
  ConfigurationValid: 'The spec is valid.',
  CertificateValid: 'Clients can use TLS. Only clusters with `spec.tls` have this condition.',
  ExternallyReachable:
    'Clients outside of Kubernetes have an address. Only clusters whose `spec.service.type` is NodePort or LoadBalancer have this condition.',
  Restored:
    'All keys of `spec.restoreFrom` were written. Only clusters with that field have this condition.',
} as const;

export type ConditionType = keyof typeof conditionMeanings;

export const reasons = {
  Ready: {
    Ready: {
      status: true,
      meaning:
        'Every shard has a serving leader, and no pod or copy waits for a change of the spec.',
      action: nothing,
    },
    Creating: {
      status: false,
      meaning: 'The operator is creating the cluster, or a new StatefulSet for its pods.',
      action: nothing,
    },
    ConfigurationInvalid: {
      status: false,
      meaning: 'The spec is invalid.',
      action: 'See the condition ConfigurationValid.',
    },
    Blocked: {
      status: false,
      meaning:
        'The operator can not create or change an object, or the pods of a new cluster can not start.',
      action: 'See the condition Degraded.',
    },
    ShardsUnavailable: {
      status: false,
      meaning: 'Some shards have no serving leader, or too few copies in sync to accept writes.',
      action: 'Wait a moment. If the reason stays, see the conditions Available and Degraded.',
    },
    AwaitingDataLossAcceptance: {
      status: false,
      meaning:
        'A change of the spec or a lost shard waits until a person accepts the loss of data.',
      action:
        'Set the annotation rdb.dev/accept-data-loss as the message describes, or undo the change.',
    },
    AwaitingRestore: {
      status: false,
      meaning:
        'The cluster does not have all keys of spec.restoreFrom yet, or a cancelled restore has not ended. So its Services accept no clients. They also wait for a restore or an import of a deleted cluster with this name.',
      action: 'See the message, and the condition Restored.',
    },
    ReplacingNodes: {
      status: false,
      meaning: 'The operator is replacing nodes, one at a time, because the spec has changed.',
      action: nothing,
    },
    ChangingCopies: {
      status: false,
      meaning:
        'The number of copies is changing, because replicationFactor or minInSyncReplicas has changed.',
      action: nothing,
    },
    Hibernating: {
      status: false,
      meaning: 'spec.hibernate is true. No pod runs, and the data is on the volumes.',
      action: nothing,
    },
    Paused: {
      status: false,
      meaning: 'spec.paused is true, and the state does not match the spec.',
      action: 'Set spec.paused to false.',
    },
  },
  Available: {
    ShardsLed: {
      status: true,
      meaning: 'Every shard has a serving leader, and minInSyncReplicas copies in sync.',
      action: nothing,
    },
    Creating: {
      status: false,
      meaning: 'The cluster has not been available yet.',
      action: nothing,
    },
    Hibernating: { status: false, meaning: 'spec.hibernate is true.', action: nothing },
    ShardsWithoutLeader: {
      status: false,
      meaning: 'Some shards have no leader, or its pod is not ready. The others work.',
      action: 'Wait a moment. If the reason stays, see the condition Degraded.',
    },
    NotEnoughInSync: {
      status: false,
      meaning:
        'Some shards have fewer copies in sync than minInSyncReplicas. They refuse writes. They serve reads, unless their only copy in sync has taken over from an unreachable node.',
      action: 'Bring back the nodes that the message names, or lower minInSyncReplicas.',
    },
  },
  InSync: {
    AllInSync: { status: true, meaning: 'Every copy of every shard is in sync.', action: nothing },
    ReplicasOutOfSync: {
      status: false,
      meaning: 'Some copies are missing or catching up.',
      action: nothing,
    },
  },
  Balanced: {
    Balanced: { status: true, meaning: 'Shards are distributed evenly.', action: nothing },
    Uneven: {
      status: false,
      meaning:
        'Some nodes have more shards than others, or lead shards that other nodes should lead.',
      action: nothing,
    },
    HostsShared: {
      status: false,
      meaning:
        'Several pods share a host or a zone, while another one has fewer. The operator recreates one pod at a time.',
      action:
        'If this stays, find out why Kubernetes starts no pod on the free host: resources, taints, affinity, or volumes on the other host.',
    },
    AwaitingApproval: {
      status: false,
      meaning: 'Moves would improve the balance. spec.rebalance.mode is Propose, so they wait.',
      action:
        'See status.rebalance, and set the annotation rdb.dev/approve-rebalance as the message describes.',
    },
  },
  Evictable: {
    OneAtATime: {
      status: true,
      meaning: 'Kubernetes can evict one pod at a time.',
      action: nothing,
    },
    MovingData: {
      status: false,
      meaning:
        'There is one copy of each shard, and a host is cordoned. Its data moves to other nodes first.',
      action: nothing,
    },
    HostsUnknown: {
      status: false,
      meaning:
        'There is one copy of each shard, and the operator can not see cordons without rbac.nodes. So no data moves, and `kubectl drain` waits.',
      action: 'Set rbac.nodes of the chart to true, or raise replicationFactor.',
    },
    AwaitingNodes: {
      status: false,
      meaning:
        'Some nodes are not ready or not in sync, so shards can not spare another copy. Or shards have no Lease.',
      action: nothing,
    },
    NodesAway: {
      status: false,
      meaning: 'The same for more than a minute. `kubectl drain` waits until you help.',
      action: 'Bring back the nodes that the message names, or lower minInSyncReplicas.',
    },
    NodesCutOff: {
      status: false,
      meaning: 'Some nodes can not use the API server, which each hand-over needs.',
      action: 'See the condition Degraded.',
    },
  },
  MemoryFull: {
    EnoughMemory: {
      status: false,
      meaning: 'Every node has memory for more data.',
      action: nothing,
    },
    KeysEvicted: {
      status: false,
      meaning: 'Memory is full, and nodes evict keys for new ones, as memory.whenFull demands.',
      action: nothing,
    },
    MemoryLow: {
      status: false,
      meaning: 'A node uses more than 85 % of its memory budget.',
      action: 'Delete keys or let them expire, or raise resources.limits.memory.',
    },
    WritesRefused: {
      status: true,
      meaning: 'A node has no memory left. It refuses writes that need more, with the error -OOM.',
      action: 'Delete keys, or raise resources.limits.memory.',
    },
  },
  Progressing: {
    Stable: { status: false, meaning: 'No change is in progress.', action: nothing },
    Creating: {
      status: true,
      meaning: 'The operator is creating objects, and nodes are starting.',
      action: nothing,
    },
    ChangingNodes: {
      status: true,
      meaning:
        'The number of nodes is changing. Data moves to new nodes, or away from nodes that leave.',
      action: nothing,
    },
    MovingShards: {
      status: true,
      meaning: 'Shards are moving between nodes, so that each has its share of data and load.',
      action: nothing,
    },
    StoppingNodes: {
      status: true,
      meaning: 'spec.hibernate is true, and pods are stopping.',
      action: nothing,
    },
    StartingNodes: { status: true, meaning: 'Nodes are starting.', action: nothing },
    ReplacingNodes: {
      status: true,
      meaning: 'The operator is replacing nodes, one at a time.',
      action: nothing,
    },
    ChangingCopies: {
      status: true,
      meaning:
        'The number of copies is changing, because replicationFactor or minInSyncReplicas has changed.',
      action: nothing,
    },
    SplittingShard: {
      status: true,
      meaning: 'A shard is splitting into two, while it serves. This normally takes milliseconds.',
      action: nothing,
    },
    CatchingUp: {
      status: true,
      meaning: 'Returned copies are catching up with their leaders.',
      action: nothing,
    },
    AwaitingVolumes: {
      status: true,
      meaning:
        'All copies of some shards have ended, and nodes with their latest data have not read their volumes yet.',
      action: 'Nothing while these nodes start. Otherwise bring them back, or follow the message.',
    },
    RestoringShards: {
      status: true,
      meaning: 'The operator is restarting lost shards, or creating deleted Leases again.',
      action: nothing,
    },
    AwaitingDeletion: {
      status: true,
      meaning: 'Kubernetes is still deleting an object of an earlier cluster with the same name.',
      action: nothing,
    },
    AwaitingDataLossAcceptance: {
      status: false,
      meaning: 'The change waits until a person accepts the loss of data.',
      action:
        'Set the annotation rdb.dev/accept-data-loss as the message describes, or undo the change.',
    },
    Blocked: {
      status: false,
      meaning:
        'A fault prevents the change. The fault of a pod counts after Degraded has reported it for a minute, except during a rollout.',
      action: 'See the conditions Degraded and ConfigurationValid.',
    },
    Paused: { status: false, meaning: 'spec.paused is true.', action: 'Set spec.paused to false.' },
  },
  Degraded: degradedReasons,
  ConfigurationValid: {
    Valid: { status: true, meaning: 'The spec is valid.', action: nothing },
    VolumeTooSmall: {
      status: false,
      meaning:
        'A volume is smaller than the spec demands. It can not grow, or has not grown in 10 minutes.',
      action:
        'Use a StorageClass with allowVolumeExpansion, or lower persistence.volumeClaim.size. Without that field, the size follows resources.limits.memory.',
    },
    NoFailureTolerated: {
      status: true,
      meaning:
        'minInSyncReplicas equals replicationFactor. While any node is not ready, its shards refuse writes.',
      action: 'Lower minInSyncReplicas or raise replicationFactor, unless you want this.',
    },
    MemoryUnused: {
      status: true,
      meaning: 'This release can not use the whole memory limit.',
      action: 'Lower resources.limits.memory, or use more nodes in your next cluster.',
    },
    Invalid: {
      status: false,
      meaning: 'The spec contradicts itself, or leaves too little memory for the data.',
      action: 'Change the spec as the message describes.',
    },
    CertificateInvalid: {
      status: false,
      meaning:
        'The Secret with the TLS certificate is missing or invalid, or the certificate has expired. Running nodes keep their last one.',
      action: 'Correct the Secret that the message names, or renew the certificate.',
    },
    PasswordInvalid: {
      status: false,
      meaning:
        'A user has no valid password, because its Secret is missing or invalid. Running nodes keep its last one, so the operator replaces no pod.',
      action: 'Correct the Secret that the message names.',
    },
    NotEnoughRoom: {
      status: false,
      meaning:
        'The wanted nodes can not hold all copies of the data. The operator does not move them.',
      action:
        'Raise nodes or resources.limits.memory, or delete data. The message has the numbers.',
    },
    MoreNodesThanShards: {
      status: true,
      meaning: 'There are more nodes than shards, so some nodes lead no shard.',
      action:
        'Set rebalance.mode to Automatic, so that shards split, or lower nodes. With persistence, shards can not split.',
    },
    Rejected: {
      status: false,
      meaning: 'Kubernetes refuses an object that follows from the spec.',
      action: 'Change the spec. The message comes from the API server.',
    },
    AnnotationInvalid: {
      status: true,
      meaning:
        'The annotation rdb.dev/accept-data-loss or rdb.dev/approve-rebalance has no effect.',
      action: 'Remove it, or correct it as the message describes.',
    },
  },
  CertificateValid: {
    Valid: {
      status: true,
      meaning: 'The certificate of the nodes is valid. The message contains its end.',
      action: nothing,
    },
    ExpiresSoon: {
      status: true,
      meaning: 'The certificate of the nodes has less than a twentieth of its lifetime left.',
      action: 'Find out why nobody has renewed the Secret that the message names.',
    },
    Invalid: {
      status: false,
      meaning: 'The certificate is missing, invalid or expired. Running nodes keep their last one.',
      action: 'See the condition ConfigurationValid.',
    },
  },
  Restored: {
    RestoreComplete: {
      status: true,
      meaning:
        'All keys of the backup were written. If the cluster is a cache, it can have evicted some of them.',
      action: nothing,
    },
    Restoring: {
      status: false,
      meaning: 'The backup is being restored, or will be when all shards have a leader.',
      action: nothing,
    },
    RestoreFailed: {
      status: false,
      meaning: 'The cluster lacks keys of the backup.',
      action:
        'The logs of the Job have the cause. If the cluster has no keys yet, correct the cause and delete the Job. If the cluster has keys that you need, remove `spec.restoreFrom`. Otherwise correct the cause, delete the cluster and its volume claims, and create it again. If memory was full, raise `spec.nodes` first.',
    },
  },
  ExternallyReachable: {
    AddressAssigned: {
      status: true,
      meaning: 'The message contains the address. So does status.externalAddress.',
      action: nothing,
    },
    NodeAddressesPending: {
      status: true,
      meaning:
        'The cluster has an address, but with service.perNode some nodes have none yet. Clients use the common one.',
      action: 'Wait a moment. If the reason stays, check the Services in the message.',
    },
    AddressPending: {
      status: false,
      meaning: 'The Service has no address yet.',
      action: 'Wait. Most load balancers need a minute or two.',
    },
    AddressMissing: {
      status: false,
      meaning: 'The Service has had no address for five minutes.',
      action:
        'Check the Events of the Service. Many Kubernetes clusters have no load balancers: install one, or use NodePort.',
    },
  },
} as const satisfies Record<ConditionType, Record<string, Reason>>;
