# The API of r_db. Tests compare the chart, the operator's types and docs/rdbcluster.md with this file.
# Add a field only in the release that implements it.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: rdbclusters.rdb.dev
spec:
  group: rdb.dev
  scope: Namespaced
  names:
    kind: RDbCluster
    listKind: RDbClusterList
    plural: rdbclusters
    singular: rdbcluster
    shortNames: [rdb]
    categories: [all, rdb]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
        scale:
          specReplicasPath: .spec.nodes
          statusReplicasPath: .status.nodes
          labelSelectorPath: .status.selector
      additionalPrinterColumns:
        - name: Nodes
          type: integer
          description: Wanted nodes
          jsonPath: .status.targetNodes
        - name: Ready
          type: integer
          description: Ready nodes
          jsonPath: .status.readyNodes
        - name: Shards
          type: string
          description: Shards with a serving leader, and all shards
          jsonPath: .status.shards.summary
        - name: Status
          type: string
          description: Reason of the condition Ready
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
        - name: Memory
          type: string
          description: Used part of the memory budget on the fullest node
          jsonPath: .status.memoryUsed
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
        - name: Keys
          type: integer
          description: Keys, rounded to two digits
          jsonPath: .status.keys
          priority: 1
        - name: Bytes
          type: integer
          description: Memory for keys, values and index in bytes, rounded to two digits
          jsonPath: .status.bytes
          priority: 1
        - name: Moves
          type: integer
          description: Moves of data between nodes that are not complete
          jsonPath: .status.moves.left
          priority: 1
        - name: Version
          type: string
          description: Version of r_db on the nodes
          jsonPath: .status.version
          priority: 1
      schema:
        openAPIV3Schema:
          description: >-
            A sharded in-memory key-value database. The operator creates its nodes (pods), distributes the
            shards among them, and reports their state in the status.
          type: object
          x-kubernetes-validations:
            - rule: self.metadata.name.size() <= 52
              message: >-
                the name of a cluster has at most 52 characters: names of pods, Services and Leases are
                made from it; choose a shorter one
            - rule: "!self.metadata.name.endsWith('-nodes')"
              message: >-
                the name of a cluster must not end in -nodes: the Service of another cluster's nodes
                may have this name; choose another
            - rule: self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')
              message: >-
                the name of a cluster starts with a letter and has only a-z, 0-9 and -, since
                Services are named after it
          properties:
            apiVersion:
              description: rdb.dev/v1alpha1
              type: string
            kind:
              description: RDbCluster
              type: string
            metadata:
              type: object
            spec:
              description: Wanted state of the cluster.
              type: object
              # The API server evaluates the rules below on this default. So it must contain every field that they read.
              default: {nodes: 3, shards: 12, replicationFactor: 3}
              x-kubernetes-validations:
                - rule: self.nodes >= self.replicationFactor
                  message: >-
                    nodes must be at least replicationFactor: each copy of a shard needs a different node;
                    raise nodes or lower replicationFactor
                - rule: "!has(self.autoscaling) || self.autoscaling.minNodes >= self.replicationFactor"
                  message: >-
                    autoscaling.minNodes must be at least replicationFactor: each copy of a shard needs a
                    different node; raise minNodes or lower replicationFactor
                - rule: "!has(self.minInSyncReplicas) || self.minInSyncReplicas <= self.replicationFactor"
                  message: >-
                    minInSyncReplicas must not be above replicationFactor, or no shard could ever accept
                    writes; lower it, or leave it out
                - rule: >-
                    !has(self.threads) || !has(self.resources.limits) || !('memory' in self.resources.limits)
                    || !isQuantity(string(self.resources.limits['memory']))
                    || quantity(string(self.resources.limits['memory'])).asApproximateFloat()
                    >= double(355 + 52 * self.threads) * 1048576.0
                  message: >-
                    resources.limits.memory is too small for so many threads: each thread needs 52 MiB, and
                    each node another 355 MiB; raise the limit or lower threads
                - rule: >-
                    !has(self.hibernate) || !self.hibernate || (has(self.persistence) && self.persistence.mode == 'Log')
                  message: >-
                    hibernate needs persistence.mode Log: without volumes, all data is lost when the pods stop
                - rule: >-
                    !has(self.persistence) || self.persistence.mode == 'Disabled' || !has(self.persistence.volumeClaim)
                    || !has(self.persistence.volumeClaim.size) || !isQuantity(string(self.persistence.volumeClaim.size))
                    || !has(self.resources.limits) || !('memory' in self.resources.limits)
                    || !isQuantity(string(self.resources.limits['memory']))
                    || quantity(string(self.persistence.volumeClaim.size)).asApproximateFloat()
                    >= 2.0 * quantity(string(self.resources.limits['memory'])).asApproximateFloat()
                  message: >-
                    persistence.volumeClaim.size must be at least twice resources.limits.memory: the volume holds the
                    data and a log of its changes; raise it, or leave it out
              properties:
                nodes:
                  description: >-
                    Number of database pods. `kubectl scale` and autoscalers use this field. You can change it
                    while clients read and write. The operator then moves data between the nodes. With autoscaling,
                    this is only the initial number.
                  type: integer
                  format: int32
                  minimum: 1
                  maximum: 1024
                  default: 3
                shards:
                  description: >-
                    Number of parts into which the keys are divided when the cluster is created. Each part has one
                    leader. Later, the operator splits shards when there are too few for the nodes, or when one of
                    them has far more data or load than the others. With persistence, shards can't split. Then choose two
                    for each node that the cluster will ever have. The status shows the current number.
                  type: integer
                  format: int32
                  minimum: 1
                  maximum: 1024
                  default: 12
                  x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: >-
                        shards is the number at the creation of the cluster, and can't be changed; the operator
                        splits shards when the cluster needs more of them
                replicationFactor:
                  description: >-
                    Copies of every shard, including the leader's. Each copy is on a different node. You can
                    change the number while the cluster serves. Required if there are fewer than 3 nodes.
                  type: integer
                  format: int32
                  minimum: 1
                  maximum: 5
                  default: 3
                minInSyncReplicas:
                  description: >-
                    Number of copies that must be in sync before a shard accepts writes. An acknowledged write
                    is on all copies in sync. Default: half of replicationFactor, rounded up; the status shows
                    the value. If it equals replicationFactor (above 1), writes stop whenever a node is not
                    ready.
                  type: integer
                  format: int32
                  minimum: 1
                  maximum: 5
                image:
                  description: >-
                    Image of the nodes. Default: a new cluster uses the operator's image. Later it keeps the
                    last image with which all nodes were ready (status.image), so that an upgrade of the
                    operator restarts no node.
                  type: string
                  minLength: 1
                  maxLength: 512
                  x-kubernetes-validations:
                    - rule: >-
                        self.matches('^([a-zA-Z0-9.-]+(:[0-9]+)?/)?[a-z0-9]+([._/-]+[a-z0-9]+)*(:[A-Za-z0-9_][A-Za-z0-9_.-]*)?(@[a-z0-9]+:[0-9a-f]+)?$')
                      message: >-
                        an image is a name such as registry.example.com/team/r-db:0.2.0, or one with @sha256:… at its
                        end: lower-case, without blanks, and without https://
                imagePullPolicy:
                  description: When Kubernetes pulls the image. The default depends on the image's tag.
                  type: string
                  enum: [Always, IfNotPresent, Never]
                imagePullSecrets:
                  description: Secrets for pulling the image. They must be in the namespace of the cluster.
                  type: array
                  maxItems: 16
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  items:
                    description: One Secret.
                    type: object
                    required: [name]
                    properties:
                      name:
                        description: Name of the Secret.
                        type: string
                        minLength: 1
                        maxLength: 253
                        x-kubernetes-validations:
                          - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                            message: an object has a name such as my-name, in lower case and without a namespace
                resources:
                  description: >-
                    Resources of each node. The memory budget and the number of threads depend on the limits.
                  type: object
                  default:
                    requests: {cpu: 250m, memory: 1Gi}
                    limits: {memory: 1Gi}
                  x-kubernetes-validations:
                    - rule: has(self.limits) && 'memory' in self.limits
                      message: >-
                        resources.limits.memory must be given, at least 512Mi: the memory budget of a node
                        is computed from it
                    - rule: >-
                        !has(self.limits) || !('memory' in self.limits) || !isQuantity(string(self.limits['memory']))
                        || quantity(string(self.limits['memory'])).compareTo(quantity('512Mi')) >= 0
                      message: >-
                        resources.limits.memory must be at least 512Mi: with less there is no room for data,
                        because the process needs some itself
                    - rule: >-
                        !has(self.limits) || !has(self.requests) || !('memory' in self.limits) || !('memory' in
                        self.requests) || !isQuantity(string(self.limits['memory']))
                        || !isQuantity(string(self.requests['memory']))
                        || quantity(string(self.requests['memory'])).compareTo(quantity(string(self.limits['memory'])))
                        <= 0
                      message: resources.requests.memory must not be above resources.limits.memory; lower the request
                    - rule: >-
                        !has(self.limits) || !has(self.requests) || !('cpu' in self.limits) || !('cpu' in self.requests)
                        || !isQuantity(string(self.limits['cpu'])) || !isQuantity(string(self.requests['cpu']))
                        || quantity(string(self.requests['cpu'])).compareTo(quantity(string(self.limits['cpu']))) <= 0
                      message: resources.requests.cpu must not be above resources.limits.cpu; lower the request
                  properties:
                    requests:
                      description: >-
                        Reserved resources of a node. Default: the limits.
                      type: object
                      maxProperties: 16
                      x-kubernetes-validations:
                        - rule: >-
                            self.all(name, name in ['cpu', 'memory', 'ephemeral-storage'] || name.startsWith('hugepages-')
                            || name.contains('/'))
                          message: >-
                            the name of a resource is cpu, memory, ephemeral-storage or hugepages-SIZE, or it has a
                            domain, as in example.com/device
                      additionalProperties:
                        anyOf: [{type: integer}, {type: string}]
                        x-kubernetes-int-or-string: true
                        maxLength: 32
                        x-kubernetes-validations:
                          - rule: "!string(self).startsWith('-')"
                            message: an amount must not be negative
                          - rule: isQuantity(string(self))
                            message: >-
                              an amount is a number with or without a unit: memory in Mi or Gi (512Mi, not 512MB),
                              cpu in cores or thousandths (2, 500m)
                            messageExpression: >-
                              '"' + string(self) + '" is no amount: write a number with or without a unit, memory in Mi or
                              Gi (512Mi, not 512MB), cpu in cores or thousandths (2, 500m)'
                    limits:
                      description: >-
                        Maximal resources of a node. `memory` is required, at least 512Mi. Write half a core as
                        500m, because Kubernetes refuses fractions such as 0.5 here. `ephemeral-storage` is optional,
                        and at least 64Mi, because the logs count against it.
                      type: object
                      maxProperties: 16
                      x-kubernetes-validations:
                        - rule: >-
                            self.all(name, name in ['cpu', 'memory', 'ephemeral-storage'] || name.startsWith('hugepages-')
                            || name.contains('/'))
                          message: >-
                            the name of a resource is cpu, memory, ephemeral-storage or hugepages-SIZE, or it has a
                            domain, as in example.com/device
                      additionalProperties:
                        anyOf: [{type: integer}, {type: string}]
                        x-kubernetes-int-or-string: true
                        maxLength: 32
                        x-kubernetes-validations:
                          - rule: "!string(self).startsWith('-')"
                            message: an amount must not be negative
                          - rule: isQuantity(string(self))
                            message: >-
                              an amount is a number with or without a unit: memory in Mi or Gi (512Mi, not 512MB),
                              cpu in cores or thousandths (2, 500m)
                            messageExpression: >-
                              '"' + string(self) + '" is no amount: write a number with or without a unit, memory in Mi or
                              Gi (512Mi, not 512MB), cpu in cores or thousandths (2, 500m)'
                threads:
                  description: >-
                    Data threads of each node. Default: resources.limits.cpu rounded up, else
                    resources.requests.cpu rounded up, else 1. It never depends on the cores of the machine.
                    Only one of them serves the clients of the port any.
                  type: integer
                  format: int32
                  minimum: 1
                  maximum: 64
                memory:
                  description: Memory settings of each node.
                  type: object
                  default: {}
                  properties:
                    budgetPercent:
                      description: >-
                        Part of resources.limits.memory for keys, values and index. The memory that the
                        process needs always stays reserved: docs/configuration.md lists it.
                      type: integer
                      format: int32
                      minimum: 10
                      maximum: 90
                      default: 75
                    whenFull:
                      description: >-
                        How a node handles writes when its memory budget is used up. Refuse returns an error.
                        The others evict keys: the least recently used ones (EvictLRU), the least frequently used
                        ones (EvictLFU), or those with the nearest expiry (EvictTTL). EvictTTL keeps keys without
                        an expiry, and refuses writes if there are no others.
                      type: string
                      enum: [Refuse, EvictLRU, EvictLFU, EvictTTL]
                      default: Refuse
                compression:
                  description: Compression of values in memory.
                  type: object
                  default: {}
                  properties:
                    mode:
                      description: >-
                        Automatic: nodes compress values of 64 bytes to 16 KiB, UUIDs and hexadecimal digits, where it
                        saves memory. Clients see no difference.
                        Disabled: values that are already compressed stay so until they are written.
                      type: string
                      enum: [Automatic, Disabled]
                      default: Disabled
                transactions:
                  description: >-
                    How MULTI works for keys in several slots of database 0, at the address of the cluster. OneSlot: EXEC
                    refuses them. PerSlot: each slot gets a transaction of its own, and EXEC returns all replies in order.
                    Then other clients can see some of the changes first, and one part can fail alone.
                  type: string
                  enum: [OneSlot, PerSlot]
                  default: OneSlot
                notifyKeyspaceEvents:
                  description: >-
                    Events of keys that nodes publish as messages, by the letters of notify-keyspace-events in Redis.
                    Example: Ex publishes the name of each expired key. An application can change them with CONFIG SET.
                    That counts until this field changes.
                  type: string
                  pattern: ^[Ag$lshzxetdnKEm]*$
                  maxLength: 16
                persistence:
                  description: >-
                    Stores the data of each node on a volume, so that it survives the end of all pods. Without this field,
                    data is only in memory.
                  type: object
                  required: [mode]
                  properties:
                    mode:
                      description: >-
                        Log: each node writes every change of its copies to a log on its volume, and syncs the log four
                        times a second. Disabled: nodes have no volumes.
                      type: string
                      enum: [Disabled, Log]
                    sync:
                      description: >-
                        When writes are safe from a power failure of all hosts. EverySecond: within a second. Always: a write is
                        confirmed only after all in-sync copies have synced it.
                      type: string
                      enum: [EverySecond, Always]
                      default: EverySecond
                    volumeClaim:
                      description: The PersistentVolumeClaim of each node.
                      type: object
                      default: {}
                      properties:
                        storageClassName:
                          description: >-
                            The StorageClass that provides the volumes. Default: that of the Kubernetes cluster. Volumes that
                            exist already keep their class.
                          type: string
                          maxLength: 253
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                        size:
                          description: >-
                            Size of each volume. Default: three times resources.limits.memory. Minimum: twice.
                            You can raise it if the
                            StorageClass allows that. It never shrinks. Volumes contain uncompressed values, so with compression,
                            multiply the default by the ratio of compression.
                          anyOf: [{type: integer}, {type: string}]
                          x-kubernetes-int-or-string: true
                          maxLength: 32
                          x-kubernetes-validations:
                            - rule: isQuantity(string(self))
                              message: a size is a number with or without a unit, such as 4Gi
                              messageExpression: >-
                                '"' + string(self) + '" is no size: write a number with or without a unit, such as 4Gi'
                    whenDeleted:
                      description: >-
                        What happens to the volumes when the cluster is deleted. Retain keeps the claims until you delete them,
                        and a new cluster with the same name can continue with them. Delete removes them.
                      type: string
                      enum: [Retain, Delete]
                      default: Retain
                restoreFrom:
                  description: >-
                    Writes a backup into this new cluster, which can have any number of nodes. It happens once, as soon as
                    all nodes are ready, and only if the cluster has no keys.
                  type: object
                  x-kubernetes-validations:
                    - rule: has(self.from) != has(self.rdbBackup)
                      message: name either from or rdbBackup, and not both
                    - rule: "!has(self.rdbBackup) || !has(self.encryptionKey)"
                      message: leave out encryptionKey, because the RDbBackup names it
                  properties:
                    rdbBackup:
                      description: >-
                        Name of an RDbBackup in the namespace of the cluster. Its store and its key are used. Without `backup`,
                        its last good one is restored.
                      type: string
                      minLength: 1
                      maxLength: 253
                      x-kubernetes-validations:
                        - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                          message: an object has a name such as my-name, in lower case and without a namespace
                    from:
                      description: Where the backup is. Name either s3 or claimName.
                      type: object
                      x-kubernetes-validations:
                        - rule: has(self.s3) != has(self.claimName)
                          message: name either s3 or claimName, and not both
                      properties:
                        s3:
                          description: A bucket of S3, or of another store with its API.
                          type: object
                          required: [bucket, secretName]
                          properties:
                            bucket:
                              description: Name of the bucket.
                              type: string
                              maxLength: 63
                              x-kubernetes-validations:
                                - rule: self.matches('^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$')
                                  message: >-
                                    a bucket is a name such as my-backups: 3 to 63 of a-z, 0-9, . and -, with a letter
                                    or digit at both ends; leave out s3://, and write a folder into prefix
                            prefix:
                              description: Folder in the bucket. Without it, backups are at the top.
                              type: string
                              maxLength: 512
                              x-kubernetes-validations:
                                - rule: self.matches('^[A-Za-z0-9_.-]+(/[A-Za-z0-9_.-]+)*$')
                                  message: >-
                                    a prefix is a folder such as team/nightly: names of A-Z, a-z, 0-9, _, . and -,
                                    without / at its start or end
                            endpoint:
                              description: URL of the store, such as `https://minio.example:9000`. Without it, the store is AWS.
                              type: string
                              maxLength: 512
                              x-kubernetes-validations:
                                - rule: self.matches('^https?://[^ @]+$')
                                  message: >-
                                    an endpoint is a URL such as https://minio.example:9000: it begins with https://
                                    or http://, and has no blanks and no login
                            region:
                              description: Region of the bucket. Without it, us-east-1.
                              type: string
                              maxLength: 63
                              x-kubernetes-validations:
                                - rule: self.matches('^[a-z0-9-]{1,63}$')
                                  message: >-
                                    a region is a name such as eu-central-1, with only a-z, 0-9 and -
                            secretName:
                              description: >-
                                Secret with the entries AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, in the namespace of the
                                cluster. Only the Job reads it.
                              type: string
                              minLength: 1
                              maxLength: 253
                              x-kubernetes-validations:
                                - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                                  message: an object has a name such as my-name, in lower case and without a namespace
                        claimName:
                          description: PersistentVolumeClaim in the namespace of the cluster.
                          type: string
                          minLength: 1
                          maxLength: 253
                          x-kubernetes-validations:
                            - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                              message: an object has a name such as my-name, in lower case and without a namespace
                    backup:
                      description: >-
                        Name of the backup. Without it, the newest complete one. If the store has backups of several
                        clusters, it is required.
                      type: string
                      maxLength: 100
                      x-kubernetes-validations:
                        - rule: self.matches('^[a-z0-9-]+-[0-9T-]+Z$')
                          message: >-
                            a backup has a name such as demo-2026-12-24T03-00-00Z; leave it out for the newest one
                    encryptionKey:
                      description: The key with which the backup was encrypted.
                      type: object
                      required: [name, key]
                      properties:
                        name:
                          description: Name of the Secret, in the namespace of the cluster.
                          type: string
                          minLength: 1
                          maxLength: 253
                          x-kubernetes-validations:
                            - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                              message: an object has a name such as my-name, in lower case and without a namespace
                        key:
                          description: Entry of the Secret. It has at least 32 characters.
                          type: string
                          pattern: '^[-._a-zA-Z0-9]{1,253}$'
                autoscaling:
                  description: >-
                    The operator chooses the number of nodes. Without this field, `nodes` decides, which
                    `kubectl scale`, a HorizontalPodAutoscaler or KEDA can change.
                  type: object
                  required: [minNodes, maxNodes]
                  x-kubernetes-validations:
                    - rule: self.minNodes <= self.maxNodes
                      message: minNodes must not be above maxNodes; lower minNodes or raise maxNodes
                    - rule: >-
                        !has(self.targetMemoryPercent) || self.minNodes == 1
                        || self.targetMemoryPercent * self.minNodes <= 100 * (self.minNodes - 1)
                      message: >-
                        targetMemoryPercent must be at most 100 * (minNodes - 1) / minNodes, or the other nodes
                        could not hold the data of a node that fails; lower it or raise minNodes
                  properties:
                    minNodes:
                      description: Smallest number of nodes.
                      type: integer
                      format: int32
                      minimum: 1
                      maximum: 1024
                    maxNodes:
                      description: >-
                        Largest number of nodes. If you lower it, as many nodes stay as the data needs.
                      type: integer
                      format: int32
                      minimum: 1
                      maximum: 1024
                    targetMemoryPercent:
                      description: >-
                        Nodes are added when the fullest one uses more than this part of its memory budget.
                        Default: 60, or 50 if minNodes is 2.
                      type: integer
                      format: int32
                      minimum: 10
                      maximum: 85
                    targetCPUPercent:
                      description: >-
                        Nodes are added when the busiest one uses more than this part of its CPU limit, or of
                        its CPU request if it has no limit, for 5 minutes. Without this field, only memory
                        counts.
                      type: integer
                      format: int32
                      minimum: 10
                      maximum: 1000
                    scaleInDelaySeconds:
                      description: >-
                        The load must be low for this time before nodes are removed. Low means that the
                        remaining nodes stay below 75 % of the targets.
                      type: integer
                      format: int32
                      minimum: 60
                      maximum: 21600
                      default: 3600
                rebalance:
                  description: How the operator moves data between nodes.
                  type: object
                  default: {}
                  properties:
                    mode:
                      description: >-
                        Whether the operator moves shards so that each node has its share of data and load.
                        Propose: status.rebalance shows the moves, and they wait for your approval. Disabled: no
                        such moves. Necessary moves always happen, such as those away from a node that leaves.
                      type: string
                      enum: [Automatic, Propose, Disabled]
                      default: Automatic
                    maxConcurrentMoves:
                      description: >-
                        Number of copies that nodes receive at the same time. With fewer, moves take longer and
                        disturb clients less.
                      type: integer
                      format: int32
                      minimum: 1
                      maximum: 64
                      default: 4
                    maxBandwidth:
                      description: >-
                        Bytes per second that each node sends at most for copies on other nodes, such as 64Mi. It
                        also applies to nodes that catch up after a restart. Without it, copies use the time that
                        clients leave.
                      anyOf: [{type: integer}, {type: string}]
                      x-kubernetes-int-or-string: true
                      maxLength: 32
                      x-kubernetes-validations:
                        - rule: isQuantity(string(self)) && quantity(string(self)).compareTo(quantity('1Mi')) >= 0
                          message: >-
                            maxBandwidth must be an amount of bytes per second of at least 1Mi, such as 64Mi
                failover:
                  description: How the cluster handles failures.
                  type: object
                  default: {}
                  properties:
                    promiseMilliseconds:
                      description: >-
                        How long a follower promises its leader not to campaign. A failover takes about this
                        time. With a low value, a short pause of a node causes a failover. Has no effect with
                        one copy.
                      type: integer
                      format: int32
                      minimum: 200
                      maximum: 60000
                      default: 1000
                      x-kubernetes-validations:
                        - rule: self >= 200
                          message: >-
                            promiseMilliseconds must be at least 200: with less, a short pause of a process
                            would cause a failover; raise it
                        - rule: self <= 60000
                          message: >-
                            promiseMilliseconds must be at most 60000: after a failure, shards would have no
                            leader for longer than a minute; lower it
                    replaceNodeAfterSeconds:
                      description: >-
                        After this time without a node, other nodes get copies of its shards, if they have room.
                        With a low value, much data moves during a short outage. Has no effect with one copy.
                      type: integer
                      format: int32
                      minimum: 60
                      maximum: 86400
                      default: 600
                    totalLoss:
                      description: >-
                        What happens to a shard that has lost every copy. Reset restarts it with empty data.
                        Hold keeps it unavailable until a person accepts the loss with the annotation
                        rdb.dev/accept-data-loss. Default: Reset if replicationFactor is 1 and
                        nodes have no volumes, else Hold; the status shows the value.
                      type: string
                      enum: [Hold, Reset]
                service:
                  description: How clients reach the cluster.
                  type: object
                  default: {}
                  x-kubernetes-validations:
                    - rule: "!has(self.ipFamilies) || self.ipFamilies.size() < 2 || self.ipFamilyPolicy != 'SingleStack'"
                      message: >-
                        service.ipFamilyPolicy SingleStack takes one of service.ipFamilies; remove one, or
                        choose PreferDualStack
                    # Kubernetes also checks the default of this object, where all fields are missing.
                    - rule: >-
                        (has(self.type) && self.type == 'LoadBalancer') ||
                        (!has(self.loadBalancerClass) && !has(self.loadBalancerSourceRanges))
                      message: >-
                        service.loadBalancerClass and service.loadBalancerSourceRanges need service.type
                        LoadBalancer; set it, or remove them
                    - rule: >-
                        (has(self.type) && self.type != 'ClusterIP') ||
                        (!has(self.externalHost) && !(has(self.perNode) && self.perNode))
                      message: >-
                        service.externalHost and service.perNode need service.type NodePort or LoadBalancer; set it,
                        or remove them
                  properties:
                    type:
                      description: >-
                        ClusterIP: only pods can connect, to the Service `<cluster>`. NodePort and LoadBalancer: there is
                        also a Service `<cluster>-external` of this type, for clients outside of Kubernetes.
                      type: string
                      enum: [ClusterIP, NodePort, LoadBalancer]
                      default: ClusterIP
                    externalHost:
                      description: >-
                        DNS name or address that clients outside of Kubernetes use. CLUSTER commands return it. Default:
                        the address of the load balancer, or of a Kubernetes node.
                      type: string
                      minLength: 1
                      maxLength: 253
                      x-kubernetes-validations:
                        - rule: isIP(self) || self.matches('^[A-Za-z0-9]([A-Za-z0-9.-]*[A-Za-z0-9])?$')
                          message: service.externalHost must be a DNS name or an IP address, without a port
                    perNode:
                      description: >-
                        Whether each node has an external address, too: the Services `<cluster>-<n>-external`. Then
                        cluster clients outside of Kubernetes connect directly to the leader of a key. These names
                        must fit into 63 characters.
                      type: boolean
                      default: false
                    loadBalancerClass:
                      description: Implementation of the load balancer. The default depends on the Kubernetes cluster.
                      type: string
                      minLength: 1
                      maxLength: 253
                    loadBalancerSourceRanges:
                      description: Addresses from which clients can connect to the load balancer. Default, all.
                      type: array
                      minItems: 1
                      maxItems: 64
                      x-kubernetes-list-type: set
                      items:
                        description: A range of addresses.
                        type: string
                        maxLength: 64
                        x-kubernetes-validations:
                          - rule: isCIDR(self)
                            message: each of service.loadBalancerSourceRanges must be a CIDR, such as 203.0.113.0/24
                    externalTrafficPolicy:
                      description: >-
                        Cluster: clients outside of Kubernetes can use every Kubernetes node. Local: only those with a
                        pod of the cluster, and nodes see the addresses of clients.
                      type: string
                      enum: [Cluster, Local]
                      default: Cluster
                    labels:
                      description: >-
                        Labels of the external Services, for example to choose a pool of addresses. With ClusterIP: of
                        `<cluster>`. The prefixes app.kubernetes.io/ and rdb.dev/ are reserved.
                      type: object
                      maxProperties: 64
                      additionalProperties:
                        type: string
                        maxLength: 63
                        pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                      x-kubernetes-validations:
                        - rule: >-
                            self.all(key, !key.startsWith('app.kubernetes.io/') && !key.startsWith('rdb.dev/'))
                          message: >-
                            labels app.kubernetes.io/* and rdb.dev/* are the operator's own; use another prefix
                        - rule: >-
                            self.all(key, key.size() <= 317 && key.matches('^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$'))
                          message: >-
                            the name of a label is made of A-Z, a-z, 0-9, -, _ and ., with a DNS name and / before it at most
                    annotations:
                      description: >-
                        Annotations of the external Services, for example for load balancers. With ClusterIP: of
                        `<cluster>`.
                      type: object
                      maxProperties: 64
                      additionalProperties:
                        type: string
                        maxLength: 16384
                      x-kubernetes-validations:
                        - rule: self.all(key, !key.startsWith('rdb.dev/'))
                          message: annotations rdb.dev/* are the operator's own; use another prefix
                    ipFamilyPolicy:
                      description: Whether the Service uses IPv4, IPv6 or both.
                      type: string
                      enum: [SingleStack, PreferDualStack, RequireDualStack]
                      default: PreferDualStack
                    ipFamilies:
                      description: >-
                        IPv4, IPv6 or both, the preferred one first. The default depends on the Kubernetes
                        cluster.
                      type: array
                      maxItems: 2
                      x-kubernetes-list-type: set
                      items:
                        type: string
                        enum: [IPv4, IPv6]
                scheduling:
                  description: Rules for placing pods on Kubernetes nodes.
                  type: object
                  properties:
                    affinity:
                      description: Affinity of the pods to Kubernetes nodes and to other pods.
                      type: object
                      properties:
                        nodeAffinity:
                          description: Node affinity is a group of node affinity scheduling rules.
                          type: object
                          properties:
                            preferredDuringSchedulingIgnoredDuringExecution:
                              description: The scheduler will prefer to schedule pods to nodes that
                                satisfy the affinity expressions specified by this field, but it
                                may choose a node that violates one or more of the expressions.
                              type: array
                              items:
                                description: An empty preferred scheduling term matches all objects with
                                  implicit weight 0 (i.e. it's a no-op).
                                type: object
                                required:
                                  - preference
                                  - weight
                                properties:
                                  preference:
                                    description: A null or empty node selector term matches no objects. The
                                      requirements of them are ANDed.
                                    type: object
                                    properties:
                                      matchExpressions:
                                        description: A list of node selector requirements by node's labels.
                                        type: array
                                        items:
                                          description: A node selector requirement is a selector that contains
                                            values, a key, and an operator that relates the key
                                            and values.
                                          type: object
                                          required:
                                            - key
                                            - operator
                                          properties:
                                            key:
                                              description: The label key that the selector applies to.
                                              type: string
                                            operator:
                                              description: Represents a key's relationship to a set of values. Valid
                                                operators are In, NotIn, Exists, DoesNotExist.
                                                Gt, and Lt.
                                              type: string
                                            values:
                                              description: An array of string values. If the operator is In or NotIn,
                                                the values array must be non-empty.
                                              type: array
                                              items:
                                                type: string
                                              x-kubernetes-list-type: atomic
                                        x-kubernetes-list-type: atomic
                                      matchFields:
                                        description: A list of node selector requirements by node's fields.
                                        type: array
                                        items:
                                          description: A node selector requirement is a selector that contains
                                            values, a key, and an operator that relates the key
                                            and values.
                                          type: object
                                          required:
                                            - key
                                            - operator
                                          properties:
                                            key:
                                              description: The label key that the selector applies to.
                                              type: string
                                            operator:
                                              description: Represents a key's relationship to a set of values. Valid
                                                operators are In, NotIn, Exists, DoesNotExist.
                                                Gt, and Lt.
                                              type: string
                                            values:
                                              description: An array of string values. If the operator is In or NotIn,
                                                the values array must be non-empty.
                                              type: array
                                              items:
                                                type: string
                                              x-kubernetes-list-type: atomic
                                        x-kubernetes-list-type: atomic
                                  weight:
                                    description: Weight associated with matching the corresponding
                                      nodeSelectorTerm, in the range 1-100.
                                    type: integer
                                    format: int32
                              x-kubernetes-list-type: atomic
                            requiredDuringSchedulingIgnoredDuringExecution:
                              description: A node selector represents the union of the results of one or
                                more label queries over a set of nodes; that is, it represents
                                the OR of the selectors represented by the node selector terms.
                              type: object
                              required:
                                - nodeSelectorTerms
                              properties:
                                nodeSelectorTerms:
                                  description: Required. A list of node selector terms. The terms are ORed.
                                  type: array
                                  items:
                                    description: A null or empty node selector term matches no objects. The
                                      requirements of them are ANDed.
                                    type: object
                                    properties:
                                      matchExpressions:
                                        description: A list of node selector requirements by node's labels.
                                        type: array
                                        items:
                                          description: A node selector requirement is a selector that contains
                                            values, a key, and an operator that relates the key
                                            and values.
                                          type: object
                                          required:
                                            - key
                                            - operator
                                          properties:
                                            key:
                                              description: The label key that the selector applies to.
                                              type: string
                                            operator:
                                              description: Represents a key's relationship to a set of values. Valid
                                                operators are In, NotIn, Exists, DoesNotExist.
                                                Gt, and Lt.
                                              type: string
                                            values:
                                              description: An array of string values. If the operator is In or NotIn,
                                                the values array must be non-empty.
                                              type: array
                                              items:
                                                type: string
                                              x-kubernetes-list-type: atomic
                                        x-kubernetes-list-type: atomic
                                      matchFields:
                                        description: A list of node selector requirements by node's fields.
                                        type: array
                                        items:
                                          description: A node selector requirement is a selector that contains
                                            values, a key, and an operator that relates the key
                                            and values.
                                          type: object
                                          required:
                                            - key
                                            - operator
                                          properties:
                                            key:
                                              description: The label key that the selector applies to.
                                              type: string
                                            operator:
                                              description: Represents a key's relationship to a set of values. Valid
                                                operators are In, NotIn, Exists, DoesNotExist.
                                                Gt, and Lt.
                                              type: string
                                            values:
                                              description: An array of string values. If the operator is In or NotIn,
                                                the values array must be non-empty.
                                              type: array
                                              items:
                                                type: string
                                              x-kubernetes-list-type: atomic
                                        x-kubernetes-list-type: atomic
                                  x-kubernetes-list-type: atomic
                        podAffinity:
                          description: Pod affinity is a group of inter pod affinity scheduling rules.
                          type: object
                          properties:
                            preferredDuringSchedulingIgnoredDuringExecution:
                              description: The scheduler will prefer to schedule pods to nodes that
                                satisfy the affinity expressions specified by this field, but it
                                may choose a node that violates one or more of the expressions.
                              type: array
                              items:
                                description: The weights of all of the matched WeightedPodAffinityTerm
                                  fields are added per-node to find the most preferred node(s)
                                type: object
                                required:
                                  - podAffinityTerm
                                  - weight
                                properties:
                                  podAffinityTerm:
                                    description: Defines a set of pods (namely those matching the
                                      labelSelector relative to the given namespace(s)) that
                                      this pod should be co-located (affinity) or not co-located
                                      (anti-affinity) with, where co-located is defined as
                                      running on a node whose value of the label with key
                                      <topologyKey> matches that of...
                                    type: object
                                    required:
                                      - topologyKey
                                    properties:
                                      labelSelector:
                                        description: A label selector is a label query over a set of resources.
                                          The result of matchLabels and matchExpressions are
                                          ANDed.
                                        type: object
                                        properties:
                                          matchExpressions:
                                            description: matchExpressions is a list of label selector requirements.
                                              The requirements are ANDed.
                                            type: array
                                            items:
                                              description: A label selector requirement is a selector that contains
                                                values, a key, and an operator that relates the
                                                key and values.
                                              type: object
                                              required:
                                                - key
                                                - operator
                                              properties:
                                                key:
                                                  description: key is the label key that the selector applies to.
                                                  type: string
                                                operator:
                                                  description: operator represents a key's relationship to a set of values.
                                                    Valid operators are In, NotIn, Exists and
                                                    DoesNotExist.
                                                  type: string
                                                values:
                                                  description: values is an array of string values. If the operator is In or
                                                    NotIn, the values array must be non-empty.
                                                  type: array
                                                  items:
                                                    type: string
                                                  x-kubernetes-list-type: atomic
                                            x-kubernetes-list-type: atomic
                                          matchLabels:
                                            description: matchLabels is a map of {key,value} pairs.
                                            type: object
                                            additionalProperties:
                                              type: string
                                      matchLabelKeys:
                                        description: MatchLabelKeys is a set of pod label keys to select which
                                          pods will be taken into consideration.
                                        type: array
                                        items:
                                          type: string
                                        x-kubernetes-list-type: atomic
                                      mismatchLabelKeys:
                                        description: MismatchLabelKeys is a set of pod label keys to select which
                                          pods will be taken into consideration.
                                        type: array
                                        items:
                                          type: string
                                        x-kubernetes-list-type: atomic
                                      namespaceSelector:
                                        description: A label selector is a label query over a set of resources.
                                          The result of matchLabels and matchExpressions are
                                          ANDed.
                                        type: object
                                        properties:
                                          matchExpressions:
                                            description: matchExpressions is a list of label selector requirements.
                                              The requirements are ANDed.
                                            type: array
                                            items:
                                              description: A label selector requirement is a selector that contains
                                                values, a key, and an operator that relates the
                                                key and values.
                                              type: object
                                              required:
                                                - key
                                                - operator
                                              properties:
                                                key:
                                                  description: key is the label key that the selector applies to.
                                                  type: string
                                                operator:
                                                  description: operator represents a key's relationship to a set of values.
                                                    Valid operators are In, NotIn, Exists and
                                                    DoesNotExist.
                                                  type: string
                                                values:
                                                  description: values is an array of string values. If the operator is In or
                                                    NotIn, the values array must be non-empty.
                                                  type: array
                                                  items:
                                                    type: string
                                                  x-kubernetes-list-type: atomic
                                            x-kubernetes-list-type: atomic
                                          matchLabels:
                                            description: matchLabels is a map of {key,value} pairs.
                                            type: object
                                            additionalProperties:
                                              type: string
                                      namespaces:
                                        description: namespaces specifies a static list of namespace names that
                                          the term applies to.
                                        type: array
                                        items:
                                          type: string
                                        x-kubernetes-list-type: atomic
                                      topologyKey:
                                        description: This pod should be co-located (affinity) or not co-located
                                          (anti-affinity) with the pods matching the
                                          labelSelector in the specified namespaces, where
                                          co-located is defined as running on a node whose value
                                          of the label with key topologyKey matches that of any
                                          node on which any of the selected pod...
                                        type: string
                                  weight:
                                    description: weight associated with matching the corresponding
                                      podAffinityTerm, in the range 1-100.
                                    type: integer
                                    format: int32
                              x-kubernetes-list-type: atomic
                            requiredDuringSchedulingIgnoredDuringExecution:
                              description: If the affinity requirements specified by this field are not
                                met at scheduling time, the pod will not be scheduled onto the
                                node.
                              type: array
                              items:
                                description: Defines a set of pods (namely those matching the
                                  labelSelector relative to the given namespace(s)) that this
                                  pod should be co-located (affinity) or not co-located
                                  (anti-affinity) with, where co-located is defined as running
                                  on a node whose value of the label with key <topologyKey>
                                  matches that of...
                                type: object
                                required:
                                  - topologyKey
                                properties:
                                  labelSelector:
                                    description: A label selector is a label query over a set of resources.
                                      The result of matchLabels and matchExpressions are ANDed.
                                    type: object
                                    properties:
                                      matchExpressions:
                                        description: matchExpressions is a list of label selector requirements.
                                          The requirements are ANDed.
                                        type: array
                                        items:
                                          description: A label selector requirement is a selector that contains
                                            values, a key, and an operator that relates the key
                                            and values.
                                          type: object
                                          required:
                                            - key
                                            - operator
                                          properties:
                                            key:
                                              description: key is the label key that the selector applies to.
                                              type: string
                                            operator:
                                              description: operator represents a key's relationship to a set of values.
                                                Valid operators are In, NotIn, Exists and
                                                DoesNotExist.
                                              type: string
                                            values:
                                              description: values is an array of string values. If the operator is In or
                                                NotIn, the values array must be non-empty.
                                              type: array
                                              items:
                                                type: string
                                              x-kubernetes-list-type: atomic
                                        x-kubernetes-list-type: atomic
                                      matchLabels:
                                        description: matchLabels is a map of {key,value} pairs.
                                        type: object
                                        additionalProperties:
                                          type: string
                                  matchLabelKeys:
                                    description: MatchLabelKeys is a set of pod label keys to select which
                                      pods will be taken into consideration.
                                    type: array
                                    items:
                                      type: string
                                    x-kubernetes-list-type: atomic
                                  mismatchLabelKeys:
                                    description: MismatchLabelKeys is a set of pod label keys to select which
                                      pods will be taken into consideration.
                                    type: array
                                    items:
                                      type: string
                                    x-kubernetes-list-type: atomic
                                  namespaceSelector:
                                    description: A label selector is a label query over a set of resources.
                                      The result of matchLabels and matchExpressions are ANDed.
                                    type: object
                                    properties:
                                      matchExpressions:
                                        description: matchExpressions is a list of label selector requirements.
                                          The requirements are ANDed.
                                        type: array
                                        items:
                                          description: A label selector requirement is a selector that contains
                                            values, a key, and an operator that relates the key
                                            and values.
                                          type: object
                                          required:
                                            - key
                                            - operator
                                          properties:
                                            key:
                                              description: key is the label key that the selector applies to.
                                              type: string
                                            operator:
                                              description: operator represents a key's relationship to a set of values.
                                                Valid operators are In, NotIn, Exists and
                                                DoesNotExist.
                                              type: string
                                            values:
                                              description: values is an array of string values. If the operator is In or
                                                NotIn, the values array must be non-empty.
                                              type: array
                                              items:
                                                type: string
                                              x-kubernetes-list-type: atomic
                                        x-kubernetes-list-type: atomic
                                      matchLabels:
                                        description: matchLabels is a map of {key,value} pairs.
                                        type: object
                                        additionalProperties:
                                          type: string
                                  namespaces:
                                    description: namespaces specifies a static list of namespace names that
                                      the term applies to.
                                    type: array
                                    items:
                                      type: string
                                    x-kubernetes-list-type: atomic
                                  topologyKey:
                                    description: This pod should be co-located (affinity) or not co-located
                                      (anti-affinity) with the pods matching the labelSelector
                                      in the specified namespaces, where co-located is defined
                                      as running on a node whose value of the label with key
                                      topologyKey matches that of any node on which any of the
                                      selected pod...
                                    type: string
                              x-kubernetes-list-type: atomic
                        podAntiAffinity:
                          description: Pod anti affinity is a group of inter pod anti affinity
                            scheduling rules.
                          type: object
                          properties:
                            preferredDuringSchedulingIgnoredDuringExecution:
                              description: The scheduler will prefer to schedule pods to nodes that
                                satisfy the anti-affinity expressions specified by this field,
                                but it may choose a node that violates one or more of the
                                expressions.
                              type: array
                              items:
                                description: The weights of all of the matched WeightedPodAffinityTerm
                                  fields are added per-node to find the most preferred node(s)
                                type: object
                                required:
                                  - podAffinityTerm
                                  - weight
                                properties:
                                  podAffinityTerm:
                                    description: Defines a set of pods (namely those matching the
                                      labelSelector relative to the given namespace(s)) that
                                      this pod should be co-located (affinity) or not co-located
                                      (anti-affinity) with, where co-located is defined as
                                      running on a node whose value of the label with key
                                      <topologyKey> matches that of...
                                    type: object
                                    required:
                                      - topologyKey
                                    properties:
                                      labelSelector:
                                        description: A label selector is a label query over a set of resources.
                                          The result of matchLabels and matchExpressions are
                                          ANDed.
                                        type: object
                                        properties:
                                          matchExpressions:
                                            description: matchExpressions is a list of label selector requirements.
                                              The requirements are ANDed.
                                            type: array
                                            items:
                                              description: A label selector requirement is a selector that contains
                                                values, a key, and an operator that relates the
                                                key and values.
                                              type: object
                                              required:
                                                - key
                                                - operator
                                              properties:
                                                key:
                                                  description: key is the label key that the selector applies to.
                                                  type: string
                                                operator:
                                                  description: operator represents a key's relationship to a set of values.
                                                    Valid operators are In, NotIn, Exists and
                                                    DoesNotExist.
                                                  type: string
                                                values:
                                                  description: values is an array of string values. If the operator is In or
                                                    NotIn, the values array must be non-empty.
                                                  type: array
                                                  items:
                                                    type: string
                                                  x-kubernetes-list-type: atomic
                                            x-kubernetes-list-type: atomic
                                          matchLabels:
                                            description: matchLabels is a map of {key,value} pairs.
                                            type: object
                                            additionalProperties:
                                              type: string
                                      matchLabelKeys:
                                        description: MatchLabelKeys is a set of pod label keys to select which
                                          pods will be taken into consideration.
                                        type: array
                                        items:
                                          type: string
                                        x-kubernetes-list-type: atomic
                                      mismatchLabelKeys:
                                        description: MismatchLabelKeys is a set of pod label keys to select which
                                          pods will be taken into consideration.
                                        type: array
                                        items:
                                          type: string
                                        x-kubernetes-list-type: atomic
                                      namespaceSelector:
                                        description: A label selector is a label query over a set of resources.
                                          The result of matchLabels and matchExpressions are
                                          ANDed.
                                        type: object
                                        properties:
                                          matchExpressions:
                                            description: matchExpressions is a list of label selector requirements.
                                              The requirements are ANDed.
                                            type: array
                                            items:
                                              description: A label selector requirement is a selector that contains
                                                values, a key, and an operator that relates the
                                                key and values.
                                              type: object
                                              required:
                                                - key
                                                - operator
                                              properties:
                                                key:
                                                  description: key is the label key that the selector applies to.
                                                  type: string
                                                operator:
                                                  description: operator represents a key's relationship to a set of values.
                                                    Valid operators are In, NotIn, Exists and
                                                    DoesNotExist.
                                                  type: string
                                                values:
                                                  description: values is an array of string values. If the operator is In or
                                                    NotIn, the values array must be non-empty.
                                                  type: array
                                                  items:
                                                    type: string
                                                  x-kubernetes-list-type: atomic
                                            x-kubernetes-list-type: atomic
                                          matchLabels:
                                            description: matchLabels is a map of {key,value} pairs.
                                            type: object
                                            additionalProperties:
                                              type: string
                                      namespaces:
                                        description: namespaces specifies a static list of namespace names that
                                          the term applies to.
                                        type: array
                                        items:
                                          type: string
                                        x-kubernetes-list-type: atomic
                                      topologyKey:
                                        description: This pod should be co-located (affinity) or not co-located
                                          (anti-affinity) with the pods matching the
                                          labelSelector in the specified namespaces, where
                                          co-located is defined as running on a node whose value
                                          of the label with key topologyKey matches that of any
                                          node on which any of the selected pod...
                                        type: string
                                  weight:
                                    description: weight associated with matching the corresponding
                                      podAffinityTerm, in the range 1-100.
                                    type: integer
                                    format: int32
                              x-kubernetes-list-type: atomic
                            requiredDuringSchedulingIgnoredDuringExecution:
                              description: If the anti-affinity requirements specified by this field are
                                not met at scheduling time, the pod will not be scheduled onto
                                the node.
                              type: array
                              items:
                                description: Defines a set of pods (namely those matching the
                                  labelSelector relative to the given namespace(s)) that this
                                  pod should be co-located (affinity) or not co-located
                                  (anti-affinity) with, where co-located is defined as running
                                  on a node whose value of the label with key <topologyKey>
                                  matches that of...
                                type: object
                                required:
                                  - topologyKey
                                properties:
                                  labelSelector:
                                    description: A label selector is a label query over a set of resources.
                                      The result of matchLabels and matchExpressions are ANDed.
                                    type: object
                                    properties:
                                      matchExpressions:
                                        description: matchExpressions is a list of label selector requirements.
                                          The requirements are ANDed.
                                        type: array
                                        items:
                                          description: A label selector requirement is a selector that contains
                                            values, a key, and an operator that relates the key
                                            and values.
                                          type: object
                                          required:
                                            - key
                                            - operator
                                          properties:
                                            key:
                                              description: key is the label key that the selector applies to.
                                              type: string
                                            operator:
                                              description: operator represents a key's relationship to a set of values.
                                                Valid operators are In, NotIn, Exists and
                                                DoesNotExist.
                                              type: string
                                            values:
                                              description: values is an array of string values. If the operator is In or
                                                NotIn, the values array must be non-empty.
                                              type: array
                                              items:
                                                type: string
                                              x-kubernetes-list-type: atomic
                                        x-kubernetes-list-type: atomic
                                      matchLabels:
                                        description: matchLabels is a map of {key,value} pairs.
                                        type: object
                                        additionalProperties:
                                          type: string
                                  matchLabelKeys:
                                    description: MatchLabelKeys is a set of pod label keys to select which
                                      pods will be taken into consideration.
                                    type: array
                                    items:
                                      type: string
                                    x-kubernetes-list-type: atomic
                                  mismatchLabelKeys:
                                    description: MismatchLabelKeys is a set of pod label keys to select which
                                      pods will be taken into consideration.
                                    type: array
                                    items:
                                      type: string
                                    x-kubernetes-list-type: atomic
                                  namespaceSelector:
                                    description: A label selector is a label query over a set of resources.
                                      The result of matchLabels and matchExpressions are ANDed.
                                    type: object
                                    properties:
                                      matchExpressions:
                                        description: matchExpressions is a list of label selector requirements.
                                          The requirements are ANDed.
                                        type: array
                                        items:
                                          description: A label selector requirement is a selector that contains
                                            values, a key, and an operator that relates the key
                                            and values.
                                          type: object
                                          required:
                                            - key
                                            - operator
                                          properties:
                                            key:
                                              description: key is the label key that the selector applies to.
                                              type: string
                                            operator:
                                              description: operator represents a key's relationship to a set of values.
                                                Valid operators are In, NotIn, Exists and
                                                DoesNotExist.
                                              type: string
                                            values:
                                              description: values is an array of string values. If the operator is In or
                                                NotIn, the values array must be non-empty.
                                              type: array
                                              items:
                                                type: string
                                              x-kubernetes-list-type: atomic
                                        x-kubernetes-list-type: atomic
                                      matchLabels:
                                        description: matchLabels is a map of {key,value} pairs.
                                        type: object
                                        additionalProperties:
                                          type: string
                                  namespaces:
                                    description: namespaces specifies a static list of namespace names that
                                      the term applies to.
                                    type: array
                                    items:
                                      type: string
                                    x-kubernetes-list-type: atomic
                                  topologyKey:
                                    description: This pod should be co-located (affinity) or not co-located
                                      (anti-affinity) with the pods matching the labelSelector
                                      in the specified namespaces, where co-located is defined
                                      as running on a node whose value of the label with key
                                      topologyKey matches that of any node on which any of the
                                      selected pod...
                                    type: string
                              x-kubernetes-list-type: atomic
                    nodeSelector:
                      description: Labels that a Kubernetes node must have.
                      type: object
                      maxProperties: 64
                      additionalProperties:
                        type: string
                        maxLength: 63
                    tolerations:
                      description: Taints of Kubernetes nodes that the pods tolerate. Unless you list
                        node.kubernetes.io/unreachable and node.kubernetes.io/not-ready, database pods
                        tolerate these without a time limit. An entry without a key can cover both, and
                        then keeps its limit.
                      type: array
                      maxItems: 64
                      x-kubernetes-list-type: atomic
                      items:
                        description: The pod this Toleration is attached to tolerates any taint
                          that matches the triple <key,value,effect> using the matching operator
                          <operator>.
                        type: object
                        properties:
                          effect:
                            description: Effect indicates the taint effect to match. Empty means match
                              all taint effects. When specified, allowed values are NoSchedule,
                              PreferNoSchedule and NoExecute.
                            type: string
                          key:
                            description: Key is the taint key that the toleration applies to. Empty
                              means match all taint keys.
                            type: string
                          operator:
                            description: Operator represents a key's relationship to the value. Valid
                              operators are Exists, Equal, Lt, and Gt. Defaults to Equal.
                            type: string
                          tolerationSeconds:
                            description: TolerationSeconds represents the period of time the
                              toleration (which must be of effect NoExecute, otherwise this
                              field is ignored) tolerates the taint.
                            type: integer
                            format: int64
                          value:
                            description: Value is the taint value the toleration matches to. If the
                              operator is Exists, the value should be empty, otherwise just a
                              regular string.
                            type: string
                    topologySpreadConstraints:
                      description: >-
                        How Kubernetes spreads the pods. Default: over hosts, then over zones, as far as
                        possible. A constraint without labelSelector applies to the pods of this cluster.
                      type: array
                      maxItems: 16
                      x-kubernetes-list-type: atomic
                      items:
                        description: TopologySpreadConstraint specifies how to spread matching
                          pods among the given topology.
                        type: object
                        required:
                          - maxSkew
                          - topologyKey
                          - whenUnsatisfiable
                        properties:
                          labelSelector:
                            description: A label selector is a label query over a set of resources.
                              The result of matchLabels and matchExpressions are ANDed.
                            type: object
                            properties:
                              matchExpressions:
                                description: matchExpressions is a list of label selector requirements.
                                  The requirements are ANDed.
                                type: array
                                items:
                                  description: A label selector requirement is a selector that contains
                                    values, a key, and an operator that relates the key and
                                    values.
                                  type: object
                                  required:
                                    - key
                                    - operator
                                  properties:
                                    key:
                                      description: key is the label key that the selector applies to.
                                      type: string
                                    operator:
                                      description: operator represents a key's relationship to a set of values.
                                        Valid operators are In, NotIn, Exists and DoesNotExist.
                                      type: string
                                    values:
                                      description: values is an array of string values. If the operator is In or
                                        NotIn, the values array must be non-empty.
                                      type: array
                                      items:
                                        type: string
                                      x-kubernetes-list-type: atomic
                                x-kubernetes-list-type: atomic
                              matchLabels:
                                description: matchLabels is a map of {key,value} pairs.
                                type: object
                                additionalProperties:
                                  type: string
                          matchLabelKeys:
                            description: MatchLabelKeys is a set of pod label keys to select the pods
                              over which spreading will be calculated.
                            type: array
                            items:
                              type: string
                            x-kubernetes-list-type: atomic
                          maxSkew:
                            description: MaxSkew describes the degree to which pods may be unevenly
                              distributed.
                            type: integer
                            format: int32
                          minDomains:
                            description: MinDomains indicates a minimum number of eligible domains.
                            type: integer
                            format: int32
                          nodeAffinityPolicy:
                            description: NodeAffinityPolicy indicates how we will treat Pod's
                              nodeAffinity/nodeSelector when calculating pod topology spread
                              skew.
                            type: string
                          nodeTaintsPolicy:
                            description: NodeTaintsPolicy indicates how we will treat node taints when
                              calculating pod topology spread skew.
                            type: string
                          topologyKey:
                            description: TopologyKey is the key of node labels. Nodes that have a
                              label with this key and identical values are considered to be in
                              the same topology.
                            type: string
                          whenUnsatisfiable:
                            description: >-
                              WhenUnsatisfiable indicates how to deal with a pod if it doesn't satisfy
                              the spread constraint. - DoNotSchedule (default): the scheduler does not
                              schedule it. - ScheduleAnyway: the scheduler schedules it anywhere, but
                              prefers topologies that reduce the skew.
                            type: string
                    spread:
                      description: >-
                        Whether copies of a shard can share a host. Preferred: only if there are too few hosts.
                        Required: never, so a shard has fewer copies while hosts are missing, and pods wait
                        for a host with room.
                      type: string
                      enum: [Preferred, Required]
                    priorityClassName:
                      description: PriorityClass of the pods.
                      type: string
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                    schedulerName:
                      description: >-
                        Scheduler that places the database pods, such as one that knows where their volumes
                        are. Default: that of Kubernetes. The pods of Jobs always use the default. A change
                        replaces all pods, one at a time.
                      type: string
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                podMetadata:
                  description: >-
                    Labels and annotations of the database pods. The operator changes them without a restart.
                  type: object
                  properties:
                    labels:
                      description: >-
                        Additional labels. The prefixes app.kubernetes.io/ and rdb.dev/ are reserved.
                      type: object
                      maxProperties: 64
                      additionalProperties:
                        type: string
                        maxLength: 63
                        pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                      x-kubernetes-validations:
                        - rule: >-
                            self.all(key, !key.startsWith('app.kubernetes.io/') && !key.startsWith('rdb.dev/'))
                          message: >-
                            labels app.kubernetes.io/* and rdb.dev/* are the operator's own; use another prefix
                        - rule: >-
                            self.all(key, key != 'controller-revision-hash' && !key.startsWith('statefulset.kubernetes.io/')
                            && !key.startsWith('apps.kubernetes.io/'))
                          message: >-
                            labels controller-revision-hash, statefulset.kubernetes.io/* and apps.kubernetes.io/* are
                            those of Kubernetes' StatefulSets; use another prefix
                        - rule: >-
                            self.all(key, key.size() <= 317 && key.matches('^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$'))
                          message: >-
                            the name of a label is made of A-Z, a-z, 0-9, -, _ and ., with a DNS name and / before it at most
                    annotations:
                      description: >-
                        Additional annotations. The prefixes app.kubernetes.io/ and rdb.dev/ are reserved.
                      type: object
                      maxProperties: 64
                      additionalProperties:
                        type: string
                        maxLength: 16384
                      x-kubernetes-validations:
                        - rule: >-
                            self.all(key, !key.startsWith('app.kubernetes.io/') && !key.startsWith('rdb.dev/'))
                          message: >-
                            annotations app.kubernetes.io/* and rdb.dev/* are the operator's own; use another prefix
                        - rule: >-
                            self.all(key, key.size() <= 317 && key.matches('^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$'))
                          message: >-
                            the name of an annotation is made of A-Z, a-z, 0-9, -, _ and ., with a DNS name and / before it
                            at most
                podSecurityContext:
                  description: >-
                    Security settings of the pods. They are merged into the defaults: runAsNonRoot, and the
                    seccomp profile RuntimeDefault.
                  type: object
                  properties:
                    appArmorProfile:
                      description: AppArmorProfile defines a pod or container's AppArmor settings.
                      type: object
                      required:
                        - type
                      properties:
                        localhostProfile:
                          description: localhostProfile indicates a profile loaded on the node that
                            should be used. The profile must be preconfigured on the node to
                            work.
                          type: string
                        type:
                          description: "type indicates which kind of AppArmor profile will be applied.
                            Valid options are: Localhost - a profile pre-loaded on the node."
                          type: string
                    fsGroup:
                      description: A special supplemental group that applies to all containers in a pod.
                      type: integer
                      format: int64
                    fsGroupChangePolicy:
                      description: fsGroupChangePolicy defines behavior of changing ownership and
                        permission of the volume before being exposed inside Pod.
                      type: string
                    runAsGroup:
                      description: The GID to run the entrypoint of the container process. Uses
                        runtime default if unset. May also be set in SecurityContext.
                      type: integer
                      format: int64
                    runAsNonRoot:
                      description: Indicates that the container must run as a non-root user.
                      type: boolean
                    runAsUser:
                      description: The UID to run the entrypoint of the container process. Defaults
                        to user specified in image metadata if unspecified. May also be set in
                        SecurityContext.
                      type: integer
                      format: int64
                    seLinuxChangePolicy:
                      description: seLinuxChangePolicy defines how the container's SELinux label is
                        applied to all volumes used by the Pod.
                      type: string
                    seLinuxOptions:
                      description: SELinuxOptions are the labels to be applied to the container
                      type: object
                      properties:
                        level:
                          description: Level is SELinux level label that applies to the container.
                          type: string
                        role:
                          description: Role is a SELinux role label that applies to the container.
                          type: string
                        type:
                          description: Type is a SELinux type label that applies to the container.
                          type: string
                        user:
                          description: User is a SELinux user label that applies to the container.
                          type: string
                    seccompProfile:
                      description: SeccompProfile defines a pod/container's seccomp profile
                        settings. Only one profile source may be set.
                      type: object
                      required:
                        - type
                      properties:
                        localhostProfile:
                          description: localhostProfile indicates a profile defined in a file on the
                            node should be used. The profile must be preconfigured on the node
                            to work.
                          type: string
                        type:
                          description: "type indicates which kind of seccomp profile will be applied.
                            Valid options are: Localhost - a profile defined in a file on the
                            node should be used."
                          type: string
                    supplementalGroups:
                      description: A list of groups applied to the first process run in each
                        container, in addition to the container's primary GID and fsGroup (if
                        specified).
                      type: array
                      items:
                        type: integer
                      x-kubernetes-list-type: atomic
                    supplementalGroupsPolicy:
                      description: Defines how supplemental groups of the first container processes
                        are calculated. Valid values are "Merge" and "Strict".
                      type: string
                    sysctls:
                      description: Sysctls hold a list of namespaced sysctls used for the pod. Pods
                        with unsupported sysctls (by the container runtime) might fail to
                        launch.
                      type: array
                      items:
                        description: Sysctl defines a kernel parameter to be set
                        type: object
                        required:
                          - name
                          - value
                        properties:
                          name:
                            description: Name of a property to set
                            type: string
                          value:
                            description: Value of a property to set
                            type: string
                      x-kubernetes-list-type: atomic
                  x-kubernetes-validations:
                    - rule: "!has(self.runAsNonRoot) || self.runAsNonRoot"
                      message: "podSecurityContext.runAsNonRoot must not be false: nodes never run
                        as root; leave it out"
                    - rule: "!has(self.runAsUser) || self.runAsUser != 0"
                      message: "podSecurityContext.runAsUser must not be 0: nodes never run as root;
                        choose any other user, or leave it out"
                jobs:
                  description: >-
                    Settings of the pods of backups, restores and imports. A change applies to later Jobs, and replaces
                    no node.
                  type: object
                  properties:
                    resources:
                      description: >-
                        Resources of each pod, for example for a namespace with a quota. A restore needs the memory of
                        the largest shard in addition to 256Mi. Default: requests of 100m and 256Mi, and no limits.
                      type: object
                      properties:
                        requests:
                          description: >-
                            Reserved resources of a pod. Default: the limits.
                          type: object
                          maxProperties: 16
                          x-kubernetes-validations:
                            - rule: >-
                                self.all(name, name in ['cpu', 'memory', 'ephemeral-storage'] || name.startsWith('hugepages-')
                                || name.contains('/'))
                              message: >-
                                the name of a resource is cpu, memory, ephemeral-storage or hugepages-SIZE, or it has a
                                domain, as in example.com/device
                          additionalProperties:
                            anyOf: [{type: integer}, {type: string}]
                            x-kubernetes-int-or-string: true
                            maxLength: 32
                            x-kubernetes-validations:
                              - rule: "!string(self).startsWith('-')"
                                message: an amount must not be negative
                              - rule: isQuantity(string(self))
                                message: >-
                                  an amount is a number with or without a unit: memory in Mi or Gi (512Mi, not 512MB),
                                  cpu in cores or thousandths (2, 500m)
                        limits:
                          description: Maximal resources of a pod.
                          type: object
                          maxProperties: 16
                          x-kubernetes-validations:
                            - rule: >-
                                self.all(name, name in ['cpu', 'memory', 'ephemeral-storage'] || name.startsWith('hugepages-')
                                || name.contains('/'))
                              message: >-
                                the name of a resource is cpu, memory, ephemeral-storage or hugepages-SIZE, or it has a
                                domain, as in example.com/device
                          additionalProperties:
                            anyOf: [{type: integer}, {type: string}]
                            x-kubernetes-int-or-string: true
                            maxLength: 32
                            x-kubernetes-validations:
                              - rule: "!string(self).startsWith('-')"
                                message: an amount must not be negative
                              - rule: isQuantity(string(self))
                                message: >-
                                  an amount is a number with or without a unit: memory in Mi or Gi (512Mi, not 512MB),
                                  cpu in cores or thousandths (2, 500m)
                    labels:
                      description: Additional labels. They can't replace those of the operator.
                      type: object
                      maxProperties: 64
                      additionalProperties:
                        type: string
                        maxLength: 63
                        pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                    annotations:
                      description: Annotations, for example one that keeps the sidecar of a service mesh away.
                      type: object
                      maxProperties: 64
                      additionalProperties:
                        type: string
                        maxLength: 16384
                      x-kubernetes-validations:
                        - rule: self.all(key, !key.startsWith('rdb.dev/'))
                          message: annotations rdb.dev/* are the operator's own; use another prefix
                    nodeSelector:
                      description: Labels that a Kubernetes node must have.
                      type: object
                      maxProperties: 64
                      additionalProperties:
                        type: string
                        maxLength: 63
                    ca:
                      description: >-
                        Certificates of private authorities, for an S3 store or for the server of an import. The public
                        authorities stay valid.
                      type: object
                      required: [name, key]
                      properties:
                        name:
                          description: Name of the Secret, in the namespace of the cluster.
                          type: string
                          minLength: 1
                          maxLength: 253
                          x-kubernetes-validations:
                            - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                              message: an object has a name such as my-name, in lower case and without a namespace
                        key:
                          description: Entry of the Secret, such as `ca.crt`. It has the format PEM.
                          type: string
                          pattern: '^[-._a-zA-Z0-9]{1,253}$'
                networkPolicy:
                  description: >-
                    Managed: the operator creates the NetworkPolicy `<cluster>`. Then only nodes of this
                    cluster can connect to the peer port, and only the operator and monitoring.from to the
                    metrics port. None: there is no such policy.
                  type: string
                  enum: [Managed, None]
                  default: Managed
                authentication:
                  description: >-
                    Password: clients must log in. Without users, the operator generates a password for the user
                    `default` in the Secret `<cluster>-auth`. Disabled: clients need no password. Default: Password for
                    new clusters and for those with users. Others keep what they have. A change replaces all pods, one at
                    a time.
                  type: string
                  enum: [Password, Disabled]
                users:
                  description: >-
                    Users with their rights. A changed password or right needs no restart. A new or removed user
                    replaces all pods, one at a time.
                  type: array
                  maxItems: 64
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  items:
                    description: A user.
                    type: object
                    required: [name, passwordSecret]
                    properties:
                      name:
                        description: Name for the login. Clients that send only a password are the user `default`.
                        type: string
                        maxLength: 63
                        x-kubernetes-validations:
                          - rule: self.matches('^[A-Za-z0-9_][A-Za-z0-9_.-]{0,62}$')
                            message: >-
                              a user has a name such as my-app: only A-Z, a-z, 0-9, _, . and -, without . or -
                              at its start
                      passwordSecret:
                        description: Where the password is, in the namespace of the cluster.
                        type: object
                        required: [name, key]
                        properties:
                          name:
                            description: Name of the Secret.
                            type: string
                            minLength: 1
                            maxLength: 253
                            x-kubernetes-validations:
                              - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                                message: an object has a name such as my-name, in lower case and without a namespace
                          key:
                            description: >-
                              Entry of the Secret with the password. Several lines are several valid passwords,
                              so that clients can change to the new one.
                            type: string
                            pattern: '^[-._a-zA-Z0-9]{1,253}$'
                      access:
                        description: >-
                          ReadOnly: commands that neither write nor manage the nodes. ReadWrite: all commands that
                          don't manage the nodes. Admin: all commands.
                        type: string
                        enum: [ReadOnly, ReadWrite, Admin]
                        default: ReadWrite
                      keys:
                        description: >-
                          Patterns of the keys that the user can access, such as `app:*`. Each has at most one `*`.
                        type: array
                        minItems: 1
                        maxItems: 16
                        default: ["*"]
                        items:
                          description: A pattern as in `KEYS`.
                          type: string
                          minLength: 1
                          maxLength: 256
                          x-kubernetes-validations:
                            - rule: self.matches('^[!-)+-~]*[*]?[!-)+-~]*$')
                              message: >-
                                a pattern of keys has at most one *, and only printable ASCII characters without
                                blanks; write several patterns as several entries
                      database:
                        description: >-
                          The only database of this user. A login selects it, and the user can't leave it. So each
                          application can have a database of its own.
                        type: integer
                        minimum: 0
                        maximum: 15
                tls:
                  description: >-
                    TLS for clients. With it, all ports for clients require TLS. To turn it on or off replaces all pods,
                    one at a time.
                  type: object
                  x-kubernetes-validations:
                    - rule: self.mode != 'Secret' || has(self.secretName)
                      message: tls.secretName is missing; name the Secret with the certificate
                  properties:
                    mode:
                      description: >-
                        Disabled: no TLS. Managed: the operator creates and renews the certificates, and clients find
                        `ca.crt` in the ConfigMap `<cluster>-ca`. Secret: with the certificate in tls.secretName.
                      type: string
                      enum: [Disabled, Managed, Secret]
                      default: Secret
                    secretName:
                      description: >-
                        Secret with `tls.crt`, `tls.key` and `ca.crt`, as cert-manager creates it. Nodes use a renewed
                        certificate without a restart.
                      type: string
                      minLength: 1
                      maxLength: 253
                      x-kubernetes-validations:
                        - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                          message: an object has a name such as my-name, in lower case and without a namespace
                    hosts:
                      description: >-
                        With Managed: more DNS names or IP addresses with which clients connect. The certificate always has
                        those of the Services and pods, the external ones, and `localhost`.
                      type: array
                      maxItems: 32
                      x-kubernetes-list-type: set
                      items:
                        description: A name or an address.
                        type: string
                        minLength: 1
                        maxLength: 253
                        x-kubernetes-validations:
                          - rule: isIP(self) || self.matches('^([*][.])?[A-Za-z0-9]([A-Za-z0-9.-]*[A-Za-z0-9])?$')
                            message: each of tls.hosts must be a DNS name or an IP address, without a port
                    clientCertificates:
                      description: >-
                        Whether clients need a certificate that `ca.crt` has signed. Optional: if they send one, it must be
                        valid. With Managed, the operator creates one in the Secret `<cluster>-client-tls`.
                      type: string
                      enum: [None, Optional, Required]
                      default: None
                    plainConnections:
                      description: >-
                        Whether clients can also connect without TLS. With Accepted, a running cluster can turn TLS on, and its
                        clients follow one after the other. A change needs no restart.
                      type: string
                      enum: [Refused, Accepted]
                      default: Refused
                clients:
                  description: Connections of clients.
                  type: object
                  properties:
                    maxConnections:
                      description: >-
                        Number of Redis clients that can be connected to one node at the same time. Default: 10000.
                        With TLS, memory can limit it further. A change replaces all pods, one at a time.
                      type: integer
                      format: int32
                      minimum: 1
                      maximum: 1000000
                    subscriptionMebibytes:
                      description: >-
                        MiB of each data thread for subscriptions, and for the names of keys that clients cache.
                        Default: 1/128 of the memory limit, divided by the data threads, at most 32.
                        With one thread, 1 MiB holds 2,000 subscriptions. Each thread reserves four times this memory.
                        So raise resources.limits.memory in the same change, by 7 MiB for each MiB and thread.
                        A change replaces all pods, one at a time.
                      type: integer
                      format: int32
                      minimum: 1
                      maximum: 128
                    from:
                      description: >-
                        Sources that may connect to the ports 6379, 6380, 7379 and 26379, in the format of `from`
                        in a NetworkPolicy. Default: everybody.
                      type: array
                      maxItems: 64
                      x-kubernetes-validations:
                        - rule: self.size() > 0
                          message: >-
                            clients.from must not be empty: nobody could connect; name who may, or leave it out for everybody
                      items:
                        description: Pods and namespaces by their labels, or addresses.
                        type: object
                        x-kubernetes-validations:
                          - rule: has(self.ipBlock) != (has(self.podSelector) || has(self.namespaceSelector))
                            message: >-
                              a source is either an ipBlock, or a podSelector, a namespaceSelector or both of these;
                              write others as entries of their own
                        properties:
                          ipBlock:
                            description: Addresses outside of the Kubernetes cluster.
                            type: object
                            required: [cidr]
                            x-kubernetes-validations:
                              - rule: isCIDR(self.cidr)
                                message: ipBlock.cidr must be a network such as 10.0.0.0/8 or 2001:db8::/32
                              - rule: >-
                                  !isCIDR(self.cidr) || !has(self.except) || self.except.all(part, isCIDR(part) &&
                                  cidr(self.cidr).containsCIDR(part) && cidr(part).prefixLength() > cidr(self.cidr).prefixLength())
                                message: ipBlock.except must hold networks that are smaller than ipBlock.cidr and within it
                            properties:
                              cidr:
                                description: The network, such as 10.0.0.0/8.
                                type: string
                                maxLength: 64
                              except:
                                description: Parts of this network that are excluded.
                                type: array
                                maxItems: 64
                                items:
                                  type: string
                                  maxLength: 64
                          namespaceSelector:
                            description: >-
                              Selects namespaces by their labels. Empty: all. Without a podSelector, all of
                              their pods may connect.
                            type: object
                            properties:
                              matchLabels:
                                description: Labels that they have, each with this value.
                                type: object
                                additionalProperties:
                                  type: string
                                  maxLength: 63
                                  pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                              matchExpressions:
                                description: Conditions on labels, all of which hold.
                                type: array
                                maxItems: 32
                                items:
                                  description: A condition on one label.
                                  type: object
                                  x-kubernetes-validations:
                                    - rule: (self.operator in ['In', 'NotIn']) == (has(self.values) && self.values.size() > 0)
                                      message: >-
                                        the operators In and NotIn need values, and Exists and DoesNotExist take none
                                  required: [key, operator]
                                  properties:
                                    key:
                                      description: The name of the label.
                                      type: string
                                    operator:
                                      description: How the label is compared.
                                      type: string
                                      enum: [In, NotIn, Exists, DoesNotExist]
                                    values:
                                      description: The values for In and NotIn.
                                      type: array
                                      items: {type: string}
                          podSelector:
                            description: >-
                              Selects pods by their labels. Empty: all. Without a namespaceSelector, only pods
                              of this namespace.
                            type: object
                            properties:
                              matchLabels:
                                description: Labels that they have, each with this value.
                                type: object
                                additionalProperties:
                                  type: string
                                  maxLength: 63
                                  pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                              matchExpressions:
                                description: Conditions on labels, all of which hold.
                                type: array
                                maxItems: 32
                                items:
                                  description: A condition on one label.
                                  type: object
                                  x-kubernetes-validations:
                                    - rule: (self.operator in ['In', 'NotIn']) == (has(self.values) && self.values.size() > 0)
                                      message: >-
                                        the operators In and NotIn need values, and Exists and DoesNotExist take none
                                  required: [key, operator]
                                  properties:
                                    key:
                                      description: The name of the label.
                                      type: string
                                    operator:
                                      description: How the label is compared.
                                      type: string
                                      enum: [In, NotIn, Exists, DoesNotExist]
                                    values:
                                      description: The values for In and NotIn.
                                      type: array
                                      items: {type: string}
                monitoring:
                  description: Metrics of the nodes.
                  type: object
                  properties:
                    perShardMetrics:
                      description: >-
                        Whether there are series for each shard. Without them, Prometheus stores much less for
                        clusters with hundreds of shards. Default: true.
                      type: boolean
                    from:
                      description: >-
                        Sources that may connect to the port 9121, in the format of `from` in a NetworkPolicy.
                        Default: only the operator.
                      type: array
                      maxItems: 64
                      x-kubernetes-validations:
                        - rule: self.size() > 0
                          message: >-
                            monitoring.from must not be empty; name who may read metrics, or leave it out for nobody
                      items:
                        description: Pods and namespaces by their labels, or addresses.
                        type: object
                        x-kubernetes-validations:
                          - rule: has(self.ipBlock) != (has(self.podSelector) || has(self.namespaceSelector))
                            message: >-
                              a source is either an ipBlock, or a podSelector, a namespaceSelector or both of these;
                              write others as entries of their own
                        properties:
                          ipBlock:
                            description: Addresses outside of the Kubernetes cluster.
                            type: object
                            required: [cidr]
                            x-kubernetes-validations:
                              - rule: isCIDR(self.cidr)
                                message: ipBlock.cidr must be a network such as 10.0.0.0/8 or 2001:db8::/32
                              - rule: >-
                                  !isCIDR(self.cidr) || !has(self.except) || self.except.all(part, isCIDR(part) &&
                                  cidr(self.cidr).containsCIDR(part) && cidr(part).prefixLength() > cidr(self.cidr).prefixLength())
                                message: ipBlock.except must hold networks that are smaller than ipBlock.cidr and within it
                            properties:
                              cidr:
                                description: The network, such as 10.0.0.0/8.
                                type: string
                                maxLength: 64
                              except:
                                description: Parts of this network that are excluded.
                                type: array
                                maxItems: 64
                                items:
                                  type: string
                                  maxLength: 64
                          namespaceSelector:
                            description: >-
                              Selects namespaces by their labels. Empty: all. Without a podSelector, all of
                              their pods may connect.
                            type: object
                            properties:
                              matchLabels:
                                description: Labels that they have, each with this value.
                                type: object
                                additionalProperties:
                                  type: string
                                  maxLength: 63
                                  pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                              matchExpressions:
                                description: Conditions on labels, all of which hold.
                                type: array
                                maxItems: 32
                                items:
                                  description: A condition on one label.
                                  type: object
                                  x-kubernetes-validations:
                                    - rule: (self.operator in ['In', 'NotIn']) == (has(self.values) && self.values.size() > 0)
                                      message: >-
                                        the operators In and NotIn need values, and Exists and DoesNotExist take none
                                  required: [key, operator]
                                  properties:
                                    key:
                                      description: The name of the label.
                                      type: string
                                    operator:
                                      description: How the label is compared.
                                      type: string
                                      enum: [In, NotIn, Exists, DoesNotExist]
                                    values:
                                      description: The values for In and NotIn.
                                      type: array
                                      items: {type: string}
                          podSelector:
                            description: >-
                              Selects pods by their labels. Empty: all. Without a namespaceSelector, only pods
                              of this namespace.
                            type: object
                            properties:
                              matchLabels:
                                description: Labels that they have, each with this value.
                                type: object
                                additionalProperties:
                                  type: string
                                  maxLength: 63
                                  pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                              matchExpressions:
                                description: Conditions on labels, all of which hold.
                                type: array
                                maxItems: 32
                                items:
                                  description: A condition on one label.
                                  type: object
                                  x-kubernetes-validations:
                                    - rule: (self.operator in ['In', 'NotIn']) == (has(self.values) && self.values.size() > 0)
                                      message: >-
                                        the operators In and NotIn need values, and Exists and DoesNotExist take none
                                  required: [key, operator]
                                  properties:
                                    key:
                                      description: The name of the label.
                                      type: string
                                    operator:
                                      description: How the label is compared.
                                      type: string
                                      enum: [In, NotIn, Exists, DoesNotExist]
                                    values:
                                      description: The values for In and NotIn.
                                      type: array
                                      items: {type: string}
                scriptLimitFactor:
                  description: >-
                    Multiplies the time (50 ms) and the memory (2 MiB) of a script, and the time of a transaction.
                    Scripts that write usually have 150 ms already, so they get more time from factor 4 on.
                    Default: 1. Each further step takes up to 96 MiB for each data thread from the memory for data.
                    So raise resources.limits.memory in the same change, by 125 MiB for each step and thread (150 MiB with TLS).
                    failover.promiseMilliseconds must be at least 250 times this factor. A change replaces all pods, one at a time.
                  type: integer
                  format: int32
                  minimum: 1
                  maximum: 8
                logLevel:
                  description: >-
                    Lowest level of the log lines that nodes print. They apply a change without a restart. Default: info.
                  type: string
                  enum: [trace, debug, info, warn, error]
                minReadySeconds:
                  description: >-
                    Time for which each new pod of a rollout must stay ready before the operator replaces the next ready one.
                    Set it if a fault of a new image or setting could appear late. Default: 0.
                  type: integer
                  format: int32
                  minimum: 0
                  maximum: 86400
                terminationGracePeriodSeconds:
                  description: Time in which a node must hand over its shards before Kubernetes kills it.
                  type: integer
                  format: int64
                  minimum: 10
                  maximum: 3600
                  default: 300
                hibernate:
                  description: >-
                    If true, the operator stops all pods and keeps the volumes. If it is false again, the cluster starts
                    with all of its data. Requires persistence.
                  type: boolean
                paused:
                  description: >-
                    If true, the operator changes nothing. It still updates the status and the PodDisruptionBudget,
                    sends Events, applies whenDeleted Retain, and lets you delete the cluster.
                  type: boolean
                  default: false
            status:
              description: Observed state of the cluster. Only the operator writes it.
              type: object
              properties:
                observedGeneration:
                  description: Generation of the spec that this status describes.
                  type: integer
                  format: int64
                nodes:
                  description: Number of existing pods.
                  type: integer
                  format: int32
                readyNodes:
                  description: Number of ready pods.
                  type: integer
                  format: int32
                targetNodes:
                  description: >-
                    Intended number of nodes: spec.nodes, or the choice of the autoscaler. It can differ from
                    `nodes` while data moves.
                  type: integer
                  format: int32
                autoscaling:
                  description: State of the autoscaler. Missing without spec.autoscaling.
                  type: object
                  properties:
                    ignoredNodes:
                      description: The value of spec.nodes, which has no effect while spec.autoscaling is set.
                      type: integer
                      format: int32
                    lastChangeTime:
                      description: When the autoscaler last changed the number of nodes.
                      type: string
                      format: date-time
                    lastChange:
                      description: The last change, with its reason and the numbers.
                      type: string
                selector:
                  description: Label selector of the pods, for the scale subresource.
                  type: string
                version:
                  description: >-
                    Version of r_db on the nodes. During an upgrade there are several, separated by commas.
                  type: string
                image:
                  description: >-
                    The last image with which all nodes were ready. Nodes return to it when spec.image is removed.
                  type: string
                authentication:
                  description: Whether clients must log in. It stays when spec.authentication is removed.
                  type: string
                minInSyncReplicas:
                  description: >-
                    The effective value of spec.minInSyncReplicas. A higher value takes effect when every
                    shard has enough copies in sync.
                  type: integer
                  format: int32
                totalLoss:
                  description: The effective value of spec.failover.totalLoss.
                  type: string
                shards:
                  description: Numbers of shards by state.
                  type: object
                  properties:
                    total:
                      description: All shards.
                      type: integer
                      format: int32
                    led:
                      description: Shards with a serving leader.
                      type: integer
                      format: int32
                    inSync:
                      description: Shards whose copies are all in sync.
                      type: integer
                      format: int32
                    underReplicated:
                      description: Shards with fewer copies in sync than replicationFactor.
                      type: integer
                      format: int32
                    lost:
                      description: Shards that have lost every copy and have not restarted.
                      type: integer
                      format: int32
                    summary:
                      description: Shards with a serving leader, and all shards, for example 12/12.
                      type: string
                moves:
                  description: Progress of moves between nodes. Missing if nothing moves.
                  type: object
                  properties:
                    left:
                      description: Moves that are not complete.
                      type: integer
                      format: int32
                    running:
                      description: Copies that nodes are receiving.
                      type: integer
                      format: int32
                    waiting:
                      description: Copies that wait for others.
                      type: integer
                      format: int32
                    bytesLeft:
                      description: Data of these copies in bytes, rounded to two digits.
                      type: integer
                      format: int64
                    secondsLeft:
                      description: Estimated time until the moves are complete.
                      type: integer
                      format: int64
                rebalance:
                  description: >-
                    Proposed moves, if spec.rebalance.mode is Propose. To approve them, set the annotation
                    rdb.dev/approve-rebalance to the ID.
                  type: object
                  properties:
                    id:
                      description: Identifies these moves.
                      type: string
                    approved:
                      description: You have approved the moves, and the operator carries them out.
                      type: boolean
                    moves:
                      description: The moves that have not begun, at most 100.
                      type: array
                      maxItems: 100
                      x-kubernetes-list-type: atomic
                      items:
                        description: One move.
                        type: object
                        required: [shard, kind, from, to, bytes, reason]
                        properties:
                          shard:
                            description: Number of the shard.
                            type: integer
                            format: int32
                          kind:
                            description: "Copy: a copy moves. Leader: another node with a copy leads."
                            type: string
                          from:
                            description: The node that gives the copy or the leadership away.
                            type: string
                          to:
                            description: The node that gets it.
                            type: string
                          bytes:
                            description: Data that the nodes must copy, in bytes.
                            type: integer
                            format: int64
                          reason:
                            description: >-
                              Balance: the source has more data or load than other nodes. Spread: copies share a
                              host or a zone.
                            type: string
                keys:
                  description: Number of keys, rounded to two digits. The metrics have exact numbers.
                  type: integer
                  format: int64
                bytes:
                  description: >-
                    Memory for keys, values and index in bytes, rounded to two digits. The metrics have exact
                    numbers.
                  type: integer
                  format: int64
                memoryUsed:
                  description: >-
                    Used part of the memory budget on the fullest node, in steps of 5 %. At 100% the node
                    refuses writes.
                  type: string
                lastFailovers:
                  description: The latest failures of nodes, newest first, at most 10.
                  type: array
                  maxItems: 10
                  x-kubernetes-list-type: atomic
                  items:
                    description: The effect of one failure.
                    type: object
                    required: [node, cause, shards, firstTime, lastTime]
                    properties:
                      node:
                        description: The node that failed.
                        type: string
                      cause:
                        description: The cause of the failover, as a CamelCase word.
                        type: string
                      shards:
                        description: Number of affected shards.
                        type: integer
                        format: int32
                      firstTime:
                        description: When the first affected shard got a new leader or restarted.
                        type: string
                        format: date-time
                      lastTime:
                        description: When the last affected shard got a new leader or restarted.
                        type: string
                        format: date-time
                      detectionMilliseconds:
                        description: Longest time from the failure to its detection, if known.
                        type: integer
                        format: int64
                      promotionMilliseconds:
                        description: Longest time from the detection to a new leader.
                        type: integer
                        format: int64
                awaitsRestore:
                  description: True while the Services for clients lead to no pod, because a restore has not ended.
                  type: boolean
                externalAddress:
                  description: >-
                    Host and port for clients outside of Kubernetes. Missing if there is none yet, or if service.type is
                    ClusterIP.
                  type: string
                conditions:
                  description: >-
                    Ready, Available, InSync, Balanced, Evictable, MemoryFull, Progressing, Degraded,
                    ConfigurationValid. docs/conditions.md explains each reason.
                  type: array
                  maxItems: 16
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    description: One condition.
                    type: object
                    required: [type, status, lastTransitionTime, reason, message]
                    properties:
                      type:
                        description: Name of the condition.
                        type: string
                        maxLength: 316
                      status:
                        description: "True, False or Unknown."
                        type: string
                        enum: ["True", "False", Unknown]
                      observedGeneration:
                        description: Generation of the spec that this condition describes.
                        type: integer
                        format: int64
                        minimum: 0
                      lastTransitionTime:
                        description: When its status last changed.
                        type: string
                        format: date-time
                      reason:
                        description: A stable CamelCase word, for scripts and alerts.
                        type: string
                        minLength: 1
                        maxLength: 1024
                        pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      message:
                        description: An explanation for people. It may change.
                        type: string
                        maxLength: 32768
