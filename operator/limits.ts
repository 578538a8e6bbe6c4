import { failoverGapMs, failoversShownMax } from '@r-db/proto/limits.ts';
import { chainBytesMax } from '@r-db/tls/limits.ts';

const dayMs = 86_400_000;

/**
 * Every bound of the operator, with its unit in the name and its reason. The assertions below check
 * how they relate.
 */
export const limits = {
  /**
   * Maximal length of a cluster's name. With the longest suffix, `-shard-1023`, it is a DNS label
   * of 63 characters.
   */
  clusterNameCharactersMax: 52,
  /**
   * A lookup of a pod first tries `NAME-1023.NAME-nodes.NAMESPACE.svc.NAMESPACE.svc.cluster.local`.
   * Above 253 characters, glibc gives up instead of trying the next search domain.
   */
  nameAndNamespaceCharactersMax: 108,

  /**
   * First wait after a failed reconcile. A shorter wait would add load to an API server that is
   * already in trouble.
   */
  backoffFirstMs: 250,
  /**
   * Longest wait between retries. With a longer one, a cluster would stay blocked long after the
   * cause is gone.
   */
  backoffMaxMs: 60_000,
  /** Random share of a wait, so that many clusters don't retry at the same time. */
  backoffJitter: 0.3,
  /**
   * Divides the wait after a conflict with a stale cache, since the cache catches up within
   * moments.
   */
  soonDivisor: 5,
  /** One change causes a burst of watch events (64 Leases). Wait this long, then reconcile once. */
  coalesceMs: 25,
  /** A Job waits this long for a first node. Network plugins need some seconds to admit a new pod. */
  jobConnectMs: 60_000,
  /**
   * Requested memory of a pod that makes or restores a backup. A restore needs that of the largest shard.
   */
  jobMemory: '256Mi',
  /**
   * Longest time of a backup, in seconds. Without it, a Job that can't start, for example because its Secret
   * is missing, would prevent all later ones without any sign.
   */
  backupSeconds: 24 * 3_600,
  /** Time that the pod of a Job stays on a lost host, if the spec sets no limit. It is the default of Kubernetes. */
  jobOutageSeconds: 300,
  /** Ended Jobs of each RDbBackup, which have its logs. */
  backupJobsKept: 3,
  /** Interval at which the status of a running import gets its progress. */
  importProgressMs: 5_000,
  /** Silence of that pod until the status drops its last answer. Shorter: a busy pod looks dead. */
  importSilenceMs: 20_000,
  /** Size of its answer: some numbers. */
  importProgressBytesMax: 4_096,
  /** A scheduled backup that is not complete by then causes an alert. Longer ones have twice their time. */
  backupLateMs: 3_600_000,
  /**
   * A backup can seem to begin so much before its time, because the clock of the API server differs. It is
   * shorter than a minute, the shortest interval of a schedule.
   */
  backupEarlyMs: 30_000,
  /** A volume that has not grown by then is reported. Disks of clouds need some minutes. */
  volumeGrowthMs: 600_000,
  /** Interval of reconciles without any event. They write nothing if nothing has changed. */
  resyncMs: 60_000,
  /** Without a sign of a fault, Leases are compared with the knowledge of nodes at most this often. */
  leaseCheckMs: 45_000,
  /**
   * A repeated watch error is logged as a warning once in this time, and otherwise at debug level.
   */
  watchErrorAgainMs: 600_000,
  /** Clusters that are reconciled at the same time. More would only wait for the API server. */
  workers: 4,
  /** The highest value of `spec.nodes`. The operator ignores Leases, pods and claims of further nodes. */
  nodesMax: 1_024,
  /** Clusters in the queue. This is far more than one API server can serve. */
  queueKeysMax: 10_000,

  /**
   * Time until a node that leaves is asked again whether it has removed its copies. Normally that
   * takes milliseconds.
   */
  releaseRetryMs: 250,
  /**
   * Leaving pods keep an old template for this time after all others have the new one. Most scale-ins end
   * earlier, and an old password must not stay valid for long.
   */
  leavingPodSparedMs: 300_000,
  /** Only copies wait this long for the room of a leaving or evicted pod that restarts. It may have to pull an image. */
  restartingPodAwaitedMs: 300_000,
  /** A drain gets this time to evict an empty pod whose room is needed. Then the operator recreates the pod. */
  emptyPodSparedMs: 60_000,

  /**
   * Lifetime of the authority of `tls.mode: Managed`. Shorter: clients must load its successor more
   * often.
   */
  authorityMs: 3_650 * dayMs,
  /** Remaining time at which its successor appears. Later: clients have less time to load it. */
  authorityRenewBeforeMs: 1_095 * dayMs,
  /** Lifetime of the certificates of nodes and clients. Longer: a stolen key is useful for longer. */
  certificateMs: 90 * dayMs,
  /** Names and addresses in the certificate of the nodes. Nodes refuse a longer chain, and its other fields need less than 1 KiB. */
  certificateHostsBytesMax: chainBytesMax - 1024,
  /** Remaining time at which they are renewed. Later: a fault of the operator can become an outage. */
  certificateRenewBeforeMs: 30 * dayMs,
  /**
   * The same if the authority was replaced meanwhile. Earlier: clients have less time to load the
   * new one.
   */
  formerRenewBeforeMs: 7 * dayMs,
  /** Remaining part of a lifetime at which a condition warns. Earlier: also if the renewal is normal. */
  expiryReportedPercent: 5,
  /** Replaced authorities that clients continue to trust. More: a larger file for all clients. */
  formerAuthoritiesMax: 2,
  /** Clients with a clock that is slow by less than this accept a new certificate. */
  clockToleranceMs: 3_600_000,

  /** Parallel requests of one reconcile. */
  requestsAtOnce: 8,
  /**
   * Refused writes after which a reconcile omits similar ones. A full quota or an invalid value affects
   * all nodes and shards. With fewer, single faulty objects would delay the others.
   */
  similarRefusalsMax: 8,
  /** Tasks for nodes or shards between two yields to the event loop. The largest Service takes 5 ms. */
  tasksPerYield: 16,
  /**
   * Timeout of a request to the API server. The server's own timeout is 60 s, but longer waits
   * would pile up.
   */
  requestTimeoutMs: 15_000,
  /**
   * Consecutive failed reconciles before a condition reports the error. Most errors are gone after
   * a retry.
   */
  failuresUnreported: 3,

  /** Time from SIGTERM to the end of the process. The kubelet kills it after 30 s. */
  stopMs: 20_000,

  /**
   * Time between a node's own end and the kill by the kubelet. It is below the minimal grace period
   * in the CRD, 10 s.
   */
  shutdownMarginSeconds: 5,

  /** The usual values of leader election: another operator replaces a dead leader after 15 s. */
  electionLeaseMs: 15_000,
  /**
   * A leader that could not renew the Lease for this long stops. This must be shorter than the
   * Lease.
   */
  electionRenewDeadlineMs: 10_000,
  electionRetryMs: 2_000,

  /**
   * A pod that vanished without a final report of the kubelet may still run for this long
   * (docs/guarantees.md).
   */
  vanishedMs: 30_000,

  /**
   * After the end of all members, the operator waits this long for nodes that have not read their
   * volumes, if another one has a copy. The hosts of a cluster don't start at the same time.
   */
  copiesMs: 60_000,
  /**
   * The same if no copy is known. Kubernetes needs six minutes until it detaches the volume of a lost
   * host.
   */
  volumesMs: 600_000,
  /** Interval of questions to nodes that read their volumes. */
  copiesAgainMs: 500,
  /** A backup waits this long for a rollout of passwords or certificates. Longer: a stuck rollout prevents backups. */
  backupAwaitsLoginsMs: 600_000,
  /** The search for restored claims skips this many missing ordinals in a row. Each costs one request per reconcile. */
  missingClaimsMax: 4,
  /** A pod that is not ready for this long has a fault. Before that, it may just be starting. */
  unhealthyAfterMs: 60_000,
  /**
   * That time begins again when a starting node has filled this much more of its memory for data. More: slow
   * copies count as a fault. Less: the writes of clients can hide a node that is stuck with one shard.
   */
  startProgressShare: 0.02,
  /** A ready node is stalled if it lacks copies for this long, plus the time of its data at `slowCopyBytesPerSecond`. */
  stalledAfterMs: 300_000,
  /** Far below the usual speed of copies, so that a busy node doesn't count as stalled. */
  slowCopyBytesPerSecond: 2 * 1024 ** 2,
  /**
   * The fault of a node blocks a change after this time. Kubernetes retries to create and schedule a
   * pod, to mount its volumes and to pull its image, and a first failure is common.
   */
  faultBlocksAfterMs: 60_000,
  /**
   * If a node has no pod for this long, its creation has failed. Normally the controller creates it
   * within milliseconds.
   */
  podMissingMs: 3_000,
  /** Interval of retries to create pods. Each retry writes the StatefulSet and an Event. */
  podRetryMs: 15_000,
  /**
   * Pause before the next removal of a pod's `tolerationSeconds`, if a webhook has restored them. The
   * webhook can also change the pod, and then each write would cause the next one.
   */
  restoredLimitRetryMs: 300_000,
  /**
   * Interval of recreating pods to spread them over hosts. If the scheduler chooses the same host
   * again, another pod is tried.
   */
  podSpreadMs: 1_800_000,
  /**
   * If Kubernetes starts the pods of a crowded host there again, the next try comes after this time. Pods
   * with a volume stay for good.
   */
  podSpreadAgainMs: 86_400_000,
  /**
   * After this time, look for the reason why a pod has not started. Earlier, a normal image pull
   * would look like a fault.
   */
  podStartMs: 15_000,
  /** The logs of a node count against `ephemeral-storage`. By default, the kubelet keeps five files of 10 MiB. */
  ephemeralStorageMebibytesMin: 64,
  /** Characters of the kubelet's reason for an eviction that the operator remembers. */
  evictionMessageCharactersMax: 200,
  /** With this many restarts, a container that runs but is not ready counts as crashing. */
  podRestartsMin: 2,
  /**
   * After the grace period the kubelet kills a pod and reports it at once. If the report is missing
   * for this long, the host is lost.
   */
  podOverdueMs: 30_000,
  /**
   * Older warnings don't describe the present. The StatefulSet controller waits up to 1000 s
   * between retries.
   */
  warningAgeMaxMs: 1_200_000,
  /**
   * The same for a pod that started a moment ago. A real failure repeats its warning more often
   * than this.
   */
  warningFreshMs: 30_000,
  /** Timeout of listing Events. Their text is helpful but not necessary. */
  warningsTimeoutMs: 2_000,
  /** Clouds create a load balancer within a few minutes. After this time, something is wrong. */
  addressPatienceMs: 300_000,
  /** How long the condition Degraded reports shards that lost their data and restarted empty. */
  resetReportedMs: 600_000,
  /**
   * Takeovers of one node's shards count as one failover if less time than this lies between them.
   */
  failoverGapMs: failoverGapMs,
  /** Wait this long for more shards to join a failover before its Event is sent. */
  failoverSettledMs: 2_000,
  /**
   * Kubernetes deletes Events after an hour. An Event of an older failover would be sent a second
   * time.
   */
  eventAgeMaxMs: 1_800_000,
  /** Failovers in the status. */
  lastFailoversMax: failoversShownMax,
  /** Names of nodes, shards or objects in a message. The message only counts the rest. */
  namesInMessageMax: 8,
  /** Messages of an API server can be long, and metav1.Condition allows 32768 characters. */
  messageCharactersMax: 1024,
  /** The API server rejects an Event with a longer note. It counts the bytes of UTF-8. */
  eventNoteBytesMax: 1024,

  /**
   * Size of a cached object, counted as in `ObjectBound`. The Role of a cluster with the most nodes and
   * shards has two thirds of this.
   */
  cachedObjectBytesMax: 256 * 1024,
  /** The annotation that lists the labels and annotations from the spec. An object of that size has no more of them. */
  metadataNamesJsonBound: { containersMax: 3, entriesMax: 16_384 },
  /** Size of other answers. The longest list has 1,024 Leases, and a full Secret has 1.4 MB. */
  answerBytesMax: { list: 6 * 1024 ** 2, object: 1.5 * 1024 ** 2 },
  /** Remembered objects with their hashes, for all clusters together. Most have a few kilobytes. */
  hashedObjectsMax: 2_000,
  /** Their texts together. Each change of a large spec adds some. */
  hashedCharactersMax: 1024 ** 2,
  /** Entries of each map in `ObservationHistory`, for all clusters together. */
  rememberedMax: 20_000,
  /** Names of sent Events, so that a reconcile does not send them again. */
  eventsRememberedMax: 4_096,

  /**
   * After a person has moved a shard, the balance leaves it where it is for this time. Longer: the
   * load of nodes stays uneven. Shorter: the person has no time to see the effect.
   */
  pinnedMs: 3_600_000,

  /** Interval of collecting figures from nodes. */
  figuresEveryMs: 15_000,
  /**
   * The first collection after the start. A change of size waits for it, because the operator must
   * know the sizes of the shards.
   */
  figuresFirstMs: 1_000,
  figuresTimeoutMs: 2_000,
  /** Size of a node's figures: 1,024 shards of less than 128 bytes each. More: 32 answers at once can exhaust the memory. */
  figuresBytesMax: 256 * 1024,
  /** Older figures don't describe the present. Three collections may fail. */
  figuresFreshMs: 45_000,
  /**
   * After refused evictions for this time, the operator deletes the pod. Its caches would show the eviction of another pod
   * much earlier, so the cause is a missing right or a foreign budget.
   */
  refusedEvictionMs: 20_000,
  /** Pause after a refused eviction. Kubernetes usually needs much less to process a changed budget. */
  evictionRetryMs: 2_000,
  /** The operator accepts a lower memory limit only with newer figures. The next reconcile can still reuse them. */
  budgetFiguresMs: 3_000,
  /** Time over which operations are averaged, before they move leaders. */
  operationsAverageMs: 120_000,
  /** Proposed moves in the status, which must stay small. Approve them to see the next ones. */
  proposedMovesMax: 100,
  /** For the estimated time of moves, until a speed was measured. */
  moveBytesPerSecond: 50 * 1024 ** 2,
  /** Size of a node's answer about its replicas: 1,024 shards of less than 3 KiB each, with long names and many stored copies. */
  replicasBytesMax: 3 * 1024 ** 2,
  /** All input of a TLS connection with a node: that answer, its records, and the handshake. */
  nodeInputBytesMax: 3.25 * 1024 ** 2,
  replicasTimeoutMs: 2_000,
  /** Input from a pod before its response begins. Our servers send about 200 bytes. */
  podHeadBytesMax: 16 * 1024,
  /**
   * Part of a node's memory budget above which the node counts as full. A node with long values
   * refuses the next one before it exceeds this. Below it, no write is refused.
   */
  memoryFullPercent: 95,
  /**
   * Part above which a warning is reported, so that there is time to react before writes are
   * refused.
   */
  memoryLowPercent: 85,
  /** A level ends this much below its start, so that the condition does not flicker. */
  memoryHysteresisPercent: 3,
  /** The status shows memory use in these steps, because each change is a write. */
  memoryStepPercent: 5,
  /**
   * Significant digits of keys and bytes in the status. With more, every change of the data would
   * write the status.
   */
  figuresDigits: 2,

  /** Target of the memory use, if the spec has none. It leaves room for growth while data moves. */
  targetMemoryPercent: 60,
  /** Interval at which the operator checks the number of nodes of an autoscaled cluster. */
  autoscaleEveryMs: 30_000,
  /** After a longer gap between two samples, the load in between is unknown. */
  loadGapMaxMs: 300_000,
  /** Memory use must be above the target for this long. A shorter peak does not add nodes. */
  memoryConfirmMs: 120_000,
  /** CPU use is an average over this time, because it varies much more than memory use. */
  cpuWindowMs: 300_000,
  /** The growth of memory use is measured over this time. */
  growthWindowMs: 900_000,
  /** Time for a new node to start, perhaps on a new machine, and to get its data. */
  growthLeadMs: 600_000,
  /**
   * Nodes are removed only if the remaining ones stay below this part of the target. Otherwise a
   * small change of the load would add them again.
   */
  removeBelowPercent: 75,

  /**
   * Shards split if there are fewer for each node. With one for each, a node that restarts gives all
   * of its load to a single other node.
   */
  shardsPerNodeMin: 2,
  /** A shard splits if it has this many times the data or the load of the others, on average. */
  outlierFactor: 4,
  /** Smaller shards move within seconds, so the planner can balance them. */
  largeShardBytes: 256 * 1024 ** 2,
  /** A node serves many times as many operations, so a smaller load needs no split. */
  hotShardOperations: 10_000,
  /** For its data or load, a shard splits until it has this part of its slots at the start. */
  outlierPartsMax: 8,
  /** After a split, the load of both parts must be measured before the next one. */
  splitPauseMs: 600_000,

  /** The memory budget of a node (node/server/memory-budget.ts). least-memory.test.ts compares both. */
  nodeMemory: {
    limitMebibytesMin: 512,
    dataMebibytesMin: 64,
    /** The part of the memory for data that writes can fill. The rest is a reserve for removals. */
    writableShare: 8 / 9,
    /** Leaders refuse writes while a follower has less free. Nodes report their budget without it. */
    keptFreeMebibytes: 8,
    /** The process, `rdb`, and the main thread's part of the arena. */
    processMebibytes: 121.25,
    threadMebibytes: 41.25,
    /** More for each thread and each step of `scriptLimitFactor`. */
    scriptFactorMebibytes: 96,
    volumeMebibytes: 26.25,
    /** Two of the longest gRPC messages. Calls have at least this room, and their copies too. */
    messagesMebibytes: 34.125,
    defaultConnections: 10_000,
    connectionKibibytes: 4,
    /** The following parts have a share of the limit, up to a maximum for each node, connection or thread. */
    calls: { share: 1 / 32, mebibytesMax: 256 },
    tlsConnections: { share: 1 / 8, mebibytesMax: 80 / 1024 },
    ofNode: {
      grpcConnections: { share: 1 / 64, mebibytesMax: (10_000 * 24) / 1024 },
      replication: { share: 7 / 64, mebibytesMax: 448 },
      snapshots: { share: 1 / 128, mebibytesMax: 16 },
      arenaMap: { share: 1 / 200, mebibytesMax: 16_384 / 200 },
    },
    ofThreads: {
      input: { share: 1 / 64, mebibytesMax: 64 },
      output: { share: 1 / 32, mebibytesMax: 64 },
      publications: { share: 1 / 256, mebibytesMax: 32 },
    },
    subscriptions: { share: 1 / 128, mebibytesMax: 32 },
    /** A thread reserves this multiple of `clients.subscriptionMebibytes` instead. */
    heapGrowthMax: 4,
  },
  /** The promise for each step of `scriptLimitFactor`. It has five heartbeats, and a script should delay at most one. */
  scriptFactorPromiseMs: 250,
  /**
   * Default size of a volume in multiples of the memory limit. The log can have nearly four times the data
   * of one large shard (node/persistence/limits.ts). The CRD also allows twice the limit.
   */
  volumePerMemory: 3,
  /** Data that one node can hold in this release: one arena of 16 GiB. */
  arenaBytesMax: 16 * 1024 ** 3,
  threadsMax: 64,
  /** Highest value that nodes accept for RDB_COPY_BANDWIDTH. */
  copyBandwidthBytesMax: 1024 ** 3,
} as const;

function assertRelation(condition: boolean, relation: string): void {
  if (!condition) throw new Error(`limits: ${relation} must hold`);
}

assertRelation(limits.electionRenewDeadlineMs < limits.electionLeaseMs, 'renew deadline < Lease');
assertRelation(
  limits.electionRetryMs * 2 < limits.electionRenewDeadlineMs,
  '2 retries < renew deadline',
);
assertRelation(
  limits.formerRenewBeforeMs < limits.certificateRenewBeforeMs,
  'renewal of certificates with a former authority < renewal of others',
);
assertRelation(
  (limits.certificateMs * limits.expiryReportedPercent) / 100 < limits.formerRenewBeforeMs,
  'warning of the expiry < latest renewal',
);
assertRelation(limits.backoffFirstMs < limits.backoffMaxMs, 'first backoff < longest');
assertRelation(limits.podStartMs < limits.unhealthyAfterMs, 'start < unhealthy');
assertRelation(limits.failoverSettledMs < limits.failoverGapMs, 'settled < gap');
