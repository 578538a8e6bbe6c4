/** The ports of a local cluster. */

import { createServer } from 'node:net';
import { LocalClusterError } from './errors.ts';

export const localhost = '127.0.0.1';
export const defaultPort = 6379;

export interface NodePorts {
  /** Redis protocol for all clients. */
  readonly any: number;
  /** Redis protocol for cluster clients. */
  readonly resp: number;
  /** For clients of Redis Sentinel. */
  readonly sentinel: number;
  readonly grpc: number;
  readonly peer: number;
  readonly metrics: number;
}

/** Distances from a node's port `any`, so that the first node has 6379, 7379, 8379, 8879, 9121, 9379. */
const offsets = { grpc: 1_000, peer: 2_000, sentinel: 2_500, metrics: 2_742, resp: 3_000 } as const;
const portMax = 65_535;

/** Returns the ports of all nodes. Throws LocalClusterError if one would be above 65535. */
export function planPorts(base: number, nodes: number): NodePorts[] {
  if (base < 1 || base + offsets.resp + nodes - 1 > portMax) {
    const most = portMax - offsets.resp - nodes + 1;
    throw new LocalClusterError(`--port ${base}: it must be from 1 to ${most}`);
  }
  return Array.from({ length: nodes }, (_, ordinal) => ({
    any: base + ordinal,
    resp: base + offsets.resp + ordinal,
    sentinel: base + offsets.sentinel + ordinal,
    grpc: base + offsets.grpc + ordinal,
    peer: base + offsets.peer + ordinal,
    metrics: base + offsets.metrics + ordinal,
  }));
}

/** Throws LocalClusterError that names every port in use. */
export async function checkPorts(ports: readonly NodePorts[]): Promise<void> {
  const taken: string[] = [];
  for (const [ordinal, node] of ports.entries()) {
    for (const [use, port] of Object.entries(node)) {
      try {
        await tryListen(port);
      } catch (error) {
        const { code } = error as NodeJS.ErrnoException;
        taken.push(`${port} (${use} of node ${ordinal}: ${code ?? String(error)})`);
      }
    }
  }
  if (taken.length > 0) {
    throw new LocalClusterError(
      `ports of ${localhost} are not free: ${taken.join(', ')}. Choose others with --port`,
    );
  }
}

/** Returns whether the port is free. */
export async function canListen(port: number): Promise<boolean> {
  return await tryListen(port).then(
    () => true,
    () => false,
  );
}

/** Opens a port and closes it. */
async function tryListen(port: number): Promise<void> {
  const server = createServer();
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen({ port, host: localhost, exclusive: true }, resolve);
  });
  await new Promise<void>((resolve) => server.close(() => resolve()));
}
