/** Specs that the API server must reject, each with the expected message. */

interface Row {
  readonly why: string;
  readonly name?: string;
  readonly spec: Readonly<Record<string, unknown>>;
  /** Pattern that the error message must match. */
  readonly message: RegExp;
}

const memory = (limit: string, more: object = {}) => ({ limits: { memory: limit, ...more } });

const wrongS3 = [
  ['bucket', 's3://b'],
  ['prefix', 'nightly/'],
  ['endpoint', 'minio:9000'],
  ['endpoint', 'https://user:password@minio:9000'],
  ['region', 'EU'],
] as const;
const wrongStores = (specOf: (store: object) => Row['spec']): Row[] =>
  wrongS3.map(([field, value]) => ({
    why: `${value} as the ${field}`,
    spec: specOf({ s3: { bucket: 'backups', secretName: 'login', [field]: value } }),
    message: new RegExp(`s3\\.${field}.* ${field} is a \\w+ such as`),
  }));

const user = { name: 'app', passwordSecret: { name: 'login', key: 'password' } };

export const invalidClusters: readonly Row[] = [
  {
    why: 'an unknown field',
    spec: { replicas: 3 },
    message: /unknown field "spec\.replicas"/,
  },
  {
    why: 'a typo two levels down',
    spec: { memory: { budgetPercentage: 50 } },
    message: /unknown field "spec\.memory\.budgetPercentage"/,
  },
  {
    why: 'an unknown field in a list',
    spec: { scheduling: { tolerations: [{ keys: 'a' }] } },
    message: /unknown field "spec\.scheduling\.tolerations\[0\]\.keys"/,
  },
  {
    why: 'a word for a number',
    spec: { nodes: 'three' },
    message: /spec\.nodes.*must be of type integer/,
  },
  { why: 'no nodes', spec: { nodes: 0 }, message: /spec\.nodes.*greater than or equal to 1/ },
  {
    why: 'too many nodes',
    spec: { nodes: 1025 },
    message: /spec\.nodes.*less than or equal to 1024/,
  },
  {
    why: 'too many shards',
    spec: { shards: 1025 },
    message: /spec\.shards.*less than or equal to 1024/,
  },
  {
    why: 'more copies than five',
    spec: { nodes: 9, replicationFactor: 6 },
    message: /spec\.replicationFactor.*less than or equal to 5/,
  },
  {
    why: 'a port in a name for the certificate',
    spec: { tls: { mode: 'Managed', hosts: ['redis.example.com:6379'] } },
    message: /each of tls\.hosts must be a DNS name or an IP address, without a port/,
  },
  {
    why: 'a mail address for the name of a user',
    spec: { users: [{ ...user, name: 'me@example.com' }] },
    message: /users\[0\]\.name.*a user has a name such as my-app/,
  },
  {
    why: 'a pattern of keys with two stars',
    spec: { users: [{ ...user, keys: ['app:*:*'] }] },
    message: /users\[0\]\.keys\[0\].*a pattern of keys has at most one \*/,
  },
  {
    why: 'a namespace in the name of a Secret',
    spec: { tls: { secretName: 'other/certificate' } },
    message: /spec\.tls\.secretName.*without a namespace/,
  },
  {
    why: 'TLS without a certificate',
    spec: { tls: {} },
    message: /tls\.secretName is missing; name the Secret/,
  },
  {
    why: 'a bandwidth in megabits',
    spec: { rebalance: { maxBandwidth: '64Mbit' } },
    message: /maxBandwidth must be an amount of bytes per second of at least 1Mi, such as 64Mi/,
  },
  {
    why: 'autoscaling below the number of copies',
    spec: { autoscaling: { minNodes: 2, maxNodes: 5 } },
    message: /autoscaling\.minNodes must be at least replicationFactor.*raise minNodes/,
  },
  {
    why: 'autoscaling with a minimum above the maximum',
    spec: { autoscaling: { minNodes: 5, maxNodes: 4 } },
    message: /minNodes must not be above maxNodes.*raise maxNodes/,
  },
  {
    why: 'autoscaling without room for the data of a failed node',
    spec: { autoscaling: { minNodes: 3, maxNodes: 5, targetMemoryPercent: 67 } },
    message: /targetMemoryPercent must be at most 100 \* \(minNodes - 1\) \/ minNodes/,
  },
  {
    why: 'no copies',
    spec: { replicationFactor: 0 },
    message: /spec\.replicationFactor.*greater than or equal to 1/,
  },
  {
    why: 'more copies than nodes',
    spec: { nodes: 2, shards: 4, replicationFactor: 3 },
    message: /nodes must be at least replicationFactor.*raise nodes or lower replicationFactor/,
  },
  {
    why: 'fewer nodes than the default number of copies',
    spec: { nodes: 2, shards: 4 },
    message: /nodes must be at least replicationFactor.*raise nodes or lower replicationFactor/,
  },
  {
    why: 'more copies in sync than copies',
    spec: { replicationFactor: 2, minInSyncReplicas: 3 },
    message: /minInSyncReplicas must not be above replicationFactor.*lower it, or leave it out/,
  },
  {
    why: 'no copy in sync',
    spec: { minInSyncReplicas: 0 },
    message: /spec\.minInSyncReplicas.*greater than or equal to 1/,
  },
  {
    why: 'a limit without memory',
    spec: { resources: { limits: { cpu: '1' } } },
    message: /resources\.limits\.memory must be given, at least 512Mi/,
  },
  {
    why: 'too little memory',
    spec: { resources: memory('511Mi') },
    message: /resources\.limits\.memory must be at least 512Mi/,
  },
  {
    why: 'a limit that is not a quantity',
    spec: { resources: memory('1 gigabyte') },
    message: /spec\.resources\.limits\[memory\].*"1 gigabyte" is no amount.*512Mi, not 512MB/,
  },
  {
    why: 'a unit that is none',
    spec: { resources: { ...memory('1Gi'), requests: { memory: '512MB' } } },
    message: /spec\.resources\.requests\[memory\].*"512MB" is no amount/,
  },
  ...(['requests', 'limits'] as const).flatMap((part) =>
    [
      { why: 'a mistyped resource', amounts: { memroy: '1Gi' }, message: /name of a resource is/ },
      { why: 'a negative amount', amounts: { cpu: '-1' }, message: /must not be negative/ },
    ].flatMap(({ why, amounts, message }) => {
      const resources = { ...memory('1Gi'), [part]: { memory: '1Gi', ...amounts } };
      return [
        { why: `${why} in the ${part} of nodes`, spec: { resources }, message },
        { why: `${why} in the ${part} of Jobs`, spec: { jobs: { resources } }, message },
      ];
    }),
  ),
  {
    why: 'memory in thousandths of a byte',
    spec: { resources: memory('1024m') },
    message: /resources\.limits\.memory must be at least 512Mi/,
  },
  {
    why: 'a request above its limit',
    spec: { resources: { ...memory('1Gi'), requests: { memory: '2Gi' } } },
    message: /resources\.requests\.memory must not be above resources\.limits\.memory/,
  },
  {
    why: 'a request for processors above its limit',
    spec: { resources: { ...memory('1Gi', { cpu: '1' }), requests: { cpu: '1500m' } } },
    message: /resources\.requests\.cpu must not be above resources\.limits\.cpu/,
  },
  {
    why: 'a negative time for new pods',
    spec: { minReadySeconds: -1 },
    message: /spec\.minReadySeconds.*greater than or equal to 0/,
  },
  {
    why: 'too high limits for scripts',
    spec: { scriptLimitFactor: 9 },
    message: /spec\.scriptLimitFactor.*less than or equal to 8/,
  },
  {
    why: 'too much memory for subscriptions',
    spec: { clients: { subscriptionMebibytes: 129 } },
    message: /spec\.clients\.subscriptionMebibytes.*less than or equal to 128/,
  },
  { why: 'no threads', spec: { threads: 0 }, message: /spec\.threads.*greater than or equal to 1/ },
  {
    why: 'more threads than fit into the memory',
    spec: { threads: 16, resources: memory('512Mi') },
    message:
      /resources\.limits\.memory is too small for so many threads.*raise the limit or lower threads/,
  },
  {
    why: 'no connections of clients',
    spec: { clients: { maxConnections: 0 } },
    message: /spec\.clients\.maxConnections.*greater than or equal to 1/,
  },
  {
    why: 'an unknown level of log lines',
    spec: { logLevel: 'verbose' },
    message: /spec\.logLevel.*"trace", "debug", "info", "warn", "error"/,
  },
  {
    why: 'more than all of the memory',
    spec: { memory: { budgetPercent: 91 } },
    message: /spec\.memory\.budgetPercent.*less than or equal to 90/,
  },
  {
    why: 'an unknown eviction policy',
    spec: { memory: { whenFull: 'Evict' } },
    message:
      /spec\.memory\.whenFull: Unsupported value: "Evict": supported values: "Refuse", "EvictLRU"/,
  },
  {
    why: 'a promise that is too short',
    spec: { failover: { promiseMilliseconds: 10 } },
    message: /promiseMilliseconds must be at least 200: .*would cause a failover; raise it/,
  },
  {
    why: 'a promise that is too long',
    spec: { failover: { promiseMilliseconds: 120_000 } },
    message: /promiseMilliseconds must be at most 60000:.*for longer than a minute; lower it/,
  },
  {
    why: 'a field of a later release',
    spec: { persistence: { mode: 'Log', snapshots: true } },
    message: /unknown field "spec\.persistence\.snapshots"/,
  },
  {
    why: 'hibernation without volumes',
    spec: { hibernate: true },
    message: /hibernate needs persistence\.mode Log: without volumes, all data is lost/,
  },
  {
    why: 'a volume that is too small',
    spec: {
      persistence: { mode: 'Log', volumeClaim: { size: '1Gi' } },
      resources: memory('1Gi'),
    },
    message: /volumeClaim\.size must be at least twice resources\.limits\.memory/,
  },
  {
    why: 'an impossible name of a StorageClass',
    spec: { persistence: { mode: 'Log', volumeClaim: { storageClassName: 'Fast SSD' } } },
    message: /storageClassName: Invalid value: "Fast SSD"/,
  },
  {
    why: 'an unknown reaction to a total loss',
    spec: { failover: { totalLoss: 'Ignore' } },
    message: /totalLoss: Unsupported value: "Ignore": supported values: "Hold", "Reset"/,
  },
  {
    why: 'an unknown type of Service',
    spec: { service: { type: 'ExternalName' } },
    message: /spec\.service\.type: Unsupported value: "ExternalName"/,
  },
  {
    why: 'one address family and two',
    spec: { service: { ipFamilyPolicy: 'SingleStack', ipFamilies: ['IPv4', 'IPv6'] } },
    message: /SingleStack takes one of service\.ipFamilies/,
  },
  {
    why: "the operator's own annotations",
    spec: { service: { annotations: { 'rdb.dev/cluster': 'other' } } },
    message: /annotations rdb\.dev\/\* are the operator's own; use another prefix/,
  },
  {
    why: "the operator's own labels",
    spec: { podMetadata: { labels: { 'app.kubernetes.io/name': 'mine' } } },
    message: /labels app\.kubernetes\.io\/\* and rdb\.dev\/\* are the operator's own/,
  },
  {
    why: "the operator's own labels on a Service",
    spec: { service: { labels: { 'app.kubernetes.io/component': 'mine' } } },
    message: /labels app\.kubernetes\.io\/\* and rdb\.dev\/\* are the operator's own/,
  },
  {
    why: 'a label with blanks',
    spec: { podMetadata: { labels: { 'my label': 'x' } } },
    message: /the name of a label is made of/,
  },
  {
    why: 'root',
    spec: { podSecurityContext: { runAsUser: 0 } },
    message: /runAsUser must not be 0: nodes never run as root/,
  },
  {
    why: 'perhaps root',
    spec: { podSecurityContext: { runAsNonRoot: false } },
    message: /runAsNonRoot must not be false/,
  },
  {
    why: 'clients from nowhere',
    spec: { clients: { from: [] } },
    message: /clients\.from must not be empty: nobody could connect; name who may, or leave it out/,
  },
  {
    why: 'a source with a pod and an address',
    spec: { clients: { from: [{ podSelector: {}, ipBlock: { cidr: '10.0.0.0/8' } }] } },
    message: /a source is either an ipBlock, or a podSelector/,
  },
  {
    why: 'an empty source',
    spec: { monitoring: { from: [{}] } },
    message: /a source is either an ipBlock, or a podSelector/,
  },
  {
    why: 'an address for a network',
    spec: { monitoring: { from: [{ ipBlock: { cidr: '10.0.0.1' } }] } },
    message: /ipBlock\.cidr must be a network such as 10\.0\.0\.0\/8/,
  },
  {
    why: 'an exception outside of the network',
    spec: { clients: { from: [{ ipBlock: { cidr: '10.0.0.0/8', except: ['11.0.0.0/16'] } }] } },
    message: /ipBlock\.except must hold networks that are smaller than ipBlock\.cidr and within it/,
  },
  {
    why: 'a typo in a selector',
    spec: { clients: { from: [{ podSelector: { matchLabel: { app: 'shop' } } }] } },
    message: /unknown field "spec\.clients\.from\[0\]\.podSelector\.matchLabel"/,
  },
  {
    why: 'a condition without values',
    spec: {
      clients: { from: [{ podSelector: { matchExpressions: [{ key: 'app', operator: 'In' }] } }] },
    },
    message: /the operators In and NotIn need values/,
  },
  {
    why: 'an unknown kind of NetworkPolicy',
    spec: { networkPolicy: 'Strict' },
    message: /networkPolicy: Unsupported value: "Strict": supported values: "Managed", "None"/,
  },
  {
    why: 'a name that is too long',
    name: 'a'.repeat(53),
    spec: {},
    message: /at most 52 characters/,
  },
  {
    why: 'a name that belongs to a Service of another cluster',
    name: 'demo-nodes',
    spec: {},
    message: /must not end in -nodes/,
  },
  ...wrongStores((from) => ({ restoreFrom: { from } })),
  {
    why: 'a word for the name of a backup',
    spec: { restoreFrom: { rdbBackup: 'nightly', backup: 'latest' } },
    message: /a backup has a name such as/,
  },
  { why: 'an invalid name for a Service', name: '1st', spec: {}, message: /starts with a letter/ },
  ...['rdb dev', 'https://rdb.dev/r-db:1', 'rdb.dev/R-DB:1', 'rdb.dev/r-db:'].map((image) => ({
    ...{ why: `${image} for an image`, spec: { image } },
    message: /spec\.image.*an image is a name such as registry\.example\.com/,
  })),
];

