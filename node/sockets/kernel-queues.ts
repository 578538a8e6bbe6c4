/** Reads from Linux how many bytes wait in TCP sockets. The formats are those of proc_net(5). */
import { readFileSync } from 'node:fs';

/** The bytes that the kernel keeps for one connection. */
export interface KernelQueue {
  /** Identifies the socket. It is 0 if the process has closed it, or has not accepted it yet. */
  readonly inode: number;
  /** Output that the peer has not acknowledged, and input that the process has not read. */
  readonly bytes: number;
  /** The peer has no room for further output, because it doesn't read. */
  readonly isStalled: boolean;
}

export interface KernelQueues {
  /** The memory of all TCP sockets of the host. That takes microseconds. */
  readHostBytes(): number;
  /** The connections of clients with waiting bytes. That takes milliseconds. */
  listQueues(): KernelQueue[];
}

const listeningState = '0A';
const zeroWindowTimer = '04';
const emptyQueues = '00000000:00000000';

/** `ports`: those of the node for clients. On other systems than Linux, all sockets seem empty. */
export function observeKernelQueues(ports: readonly number[]): KernelQueues {
  const pageBytes = readNumber(/KernelPageSize:\s*(\d+) kB/, 'smaps') * 1024;
  return {
    readHostBytes: () => readNumber(/^TCP:.* mem (\d+)/m, 'net/sockstat') * pageBytes,
    listQueues: () => parseQueues(readProcessFile('net/tcp') + readProcessFile('net/tcp6'), ports),
  };
}

/** Returns the connections in the text of /proc/net/tcp that have waiting bytes and one of these local ports. */
export function parseQueues(table: string, ports: readonly number[]): KernelQueue[] {
  return table.split('\n').flatMap((line) => {
    if (line.includes(emptyQueues)) return [];
    const [, local = '', , state, queues = '', timer = '', , , , inode] = line.trim().split(/ +/);
    if (state === listeningState || !ports.includes(parseHex(local.slice(-4)))) return [];
    const bytes = parseHex(queues.slice(0, 8)) + parseHex(queues.slice(9));
    return { inode: Number(inode), bytes, isStalled: timer.startsWith(zeroWindowTimer) };
  });
}

const parseHex = (text: string): number => Number(`0x${text}`);

const readNumber = (pattern: RegExp, name: string): number =>
  Number(pattern.exec(readProcessFile(name))?.[1] ?? 0);

function readProcessFile(name: string): string {
  try {
    return readFileSync(`/proc/self/${name}`, 'utf8');
  } catch {
    // The system lacks the file, or the process has no free file descriptor.
    return '';
  }
}
