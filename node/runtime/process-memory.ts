/** The memory of this process, as the operating system counts it. */
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { spareLimits } from './spare-limits.ts';

export interface ProcessMemory {
  /** The memory limit minus the resident bytes of all threads. It can be negative. */
  freeBytes(): number;
  /** Frees the unreachable objects and buffers of this thread. That takes tens of milliseconds. */
  collectGarbage(): void;
}

let residentBytes = 0;

/** Returns the resident bytes of all threads. Unlike `process.memoryUsage`, it never throws. */
export function measureResidentBytes(): number {
  try {
    residentBytes = process.memoryUsage.rss();
  } catch {
    // Linux needs a free file descriptor for this. Without one, the last value must suffice.
  }
  return residentBytes;
}

export function observeProcessMemory(limitBytes: number): ProcessMemory {
  let largestHeapBytes = 0;
  return {
    freeBytes: () => {
      largestHeapBytes = Math.max(largestHeapBytes, getHeapStatistics().used_heap_size);
      return limitBytes - measureResidentBytes();
    },
    collectGarbage: () => {
      collectGarbage();
      const heapBytes = getHeapStatistics().used_heap_size;
      if (heapBytes > largestHeapBytes * spareLimits.shrunkenHeapShare) return;
      // V8 keeps empty pages for later objects, so buffers can't use them. Only this kind of collection returns them at once.
      exposeCollector()({ type: 'major', execution: 'sync', flavor: 'last-resort' });
      largestHeapBytes = 0;
    },
  };
}

/** Frees the unreachable objects and buffers of this thread. The process needs no option `--expose-gc`. */
export function collectGarbage(): void {
  const collect = exposeCollector();
  collect();
  // V8 frees buffers in the background. The next collection waits for that, and a minor one is much shorter.
  collect({ type: 'minor' });
}

let collector: NodeJS.GCFunction | undefined;

function exposeCollector(): NodeJS.GCFunction {
  if (collector === undefined) {
    setFlagsFromString('--expose-gc');
    collector = runInNewContext('gc') as NodeJS.GCFunction;
  }
  return collector;
}
