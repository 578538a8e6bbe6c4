/**
 * A data thread with many keys that measures the longest turn of its event loop. It measures
 * processor time, so other work on the machine changes little.
 */
import { parentPort, workerData } from 'node:worker_threads';
import { startGrpcServer } from '../../grpc/grpc-server.ts';
import { Sessions } from '../../replication/core/session-table.ts';
import { threadMicroseconds } from '../../scripts/processor-time.ts';
import type { StallOptions } from './measured-thread.ts';
import { ownTopology, serveResp } from './serve-resp.ts';

const port = parentPort;
if (port === null) throw new Error('this file runs in a worker');
const { keys, shards, budgetBytes } = workerData as StallOptions;
const served = await serveResp({ shards, budgetBytes });
const { engine } = served;

/** Fills the shard. All keys are in one slot, so that one command can name any of them. */
function fill(): void {
  const connection = engine.openConnection();
  for (let from = 0; from < keys; from += 2000) {
    let text = '';
    for (let index = from; index < Math.min(keys, from + 2000); index++) {
      const key = `{t}${index}`;
      text += `*3\r\n$3\r\nSET\r\n$${key.length}\r\n${key}\r\n$5\r\nvalue\r\n`;
    }
    const bytes = Buffer.from(text);
    engine.input.set(bytes);
    for (let at = 0; at < bytes.length; at = engine.result.consumed) {
      engine.execute(connection, engine.input.byteOffset, at, bytes.length, 0, Date.now(), 1);
    }
  }
  engine.closeConnection(connection);
}

const sessions = new Sessions();
const grpc = await startGrpcServer({
  ...served.services,
  figures: () => ({ uptimeMs: 0, connections: 0, anyPort: 0 }),
  otherLeader: () => undefined,
  sessions: () => sessions,
  isReplicated: () => false,
  readCopy: () => 'elsewhere',
  requestMove: async () => undefined,
  handOver: async () => undefined,
  onUnrecorded: () => undefined,
  host: '127.0.0.1',
  port: 0,
  connectionsMax: 1000,
  callBytesMax: 256 * 2 ** 20,
  onCutOff: () => undefined,
  onRefused: () => undefined,
  onFault: () => undefined,
});

let longestMicroseconds = 0;
let before = 0;
let nextTurn: NodeJS.Immediate | undefined;
/** This keeps a processor busy, so it only runs during a measurement. */
function measure(): void {
  const now = threadMicroseconds();
  longestMicroseconds = Math.max(longestMicroseconds, now - before);
  before = now;
  nextTurn = setImmediate(measure);
}

/**
 * Gives neighbouring shards different leaders, which makes the answers about slots as long as
 * possible.
 */
function scatterLeaders(): void {
  const topology = ownTopology(shards, { host: '127.0.0.1', port: served.port }, 2);
  const [own] = topology.nodes;
  if (own === undefined) return;
  const others = ['demo-1', 'demo-2'].map((name, index) => ({
    ...own,
    name,
    id: String(index).repeat(40),
  }));
  served.topology.set({
    ...topology,
    nodes: [own, ...others],
    shards: topology.shards.map((shard) => ({ ...shard, leader: `demo-${shard.shard % 3}` })),
  });
}

fill();
// As in a real node, slow calls end early.
engine.readMonotonicMs = served.services.clock.monotonicMs;
scatterLeaders();
port.on('message', (order: 'start' | 'stop') => {
  clearImmediate(nextTurn);
  port.postMessage(longestMicroseconds / 1000);
  // Otherwise the pages of removed collections fill the memory if many measurements are repeated.
  while (engine.sweep(engine.shardNumbers(), 1000, Date.now()) > 0);
  longestMicroseconds = 0;
  before = threadMicroseconds();
  if (order === 'start') measure();
});
port.postMessage({ respPort: served.port, grpcPort: grpc.port });
