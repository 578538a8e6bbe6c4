/** The memory of this process, as the operating system counts it. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

export interface ProcessMemory {
  /** The memory limit minus the resident bytes of all threads. It can be negative. */
  freeBytes(): number;
  /** Frees the unreachable objects and buffers of this thread. That takes tens of milliseconds. */
  collectGarbage(): void;
}

export function observeProcessMemory(limitBytes: number): ProcessMemory {
  let residentBytes = 0;
  return {
    freeBytes: () => {
      try {
        residentBytes = process.memoryUsage.rss();
      } catch {
        // Linux needs a free file descriptor for this. Without one, the last value must suffice.
      }
      return limitBytes - residentBytes;
    },
    collectGarbage,
  };
}

let collect: NodeJS.GCFunction | undefined;

/** See `ProcessMemory`. The process needs no option `--expose-gc`. */
export function collectGarbage(): void {
  if (collect === undefined) {
    setFlagsFromString('--expose-gc');
    collect = runInNewContext('gc') as NodeJS.GCFunction;
  }
  collect();
  // V8 frees buffers in the background. The next collection waits for that, and a minor one is much shorter.
  collect({ type: 'minor' });
}
