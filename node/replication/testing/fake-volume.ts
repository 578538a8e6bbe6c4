/** The volume of the second node of a test, on a disk in memory. */
import { realScheduler } from '@r-db/kubernetes/scheduler.ts';
import { NodeVolume } from '../../persistence/node-volume.ts';
import type { FakeDisk } from '../../persistence/testing/fake-disk.ts';

/** Files are short, so that a test can fill many of them. */
export const fileBytes = 20_000;

export function makeVolume(disk: FakeDisk): NodeVolume {
  const ignore = (): void => {};
  return new NodeVolume({
    ...{ folder: 'data', owner: { node: 'demo-1', hashSeed: 'ab' }, disk },
    ...{ scheduler: realScheduler, onWarning: ignore, onFailure: ignore },
    lock: async () => ({ [Symbol.dispose]: ignore }),
    sizes: { fileBytes, compactBytesMin: 3 * fileBytes },
  });
}
