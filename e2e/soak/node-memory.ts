/** Reads the memory of a node, as the kernel and the node itself report it. */
import { readFileSync } from 'node:fs';
import { limits as replicationLimits } from '@r-db/node/replication/limits.ts';
import { ConnectionLost, RecordedConnection } from '../history/recorded-connection.ts';
import { soakLimits } from './limits.ts';

/**
 * Returns the largest resident memory that a process has had, in bytes. Returns `undefined` if the
 * process has ended. Linux only.
 */
export function peakResidentBytes(pid: number): number | undefined {
  try {
    const found = /^VmHWM:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'));
    return found === null ? undefined : Number(found[1]) * 1024;
  } catch {
    return undefined;
  }
}

/**
 * Returns the used share of the memory that writes can fill, or `undefined` if the node does not
 * answer in time. It asks the Redis port, because `/metrics` can be a second old. Two long commands
 * fill a quarter of a node for 50 ms, so only its recent peak explains the refusals of that time.
 */
export async function readUsedShare(address: string): Promise<number | undefined> {
  const info = await readMemoryInfo(address);
  const [used, budget] = ['used_memory_recent_peak', 'maxmemory'].map((name) => {
    return new RegExp(`^${name}:(\\d+)`, 'm').exec(info ?? '')?.[1];
  });
  if (used === undefined || budget === undefined) return undefined;
  return Number(used) / (Number(budget) - replicationLimits.followerFreeBytesMin);
}

async function readMemoryInfo(address: string): Promise<string | undefined> {
  const timeoutMs = soakLimits.observeMs * 2;
  let connection: RecordedConnection | undefined;
  try {
    connection = await RecordedConnection.open(address, { timeoutMs });
    using _deadline = setTimeout(() => connection?.close(), timeoutMs);
    const reply = await connection.command(['INFO', 'memory']);
    return reply.kind === 'text' ? reply.text : undefined;
  } catch (error) {
    if (error instanceof ConnectionLost) return undefined;
    throw error;
  } finally {
    connection?.close();
  }
}
