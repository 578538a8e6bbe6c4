/**
 * Every setting of a node. `read.ts` reads them from all sources, `help.ts` prints them,
 * and `directory.ts` reloads those that are reloadable. A test compares
 * docs/configuration.md with this table.
 */
import { evictionPolicies } from '@r-db/proto/eviction-policies.ts';
import { parseExternalAddresses } from '@r-db/proto/external-addresses.ts';
import { peerKeysMax, replicationFactorMax } from '@r-db/proto/limits.ts';
import { peerKeyPattern } from '@r-db/proto/peer-keys.ts';
import { parseUsers } from '@r-db/proto/users.ts';
import { limits } from './limits.ts';
import { bytes, choice, flag, integer, required, type Setting, text } from './setting.ts';

const dnsName = /^[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$/;
const port = { min: 1, max: 65_535 } as const;

export const settings = {
  cluster: required(
    text({
      name: 'RDB_CLUSTER',
      type: 'DNS name of at most 52 characters',
      pattern: /^[a-z0-9]([a-z0-9-]{0,50}[a-z0-9])?$/,
      fallback: undefined,
      meaning: 'Name of the RDbCluster. The names of its Leases begin with it.',
    }),
  ),
  clusterId: required(
    text({
      name: 'RDB_CLUSTER_ID',
      type: 'letters, digits and dashes, at most 64',
      pattern: /^[A-Za-z0-9-]{1,64}$/,
      fallback: undefined,
      meaning: 'metadata.uid of the RDbCluster. Nodes refuse connections from other clusters.',
    }),
  ),
  namespace: text({
    name: 'RDB_NAMESPACE',
    type: 'DNS name',
    pattern: dnsName,
    fallback: 'default',
    meaning: 'Kubernetes namespace of the Leases.',
  }),
  node: required(
    text({
      name: 'RDB_NODE',
      type: 'name that ends with the ordinal, such as demo-0',
      pattern: /^[a-z0-9][a-z0-9-]{0,61}-\d{1,5}$/,
      fallback: undefined,
      meaning: 'Name of this node, which is the name of its pod.',
    }),
  ),
  podUid: text({
    name: 'RDB_POD_UID',
    type: 'letters, digits and dashes, at most 64',
    pattern: /^[A-Za-z0-9-]{1,64}$/,
    fallback: '',
    defaultText: 'empty',
    meaning: 'metadata.uid of the pod. It distinguishes a restarted container from a new pod.',
  }),
  shards: required(
    integer({
      name: 'RDB_SHARDS',
      min: 1,
      max: limits.shardsMax,
      fallback: undefined,
      meaning:
        'Number of shards at the creation of the cluster. It must be the same on every node.',
    }),
  ),
  hashSeed: required(
    text({
      name: 'RDB_HASH_SEED',
      type: '16 hexadecimal digits',
      pattern: /^[0-9a-fA-F]{16}$/,
      secret: true,
      fallback: undefined,
      meaning:
        "Seed of the cluster's hash function. It must be the same on every node, and secret.",
    }),
  ),
  threads: integer({
    name: 'RDB_THREADS',
    min: 1,
    max: limits.threadsMax,
    fallback: undefined,
    defaultText: 'the CPU limit of the container, rounded up, else 1',
    meaning: 'Number of data threads. Each accepts connections and executes commands.',
  }),
  bindAddress: text({
    name: 'RDB_BIND_ADDRESS',
    type: 'IP address',
    pattern: /^[0-9a-fA-F.:]{2,45}$/,
    fallback: '::',
    meaning: 'Address that all ports listen on. `::` is every address, including IPv4.',
  }),
  advertiseHost: text({
    name: 'RDB_ADVERTISE_HOST',
    type: 'DNS name or IP address',
    pattern: /^[A-Za-z0-9.:-]{1,253}$/,
    fallback: undefined,
    defaultText: 'the name of the node',
    meaning: 'Host name of this node for clients and other nodes, in redirects and in its Lease.',
  }),
  respPort: integer({
    name: 'RDB_RESP_PORT',
    ...port,
    fallback: 6379,
    meaning:
      'Port `direct` of the Redis protocol, for cluster clients. It redirects to other nodes.',
  }),
  anyPort: integer({
    name: 'RDB_ANY_PORT',
    ...port,
    fallback: 6380,
    meaning: 'Port `any` of the Redis protocol, for all clients. It executes every command.',
  }),
  sentinelPort: integer({
    name: 'RDB_SENTINEL_PORT',
    ...port,
    fallback: 26_379,
    meaning:
      'Port `sentinel`, for clients of Redis Sentinel. It has no data, and needs no password.',
  }),
  externalPort: integer({
    name: 'RDB_EXTERNAL_PORT',
    ...port,
    fallback: 6381,
    meaning:
      'Port `external`: the same as `any`, for clients outside of Kubernetes. Open if RDB_EXTERNAL_ADDRESSES is set.',
  }),
  externalNodePort: integer({
    name: 'RDB_EXTERNAL_NODE_PORT',
    ...port,
    fallback: 6382,
    meaning:
      'The same as `direct`, for the external address of this node alone. Its redirects name external addresses.',
  }),
  externalAddresses: {
    ...text({
      name: 'RDB_EXTERNAL_ADDRESSES',
      type: 'HOST:PORT, perhaps followed by ,NODE=HOST:PORT for each node',
      pattern: /^/,
      reloadable: true,
      fallback: '',
      defaultText: 'none',
      meaning: 'Addresses that CLUSTER and SENTINEL name to clients of the port `external`.',
    }),
    parse: (raw: string) =>
      raw === '' || parseExternalAddresses(raw) !== undefined
        ? { value: raw }
        : { expected: 'HOST:PORT, perhaps followed by ,NODE=HOST:PORT for each node' },
  },
  grpcPort: integer({ name: 'RDB_GRPC_PORT', ...port, fallback: 7379, meaning: 'Port of gRPC.' }),
  peerPort: integer({
    name: 'RDB_PEER_PORT',
    ...port,
    fallback: 8379,
    meaning: 'Port for messages between nodes.',
  }),
  metricsPort: integer({
    name: 'RDB_METRICS_PORT',
    ...port,
    fallback: 9121,
    meaning: 'Port for HTTP: /metrics, /healthz, /readyz.',
  }),
  memoryLimit: bytes({
    name: 'RDB_MEMORY_LIMIT',
    min: 1,
    max: Number.MAX_SAFE_INTEGER,
    fallback: undefined,
    defaultText: "the container's limit, else the machine's memory",
    meaning: `Memory limit of the whole process. At least ${limits.memoryLimitBytesMin / 2 ** 20}Mi.`,
  }),
  memoryBudgetPercent: integer({
    name: 'RDB_MEMORY_BUDGET_PERCENT',
    min: 10,
    max: 90,
    fallback: 75,
    meaning: 'Maximum share of the memory limit for data.',
  }),
  whenFull: choice({
    name: 'RDB_WHEN_FULL',
    of: evictionPolicies,
    fallback: 'Refuse',
    reloadable: true,
    meaning:
      'What happens to writes when the memory for data is full: they are refused, or keys are evicted.',
  }),
  notifyKeyspaceEvents: text({
    name: 'RDB_NOTIFY_KEYSPACE_EVENTS',
    fallback: '',
    defaultText: 'none',
    pattern: /^[Ag$lshzxetdnKEm]*$/,
    type: 'letters of notify-keyspace-events in Redis (Ag$lshzxetdnKEm)',
    reloadable: true,
    meaning:
      'Events of keys that the node publishes as messages. `CONFIG SET` can change them until this setting changes.',
  }),
  compression: choice({
    name: 'RDB_COMPRESSION',
    of: ['Automatic', 'Disabled'],
    fallback: 'Disabled',
    reloadable: true,
    meaning:
      'Whether the node compresses values of 64 bytes to 16 KiB, UUIDs and hexadecimal digits, where it saves memory.',
  }),
  transactions: choice({
    name: 'RDB_TRANSACTIONS',
    of: ['OneSlot', 'PerSlot'],
    fallback: 'OneSlot',
    reloadable: true,
    meaning:
      'Whether MULTI on the port `any` refuses keys in several slots of database 0, or runs one transaction for each slot.',
  }),
  totalLoss: choice({
    name: 'RDB_TOTAL_LOSS',
    of: ['Reset', 'Hold'],
    fallback: 'Reset',
    reloadable: true,
    meaning:
      'Whether a shard starts again empty after the loss of its last copy, or waits for a person.',
  }),
  minInSyncReplicas: integer({
    name: 'RDB_MIN_IN_SYNC_REPLICAS',
    min: 1,
    max: replicationFactorMax,
    fallback: 1,
    reloadable: true,
    meaning:
      'Number of copies, including the leader, that must be in sync before a shard accepts writes.',
  }),
  promiseMilliseconds: integer({
    name: 'RDB_PROMISE_MILLISECONDS',
    min: limits.promiseMillisecondsMin,
    max: limits.promiseMillisecondsMax,
    fallback: 1000,
    reloadable: true,
    meaning: 'Duration of a promise. A command waits for its shard at most this long.',
  }),
  copyBandwidth: bytes({
    name: 'RDB_COPY_BANDWIDTH',
    min: limits.copyBandwidthBytesMin,
    max: limits.copyBandwidthBytesMax,
    fallback: limits.copyBandwidthBytesMax,
    reloadable: true,
    meaning:
      'Bytes per second that this node sends at most for copies on other nodes. Clients come first in any case.',
  }),
  dataDirectory: text({
    name: 'RDB_DATA_DIRECTORY',
    type: 'path',
    pattern: /^.{1,4000}$/,
    fallback: undefined,
    meaning: 'Folder in which the node stores its data, so that it survives the end of all nodes.',
  }),
  dataSync: choice({
    name: 'RDB_DATA_SYNC',
    of: ['EverySecond', 'Always'],
    fallback: 'EverySecond',
    meaning:
      'With RDB_DATA_DIRECTORY: Always: a write is confirmed only after all in-sync copies have synced it. EverySecond: the syncs follow soon.',
  }),
  leases: text({
    name: 'RDB_LEASES',
    type: 'kubernetes | socket:<path>',
    pattern: /^(kubernetes|socket:.{1,200})$/,
    fallback: 'kubernetes',
    meaning: 'Where the Leases are: in the API server, or at the socket of a local cluster.',
  }),
  configurationDirectory: text({
    name: 'RDB_CONFIG_DIRECTORY',
    type: 'path',
    pattern: /^.{1,4000}$/,
    fallback: undefined,
    meaning: 'Mounted ConfigMap with one file for each setting. Only reloadable settings.',
  }),
  secretsDirectory: text({
    name: 'RDB_SECRETS_DIRECTORY',
    type: 'path',
    pattern: /^.{1,4000}$/,
    fallback: undefined,
    meaning: 'Mounted Secret with one file for each setting. Only secret settings.',
  }),
  peerKey: required(
    text({
      name: 'RDB_PEER_KEY',
      type: `64 hexadecimal digits; up to ${peerKeysMax} such keys, separated by commas`,
      pattern: peerKeyPattern,
      secret: true,
      reloadable: true,
      fallback: undefined,
      meaning: 'Key with which the nodes of a cluster and its operator authenticate each other.',
    }),
  ),
  users: {
    ...text({
      name: 'RDB_USERS',
      type: 'JSON',
      pattern: /^/,
      reloadable: true,
      fallback: '',
      defaultText: 'none',
      meaning:
        'Users with their rights. They must log in if there is a password directory or a password.',
    }),
    parse: (raw: string) => {
      const users = parseUsers(raw);
      return typeof users === 'string' ? { expected: users } : { value: raw };
    },
  },
  passwordsDirectory: text({
    name: 'RDB_PASSWORDS_DIRECTORY',
    type: 'path',
    pattern: /^.{1,4000}$/,
    fallback: undefined,
    meaning: 'Mounted Secrets with one file for each user, which contains the password.',
  }),
  password: text({
    name: 'RDB_PASSWORD',
    type: 'text of at least 1 character',
    pattern: /^.{1,512}$/s,
    secret: true,
    reloadable: true,
    fallback: undefined,
    meaning: 'Password of the user `default`, who can do everything unless `RDB_USERS` lists it.',
  }),
  tlsDirectory: text({
    name: 'RDB_TLS_DIRECTORY',
    type: 'path',
    pattern: /^.{1,4000}$/,
    fallback: undefined,
    meaning:
      'Mounted Secret with `tls.crt`, `tls.key` and `ca.crt`. With it, clients must use TLS.',
  }),
  tlsClientCertificates: choice({
    name: 'RDB_TLS_CLIENT_CERTIFICATES',
    of: ['None', 'Optional', 'Required'],
    fallback: 'None',
    reloadable: true,
    meaning: 'Whether clients need a certificate that `ca.crt` has signed.',
  }),
  tlsPlainConnections: choice({
    name: 'RDB_TLS_PLAIN_CONNECTIONS',
    of: ['Refused', 'Accepted'],
    fallback: 'Refused',
    reloadable: true,
    meaning: 'Whether clients can also connect without TLS, while they change to it.',
  }),
  logLevel: choice({
    name: 'RDB_LOG_LEVEL',
    of: ['info', 'trace', 'debug', 'warn', 'error', 'fatal', 'silent'],
    fallback: 'info',
    reloadable: true,
    meaning: 'Lowest level of printed log lines.',
  }),
  shutdownGraceSeconds: integer({
    name: 'RDB_SHUTDOWN_GRACE_SECONDS',
    min: 1,
    max: limits.shutdownGraceSecondsMax,
    fallback: 30,
    meaning:
      'Time from SIGTERM until the end of the process. Must be shorter than the grace period of the pod.',
  }),
  keyBytesMax: bytes({
    name: 'RDB_KEY_BYTES_MAX',
    min: 1,
    max: limits.keyBytesMax,
    fallback: limits.keyBytesMax,
    meaning: 'Maximum length of a key.',
  }),
  valueBytesMax: bytes({
    name: 'RDB_VALUE_BYTES_MAX',
    min: 1024,
    max: limits.valueBytesMax,
    fallback: 16 * 2 ** 20,
    meaning: 'Maximum length of a value.',
  }),
  scriptLimitFactor: integer({
    name: 'RDB_SCRIPT_LIMIT_FACTOR',
    min: 1,
    max: limits.scriptLimitFactorMax,
    fallback: 1,
    meaning:
      'Multiplies the time and the memory of a script, and the time of a transaction. A promise should have 250 ms times this factor. A higher factor needs a higher memory limit.',
  }),
  subscriptionMebibytes: integer({
    name: 'RDB_SUBSCRIPTION_MEBIBYTES',
    min: 1,
    max: limits.subscriptionMebibytesMax,
    fallback: undefined,
    defaultText: '1/128 of the memory limit, divided by the data threads, at most 32',
    meaning:
      'MiB of each data thread for subscriptions, and for the names of keys that clients cache. If you set it, the node reserves four times as much.',
  }),
  connectionsMax: integer({
    name: 'RDB_CONNECTIONS_MAX',
    min: 1,
    max: limits.connectionsMax,
    fallback: 10_000,
    reloadable: true,
    meaning: 'Maximum number of RESP connections of the node. Further ones are refused.',
  }),
  perShardMetrics: flag({
    name: 'RDB_PER_SHARD_METRICS',
    fallback: true,
    reloadable: true,
    meaning: 'Whether /metrics contains keys, leader, epoch and in-sync replicas of every shard.',
  }),
} as const;

export type SettingKey = keyof typeof settings;
type ValueOf<S> = S extends Setting<infer T> ? T : never;

/** The values of all settings. Plain data, because it is copied to the data threads. */
export type Settings = { readonly [K in SettingKey]: ValueOf<(typeof settings)[K]> };

export const settingKeys = Object.keys(settings) as readonly SettingKey[];
export const keyByName: ReadonlyMap<string, SettingKey> = new Map(
  settingKeys.map((key) => [settings[key].name, key]),
);
