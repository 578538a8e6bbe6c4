/**
 * Finds free ports for tests and benchmarks, whose processes open them a moment later.
 *
 * Port 0 doesn't help here. The system could give the same port to any new connection before the
 * process listens. So these ports are below the range that systems use for connections (Linux from
 * 32768, others from 49152). Each port is returned once, and each process begins at a different
 * one.
 */

import { canListen, type NodePorts, planPorts } from './cluster-ports.ts';
import { LocalClusterError } from './errors.ts';

const firstPort = 12_000;
const portCount = 15_000;
/** Processes often have neighbouring IDs, and a test process needs some hundred ports. */
const portsBetweenProcesses = 613;

let next = (process.pid * portsBetweenProcesses) % portCount;

/** Returns a port that is free and that no other caller gets. */
export async function freePort(): Promise<number> {
  for (let tried = 0; tried < portCount; tried++) {
    const port = nextPort();
    if (await canListen(port)) return port;
  }
  throw new LocalClusterError(`no port from ${firstPort} on is free`);
}

export async function freePorts(nodes: number): Promise<NodePorts[]> {
  const all: NodePorts[] = [];
  for (let node = 0; node < nodes; node++) {
    all.push({
      any: await freePort(),
      resp: await freePort(),
      sentinel: await freePort(),
      grpc: await freePort(),
      peer: await freePort(),
      metrics: await freePort(),
    });
  }
  return all;
}

/** Returns the first port `any` of a cluster whose ports (`planPorts`) are all free. */
export async function freeBase(nodes: number): Promise<number> {
  for (let tried = 0; tried < portCount; tried++) {
    const base = await freePort();
    for (let taken = 1; taken < nodes; taken++) nextPort();
    const ports = planPorts(base, nodes).flatMap((node) => Object.values(node) as number[]);
    const free = await Promise.all(ports.map((port) => canListen(port)));
    if (free.every(Boolean)) return base;
  }
  throw new LocalClusterError(`no ${nodes} ports in a row from ${firstPort} on are free`);
}

function nextPort(): number {
  const port = firstPort + next;
  next = (next + 1) % portCount;
  return port;
}
