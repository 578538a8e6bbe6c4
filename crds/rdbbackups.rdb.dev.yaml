# The API of r_db. Tests compare the chart, the operator's types and docs/rdbbackup.md with this file.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: rdbbackups.rdb.dev
spec:
  group: rdb.dev
  scope: Namespaced
  names:
    kind: RDbBackup
    listKind: RDbBackupList
    plural: rdbbackups
    singular: rdbbackup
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
          description: Whether the last backup was successful
          jsonPath: .status.conditions[?(@.type=="BackedUp")].reason
        - name: Last backup
          type: date
          description: Time since the last good backup
          jsonPath: .status.lastSuccess.time
        - name: Size
          type: string
          description: Size of the last good backup
          jsonPath: .status.lastSuccess.size
        - name: Now
          type: string
          description: What happens now
          jsonPath: .status.conditions[?(@.type=="Running")].reason
        - name: Next backup
          type: string
          jsonPath: .status.nextTime
        - name: Schedule
          type: string
          jsonPath: .spec.schedule
          priority: 1
        - name: Seconds
          type: integer
          description: Duration of the last good backup
          jsonPath: .status.lastSuccess.seconds
          priority: 1
        - name: Backup
          type: string
          description: Name of the last good backup
          jsonPath: .status.lastSuccess.backup
          priority: 1
      schema:
        openAPIV3Schema:
          description: >-
            Makes backups of an RDbCluster, once or by a schedule, while clients read and write.
          type: object
          required: [spec]
          x-kubernetes-validations:
            - rule: self.metadata.name.size() <= 52 && !self.metadata.name.contains('.')
              message: >-
                the name of an RDbBackup has at most 52 characters and no dots, because names of pods are made
                from it; choose another
          properties:
            apiVersion:
              description: rdb.dev/v1alpha1
              type: string
            kind:
              description: RDbBackup
              type: string
            metadata:
              type: object
            spec:
              description: What is backed up, when, and where to.
              type: object
              required: [cluster, to]
              x-kubernetes-validations:
                - rule: "!has(self.keep) || has(self.schedule)"
                  message: >-
                    keep needs a schedule: a backup that is made once deletes no others; leave out keep, or add a
                    schedule
                - rule: has(self.schedule) || has(oldSelf.schedule) || self.to == oldSelf.to
                  message: >-
                    without a schedule, the backup is made only once, so its place can't change; create another
                    RDbBackup
              properties:
                cluster:
                  description: Name of the RDbCluster, in the same namespace.
                  type: string
                  minLength: 1
                  maxLength: 52
                  pattern: '^[a-z]([-a-z0-9]*[a-z0-9])?$'
                  x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: the cluster of an RDbBackup can't change; create another RDbBackup
                schedule:
                  description: >-
                    When backups begin, in the format of cron and in UTC. `0 3 * * *` is every night at three. Without
                    it, one backup is made at once.
                  type: string
                  maxLength: 100
                  x-kubernetes-validations:
                    - rule: self.matches('^(@(yearly|annually|monthly|weekly|daily|midnight|hourly)|[^ @]+( [^ ]+){4})$')
                      message: >-
                        a schedule has five fields: minute, hour, day of the month, month, weekday; "0 3 * * *" is
                        every night at three
                keep:
                  description: >-
                    Number of backups of this cluster that stay in the store. Older ones are deleted after each backup.
                    Without it, all stay.
                  type: integer
                  format: int32
                  minimum: 1
                  maximum: 10000
                to:
                  description: Where backups are written. Name either s3 or claimName.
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
                                a bucket is a name such as my-backups: 3 to 63 of a-z, 0-9, . and -, with a letter or
                                digit at both ends; leave out s3://, and write a folder into prefix
                        prefix:
                          description: Folder in the bucket. Without it, backups are at the top.
                          type: string
                          maxLength: 512
                          x-kubernetes-validations:
                            - rule: self.matches('^[A-Za-z0-9_.-]+(/[A-Za-z0-9_.-]+)*$')
                              message: >-
                                a prefix is a folder such as team/nightly: names of A-Z, a-z, 0-9, _, . and -, without
                                / at its start or end
                        endpoint:
                          description: URL of the store, such as `https://minio.example:9000`. Without it, the store is AWS.
                          type: string
                          maxLength: 512
                          x-kubernetes-validations:
                            - rule: self.matches('^https?://[^ @]+$')
                              message: >-
                                an endpoint is a URL such as https://minio.example:9000: it begins with https:// or
                                http://, and has no blanks and no login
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
                encryptionKey:
                  description: Encrypts the backups with AES-256-GCM. Without this key, nobody can restore them.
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
                suspend:
                  description: No backup begins while this is true. A running one continues.
                  type: boolean
                  default: false
            status:
              description: The last backups. The operator writes it.
              type: object
              properties:
                observedGeneration:
                  description: The generation of the spec that the operator has seen.
                  type: integer
                  format: int64
                lastSuccess:
                  description: The last good backup.
                  type: object
                  properties:
                    time:
                      description: When it was complete.
                      type: string
                      format: date-time
                    seconds:
                      description: How long it took.
                      type: integer
                      format: int32
                    backup:
                      description: Its name in the store. `restoreFrom.backup` of a new cluster accepts it.
                      type: string
                    size:
                      description: Size of its files, compressed.
                      type: string
                lastFailure:
                  description: The last backup that failed. It stays when later ones are successful.
                  type: object
                  properties:
                    time:
                      description: When it failed.
                      type: string
                      format: date-time
                    reason:
                      description: Last line of its log, or the reason of Kubernetes.
                      type: string
                lastStartTime:
                  description: When the last backup began.
                  type: string
                  format: date-time
                nextTime:
                  description: When the next backup begins.
                  type: string
                  format: date-time
                job:
                  description: The last Job. `kubectl logs job/NAME` shows its log, while the Job exists.
                  type: string
                pendingJob:
                  description: A Job that was deleted before it could start. The operator creates it again when the backup can begin.
                  type: string
                conditions:
                  description: >-
                    BackedUp and Running. docs/rdbbackup.md explains each reason.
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
