/** Metrics of clients: their commands, connections and messages. */
import { commands } from '../engine/redis-commands.ts';
import type { MetricDefinition, MetricSources, Sample } from './metric-definition.ts';
import { durationSamples, one, threadCounter, threadGauge } from './samples.ts';

export const clientMetrics: readonly MetricDefinition[] = [
  {
    name: 'rdb_commands_total',
    type: 'counter',
    labels: ['command', 'result'],
    help: 'Commands executed, by name and by result (ok, error). On the port any, it counts the parts that leaders execute, such as one DBSIZE for each shard.',
    read: readCommands,
  },
  {
    name: 'rdb_command_duration_seconds',
    type: 'histogram',
    labels: [],
    help: 'Time from the arrival of a command until its reply is ready, including the wait for its shard. Commands that arrive together have the same time.',
    read: ({ statistics }) =>
      durationSamples('rdb_command_duration_seconds', {
        counts: (bucket) => statistics.bucket(bucket),
        seconds: statistics.sum('durationSeconds'),
      }),
  },
  {
    name: 'rdb_connections',
    type: 'gauge',
    labels: ['protocol'],
    help: 'Open client connections, by protocol (resp, grpc).',
    read: ({ statistics }) => [
      { labels: { protocol: 'resp' }, value: statistics.connections() },
      { labels: { protocol: 'grpc' }, value: statistics.sum('grpcConnections') },
    ],
  },
  {
    name: 'rdb_connections_max',
    type: 'gauge',
    labels: [],
    help: 'RESP connections that the node accepts at the same time: RDB_CONNECTIONS_MAX, or fewer if its memory does not suffice.',
    read: ({ connectionsMax }) => one(connectionsMax),
  },
  threadCounter('connectionsAccepted', {
    name: 'rdb_connections_accepted_total',
    help: 'Accepted RESP connections.',
  }),
  threadCounter('connectionsRefused', {
    name: 'rdb_connections_refused_total',
    help: 'RESP and gRPC connections that were refused because of their limits or full memory.',
  }),
  {
    name: 'rdb_failed_logins_total',
    type: 'counter',
    labels: ['reason'],
    help: 'Logins that failed: the user or the password was wrong, or there were too many failures before and nothing was checked.',
    read: ({ statistics }) => [
      { labels: { reason: 'password' }, value: statistics.sum('failedLogins') },
      { labels: { reason: 'limit' }, value: statistics.sum('refusedLogins') },
    ],
  },
  {
    name: 'rdb_certificate_expires_timestamp_seconds',
    type: 'gauge',
    labels: [],
    help: 'When the TLS certificate for clients expires. Missing without TLS.',
    read: ({ certificateExpiresMs: expires }) => (expires === undefined ? [] : one(expires / 1000)),
  },
  threadCounter('slowConsumers', {
    name: 'rdb_slow_consumers_total',
    help: 'Connections that were closed because their client did not read its replies, or filled the buffers of the kernel. It also counts each gRPC call that was reset because its client sent or read too slowly.',
  }),
  threadCounter('slowSenders', {
    name: 'rdb_slow_senders_total',
    help: 'Connections that were closed because the rest of a command did not arrive in time, or because others needed the memory.',
  }),
  threadCounter('protocolErrors', {
    name: 'rdb_protocol_errors_total',
    help: 'Connections that were closed because a frame violated the protocol or a limit.',
  }),
  threadCounter('overloads', {
    name: 'rdb_overloads_total',
    help: 'Commands that were refused with BUSY because a queue or a buffer was full.',
  }),
  {
    name: 'rdb_aborted_scripts_total',
    type: 'counter',
    labels: ['reason'],
    help: 'Scripts that were undone and failed, by reason: time (too much processor time), memory (too much data in one script, or a full node).',
    read: ({ statistics }) => [
      { labels: { reason: 'time' }, value: statistics.sum('slowScripts') },
      { labels: { reason: 'memory' }, value: statistics.sum('largeScripts') },
    ],
  },
  threadCounter('forwardedRequests', {
    name: 'rdb_forwarded_requests_total',
    help: 'Requests of clients on the port any that this node sent to other nodes. A request contains one or more commands.',
  }),
  threadCounter('repeatedRequests', {
    name: 'rdb_repeated_requests_total',
    help: 'Attempts of such requests that must be repeated, because the shard had no leader or the node had no room for the replies.',
  }),
  threadCounter('failedRequests', {
    name: 'rdb_failed_requests_total',
    help: 'Requests on the port any that this node gave up, for example without a leader. rdb_commands_total lacks these errors. Reads of a pipeline can count again one by one.',
  }),
  threadGauge('forwardingRoomBytes', {
    name: 'rdb_forwarding_room_bytes',
    help: 'Used bytes of the room and the reserve for commands that wait for their replies on the port any. An excess does not count. They are a part of the kind input of rdb_memory_bytes.',
  }),
  threadGauge('spooledBytes', {
    name: 'rdb_spooled_bytes',
    help: 'Memory for the commands of long pipelines whose clients do not read yet. It is a part of the kind used of rdb_memory_bytes.',
  }),
  threadGauge('subscriptionBytes', {
    name: 'rdb_subscription_bytes',
    help: 'Memory for the subscriptions of clients, without the names of keys that they cache.',
  }),
  {
    name: 'rdb_subscription_max_bytes',
    type: 'gauge',
    labels: [],
    help: 'Limit of rdb_subscription_bytes. Further subscriptions get -OOM, also if one thread uses 128 MiB. RDB_SUBSCRIPTION_MEBIBYTES raises it.',
    read: ({ subscriptionBytesMax }) => one(subscriptionBytesMax),
  },
  {
    name: 'rdb_queued_message_bytes',
    type: 'gauge',
    labels: [],
    help: 'Messages and keyspace events that wait for their delivery at this node, without the unread output of clients. With too many, publishers wait, and messages of other nodes are dropped.',
    // A thread can deliver a new message between the two sums.
    read: ({ statistics }) =>
      one(Math.max(0, statistics.sum('queuedBytes') - statistics.sum('deliveredBytes'))),
  },
  threadCounter('droppedMessages', {
    name: 'rdb_dropped_messages_total',
    help: 'Messages of publish/subscribe that were dropped, because a node or its subscribers took them too slowly, or because some patterns took too long.',
  }),
  threadCounter('inputBytes', {
    name: 'rdb_received_bytes_total',
    help: 'Bytes received from RESP clients.',
  }),
  threadCounter('outputBytes', {
    name: 'rdb_sent_bytes_total',
    help: 'Bytes sent to RESP clients.',
  }),
  threadGauge('blockedClients', {
    name: 'rdb_blocked_connections',
    help: 'Connections that wait for elements, as with BLPOP or XREAD BLOCK. These are usually the idle workers of a queue.',
  }),
  threadGauge('parked', {
    name: 'rdb_parked_connections',
    help: 'Connections whose next command waits for its shard.',
  }),
  threadCounter('parkTimeouts', {
    name: 'rdb_park_timeouts_total',
    help: 'Commands that failed because they waited too long for their shard.',
  }),
];

function readCommands({ engine, statistics }: MetricSources): readonly Sample[] {
  const engineRows = engine.commandStatistics();
  const samples = commands.flatMap((row, index) => {
    const inServer = statistics.command(index);
    const inEngine = row.runs === 'server' ? undefined : engineRows[index];
    const calls = (inEngine?.calls ?? 0) + inServer.calls;
    const errors = (inEngine?.errors ?? 0) + inServer.errors;
    const command = row.name.toLowerCase();
    return [
      { labels: { command, result: 'ok' }, value: calls - errors },
      { labels: { command, result: 'error' }, value: errors },
    ];
  });
  const unknown = statistics.sum('unknownCommands');
  return [...samples, { labels: { command: 'unknown', result: 'error' }, value: unknown }];
}