/** Changes of an existing cluster. */
export const invalidChanges: readonly Row[] = [
  {
    why: 'another number of shards',
    spec: { shards: 32 },
    message: /shards is the number at the creation.*can't be changed/,
  },
  {
    why: 'to more copies than nodes',
    spec: { replicationFactor: 4 },
    message: /nodes must be at least replicationFactor/,
  },
  {
    why: 'to more copies in sync than copies',
    spec: { replicationFactor: 2, minInSyncReplicas: 3 },
    message: /minInSyncReplicas must not be above replicationFactor/,
  },
  {
    why: 'shards left out',
    spec: { shards: null },
    message: /shards is the number at the creation/,
  },
];

export const claim = { claimName: 'backups' };
export const invalidBackups: readonly Row[] = [
  ...wrongStores((to) => ({ to })).map((row) => ({ ...row, why: `with ${row.why}` })),
  {
    why: 'with two stores',
    spec: { to: { ...claim, s3: { bucket: 'backups', secretName: 'login' } } },
    message: /name either s3 or claimName, and not both/,
  },
  {
    why: 'of a cluster in another namespace',
    spec: { to: claim, cluster: 'default/demo' },
    message: /spec\.cluster in body should match/,
  },
  {
    why: 'at a time of the day',
    spec: { to: claim, schedule: '03:00' },
    message: /a schedule has five fields: minute, hour/,
  },
  {
    why: 'that is made once and deletes others',
    spec: { to: claim, keep: 7 },
    message: /keep needs a schedule/,
  },
  {
    why: 'with a name of two parts',
    name: 'my.backup',
    spec: { to: claim },
    message: /at most 52 characters and no dots/,
  },
];

const server = { name: 'old-redis', key: 'url' };
const dump = { claimName: 'dumps', path: 'dump.rdb' };
export const invalidImports: readonly Row[] = [
  { why: 'without a source', spec: {}, message: /name either server or file, and not both/ },
  {
    why: 'into a cluster with an impossible name',
    spec: { server, cluster: '..' },
    message: /spec\.cluster in body should match/,
  },
  {
    why: 'with an absolute path',
    spec: { file: { ...dump, path: '/dump.rdb' } },
    message: /a path is relative to the volume/,
  },
  {
    why: 'with two sources',
    spec: { server, file: dump },
    message: /name either server or file, and not both/,
  },
  {
    why: 'of a file that should pause writes',
    spec: { file: dump, cutOver: true },
    message: /cutOver needs a server/,
  },
  {
    why: 'with a negative offset of the databases',
    spec: { server, databaseOffset: -1 },
    message: /spec\.databaseOffset in body should be greater than or equal to 0/,
  },
  {
    why: 'with an offset that leaves no database',
    spec: { server, databaseOffset: 16 },
    message: /spec\.databaseOffset in body should be less than or equal to 15/,
  },
];
