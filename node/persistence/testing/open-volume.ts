/** Opens a volume on a fake disk, and records its reports. */
import { crc32 } from 'node:zlib';
import { ManualScheduler } from '@r-db/kubernetes/testing/manual-scheduler.ts';
import { epoch, generation, incarnation } from '../../replication/core/identity.ts';
import type { LogEntry } from '../../replication/core/position.ts';
import type { CopyName } from '../../replication/core/stored-copy.ts';
import type { CopySource } from '../../replication/replica-volume.ts';
import { NodeVolume } from '../node-volume.ts';
import type { FakeDisk } from './fake-disk.ts';

const owner = { node: 'demo-0', hashSeed: 'ab' };
export const firstName = { incarnation: incarnation('demo-0/a'), generation: generation(1) };

export interface Opened {
  readonly source: CopySource;
  readonly volume: NodeVolume;
  readonly copies: ReadonlyMap<number, readonly CopyName[]>;
  readonly scheduler: ManualScheduler;
  readonly warnings: string[];
  readonly diskWorks: boolean[];
  readonly failures: Error[];
  /** The reports to `onUnsynced`. */
  readonly unsynced: (number | undefined)[];
  /** The reports to `onLoading`. */
  readonly loading: number[];
}

export async function openVolume(
  disk: FakeDisk,
  {
    source = { rewritePart: () => 'none' },
    syncsAlways = false,
    scheduler = new ManualScheduler(),
  }: {
    readonly source?: CopySource;
    readonly syncsAlways?: boolean;
    readonly scheduler?: ManualScheduler;
  } = {},
): Promise<Opened> {
  const warnings: string[] = [];
  const diskWorks: boolean[] = [];
  const failures: Error[] = [];
  const unsynced: (number | undefined)[] = [];
  const loading: number[] = [];
  const volume = new NodeVolume({
    ...{ folder: 'data', owner, disk, scheduler, syncsAlways },
    lock: async () => ({ [Symbol.dispose]: () => {} }),
    onWarning: (message) => warnings.push(message),
    onDiskChange: (problem) => diskWorks.push(problem === undefined),
    onFailure: (error) => failures.push(error),
    onUnsynced: (sinceMs) => unsynced.push(sinceMs),
    onLoading: (count) => loading.push(count),
    sizes: { fileBytes: 20_000, compactBytesMin: 60_000 },
  });
  const copies = await volume.open(source);
  return { source, volume, copies, scheduler, warnings, diskWorks, failures, unsynced, loading };
}

export function entryOf(sequence: number, text: string, inEpoch = 1): LogEntry {
  const content = Buffer.from(text);
  return { epoch: epoch(inEpoch), sequence, content, checksum: crc32(content) };
}

export const written = (volume: NodeVolume): Promise<void> =>
  new Promise((resolve) => volume.whenWritten(resolve));
