/** Finds the memory of each connection in the table of TCP sockets. Its format is that of proc_net(5). */
import { limits } from './limits.ts';

/** The bytes that the kernel keeps for one connection. */
export interface KernelQueue {
  /** Identifies the socket. It is 0 if the process has closed it, or has not accepted it yet. */
  readonly inode: number;
  /** Output that the peer has not acknowledged, and input that the process has not read. */
  readonly bytes: number;
  /** The peer has no room for further output, because it doesn't read. */
  readonly isStalled: boolean;
}

const listeningState = '0A';
const zeroWindowTimer = '04';
const emptyQueues = '00000000:00000000';

/**
 * Returns the connections in the text of /proc/net/tcp that have waiting bytes and one of these local ports.
 * Each gets its share of `chargedBytes`, because short segments need several times the memory of their content.
 */
export function parseQueues(
  table: string,
  ports: readonly number[],
  chargedBytes = 0,
): KernelQueue[] {
  const { idle = [], busy = [] } = Object.groupBy(table.split('\n'), (line) =>
    line.includes(emptyQueues) ? 'idle' : 'busy',
  );
  const isClient = ({ port }: SocketRow): boolean => ports.includes(port);
  const all = busy.flatMap(parseRow);
  const clients = all.filter(isClient);
  const factor = Math.max(1, chargedBytes / (sumBytes(all) || 1));
  const queues = clients.map(({ inode, bytes, isStalled }) => ({
    inode,
    bytes:
      bytes * Math.min(factor, isStalled ? limits.stalledOverheadMax : limits.otherOverheadMax),
    isStalled,
  }));
  const otherBytes = (sumBytes(all) - sumBytes(clients)) * limits.otherOverheadMax;
  const hiddenBytes = chargedBytes - sumBytes(queues) - otherBytes;
  if (hiddenBytes <= limits.hiddenBytesMin) return queues;
  return [...queues, ...chargeIdle(idle.flatMap(parseRow).filter(isClient), hiddenBytes)];
}

/**
 * Divides the memory of segments that arrived out of order, which no queue shows.
 * An attacker needs many connections for that. So the addresses with the most connections get the largest shares.
 */
function chargeIdle(rows: readonly SocketRow[], hiddenBytes: number): KernelQueue[] {
  const open = rows.filter(({ inode }) => inode !== 0);
  const groups = [...Map.groupBy(open, ({ remoteHost }) => remoteHost).values()];
  const shareBytes = hiddenBytes / groups.reduce((sum, { length }) => sum + length ** 2, 0);
  return groups.flatMap((group) =>
    group.map(({ inode }) => ({ inode, bytes: shareBytes * group.length, isStalled: false })),
  );
}

interface SocketRow extends KernelQueue {
  readonly port: number;
  readonly remoteHost: string;
}

/** Returns nothing for headings and listeners. */
function parseRow(line: string): SocketRow[] {
  const [, local = '', remote = '', state, queues = '', timer = '', , , , inode] = line
    .trim()
    .split(/ +/);
  const bytes = parseHex(queues.slice(0, 8)) + parseHex(queues.slice(9));
  if (state === listeningState || Number.isNaN(bytes)) return [];
  const isStalled = timer.startsWith(zeroWindowTimer);
  const port = parseHex(local.slice(-4));
  return [{ inode: Number(inode), bytes, isStalled, port, remoteHost: remote.slice(0, -5) }];
}

export const sumBytes = (queues: readonly KernelQueue[]): number =>
  queues.reduce((sum, { bytes }) => sum + bytes, 0);

const parseHex = (text: string): number => Number(`0x${text}`);
