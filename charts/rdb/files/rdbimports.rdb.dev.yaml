# The API of r_db. Tests compare the chart, the operator's types and docs/rdbimport.md with this file.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: rdbimports.rdb.dev
spec:
  group: rdb.dev
  scope: Namespaced
  names:
    kind: RDbImport
    listKind: RDbImportList
    plural: rdbimports
    singular: rdbimport
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Cluster
          type: string
          jsonPath: .spec.cluster
        - name: Status
          type: string
          description: Reason of the condition Imported
          jsonPath: .status.conditions[?(@.type=="Imported")].reason
        - name: Keys
          type: integer
          description: Copied keys
          jsonPath: .status.keys
        - name: Behind
          type: integer
          description: Bytes of later commands that the cluster lacks
          jsonPath: .status.lagBytes
        - name: Compared
          type: integer
          description: Random keys that are equal
          jsonPath: .status.comparedKeys
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      schema:
        openAPIV3Schema:
          description: >-
            Writes the data of Redis or Valkey into an RDbCluster without keys, from a file or from a live server.
          type: object
          required: [spec]
          x-kubernetes-validations:
            - rule: self.metadata.name.size() <= 52 && !self.metadata.name.contains('.')
              message: >-
                the name of an RDbImport has at most 52 characters and no dots, because names of pods are made
                from it; choose another
          properties:
            apiVersion:
              description: rdb.dev/v1alpha1
              type: string
            kind:
              description: RDbImport
              type: string
            metadata:
              type: object
            spec:
              description: What is imported, and into which cluster. Name either server or file.
              type: object
              required: [cluster]
              x-kubernetes-validations:
                - rule: has(self.server) != has(self.file)
                  message: name either server or file, and not both
                - rule: "!self.cutOver || has(self.server)"
                  message: cutOver needs a server, because a file has no later changes; leave it out
                - rule: >-
                    self.cluster == oldSelf.cluster && has(self.server) == has(oldSelf.server) &&
                    (has(self.server) ? self.server == oldSelf.server : self.file == oldSelf.file) &&
                    (has(self.databaseOffset) ? self.databaseOffset : 0) ==
                    (has(oldSelf.databaseOffset) ? oldSelf.databaseOffset : 0)
                  message: an import runs only once, so only cutOver and acceptMissing can change; create another RDbImport
                - rule: self.cutOver || !oldSelf.cutOver
                  message: the order to take over can't be taken back; delete the RDbImport to end it
              properties:
                cluster:
                  description: Name of the RDbCluster, in the same namespace. It must have no keys.
                  type: string
                  minLength: 1
                  maxLength: 52
                  pattern: '^[a-z]([-a-z0-9]*[a-z0-9])?$'
                server:
                  description: >-
                    A Secret with the URL of a live server, such as `redis://:PASSWORD@old-redis:6379`. The import
                    follows its changes.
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
                      description: Entry of the Secret.
                      type: string
                      pattern: '^[-._a-zA-Z0-9]{1,253}$'
                file:
                  description: An RDB file on a volume.
                  type: object
                  required: [claimName, path]
                  properties:
                    claimName:
                      description: PersistentVolumeClaim in the namespace of the cluster.
                      type: string
                      minLength: 1
                      maxLength: 253
                      x-kubernetes-validations:
                        - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                          message: an object has a name such as my-name, in lower case and without a namespace
                    path:
                      description: Path of the file on the volume, such as `dump.rdb`.
                      type: string
                      maxLength: 512
                      x-kubernetes-validations:
                        - rule: self.matches('^[A-Za-z0-9_-][A-Za-z0-9_.-]*(/[A-Za-z0-9_-][A-Za-z0-9_.-]*)*$')
                          message: >-
                            a path is relative to the volume, such as data/dump.rdb: names of A-Z, a-z, 0-9, _, . and
                            -, and none begins with a dot
                databaseOffset:
                  description: >-
                    This number is added to the number of each database of the source. Set 1 if your applications use
                    database 0 there, and need `/1` in the cluster. Keys that would get a database above 15 are missing.
                    Without it, the numbers stay. It can't change.
                  type: integer
                  format: int32
                  minimum: 0
                  maximum: 15
                cutOver:
                  description: >-
                    The cluster takes over as soon as it has all changes. The server then accepts no writes for ten
                    minutes. Until this is true, the import follows the server. If Sentinels watch it, first raise their down-after-milliseconds.
                  type: boolean
                  default: false
                acceptMissing:
                  description: >-
                    With cutOver, the cluster takes over without the data that it can't store. Otherwise the cut-over
                    waits while data is missing. Once both are true, this can't be taken back. With a file, set it from
                    the start.
                  type: boolean
            status:
              description: The progress. The operator writes it.
              type: object
              properties:
                observedGeneration:
                  description: The generation of the spec that the operator has seen.
                  type: integer
                  format: int64
                keys:
                  description: Copied keys. After a failure, this is the last report, and the cluster can have more.
                  type: integer
                  format: int64
                missing:
                  description: Keys and other data that the cluster can't store. The log of the Job has the reasons.
                  type: integer
                  format: int64
                lagBytes:
                  description: Bytes of later commands that the cluster lacks. Missing during the copy.
                  type: integer
                  format: int64
                comparedKeys:
                  description: Random keys that were equal in the server and the cluster, after the last write.
                  type: integer
                  format: int64
                job:
                  description: The Job. `kubectl logs job/NAME` shows its log.
                  type: string
                conditions:
                  description: >-
                    Imported. docs/rdbimport.md explains each reason.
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
