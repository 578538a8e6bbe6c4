/** Reads from Linux how many bytes wait in TCP sockets. The formats are those of proc_net(5). */
import { readFileSync } from 'node:fs';
import { limits } from './limits.ts';
import { type KernelQueue, parseQueues } from './socket-table.ts';

export interface KernelQueues {
  /** The memory of all TCP sockets of the host, or only of the node's control group. That takes microseconds. */
  readTotalBytes(): number;
  /** The connections of clients with waiting bytes. That takes milliseconds. */
  listQueues(): KernelQueue[];
}

export interface KernelOptions {
  /** The file `memory.stat` of the node's own control group. Only it includes the kernel's overhead. */
  readonly groupFile?: string | undefined;
  readonly read?: (path: string) => string;
}

/** `ports`: those of the node for clients. On other systems than Linux, all sockets seem empty. */
export function observeKernelQueues(
  ports: readonly number[],
  { groupFile, read = readKernelFile }: KernelOptions = {},
): KernelQueues {
  const readNumber = (pattern: RegExp, path: string) => Number(pattern.exec(read(path))?.[1]);
  const pageBytes = readNumber(/KernelPageSize:\s*(\d+) kB/, '/proc/self/smaps') * 1024;
  // A kernel that doesn't charge sockets to groups reports 0.
  const readGroupBytes = () => (groupFile && readNumber(/^sock (\d+)/m, groupFile)) || 0;
  return {
    readTotalBytes: () => {
      const hostBytes =
        readNumber(/^TCP:.* mem (\d+)/m, '/proc/self/net/sockstat') * pageBytes || 0;
      return (hostBytes > limits.quietHostBytes && readGroupBytes()) || hostBytes;
    },
    listQueues: () => {
      // The smaller figure omits bursts that the table can have missed.
      const beforeBytes = readGroupBytes();
      const table = read('/proc/self/net/tcp') + read('/proc/self/net/tcp6');
      return parseQueues(table, ports, Math.min(beforeBytes, readGroupBytes()));
    },
  };
}

export function readKernelFile(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    // The system lacks the file, or the process has no free file descriptor.
    return '';
  }
}
