/**
 * Runs recorded clients in a process of its own.
 *
 * It reports on standard output, one word for each line: `ready` when every shard has answered
 * once. It reads commands from standard input: `stop` (answers `stopped`), `read` (reads every
 * key, answers `read`), and `write` (writes the history to the file, and ends).
 */
import { writeFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { grpcConnect } from '../history/grpc-store.ts';
import { allKeys, shardKeys } from '../history/keys.ts';
import { grpcIntervalMs, respIntervalMs, stuckMs } from '../history/limits.ts';
import { toLines } from '../history/operation.ts';
import { Recorder } from '../history/recorder.ts';
import { commandForms, type RespPatience, respConnect } from '../history/resp-store.ts';

export interface HistoryTask {
  readonly protocol: 'resp' | 'grpc';
  /** Addresses of nodes, as `host:port` for the protocol. */
  readonly addresses: readonly string[];
  readonly shards: number;
  readonly prefix: string;
  readonly file: string;
  /** Interval between two operations of a task. Each protocol has its own default. */
  readonly intervalMs?: number;
  /** Time limits of operations. The gRPC client times its attempts itself. The default suits failovers. */
  readonly patience?: RespPatience | undefined;
}

const task = JSON.parse(process.argv[2] ?? '') as HistoryTask;
const { protocol, addresses, shards, prefix, file } = task;
const keys = shardKeys(prefix, shards);
const client =
  protocol === 'grpc'
    ? await grpcConnect(addresses, task.patience?.operationMs)
    : { connect: respConnect(addresses, task.patience, commandForms), close: async () => {} };
const recorder = new Recorder({
  name: protocol,
  connect: client.connect,
  keys,
  intervalMs: task.intervalMs ?? (protocol === 'grpc' ? grpcIntervalMs : respIntervalMs),
});
while (!recorder.hasReachedAllShards) await sleep(stuckMs);
printWord('ready');
for await (const line of createInterface({ input: process.stdin })) {
  if (line === 'stop') {
    await recorder.stop();
    printWord('stopped');
  } else if (line === 'read') {
    await recorder.readAll(allKeys(keys));
    printWord('read');
  } else if (line === 'write') {
    writeFileSync(file, toLines(recorder.history));
    await client.close();
    process.exit(0);
  }
}
// The parent process has ended, so nobody will ask for the history.
process.exit(1);

function printWord(word: string): void {
  process.stdout.write(`${word}\n`);
}
