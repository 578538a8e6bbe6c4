/** Connects the volume of a node to the real disk, to the log and to the metrics. */
import { realDisk } from '../persistence/disk.ts';
import { NodeVolume, type NodeVolumeOptions } from '../persistence/node-volume.ts';
import type { Logger } from '../runtime/log.ts';
import type { ThreadStatistics } from '../runtime/statistics.ts';
import type { ThreadStart } from './thread-messages.ts';

interface VolumeTools extends Pick<NodeVolumeOptions, 'scheduler' | 'onFailure'> {
  readonly log: Logger;
  readonly row: ThreadStatistics | undefined;
}

/** Undefined: the copies of this node exist only in memory. */
export function makeVolume(
  { identity, settings }: ThreadStart,
  { log, row, ...tools }: VolumeTools,
): NodeVolume | undefined {
  const { dataDirectory: folder, dataSync } = settings;
  if (folder === undefined) return undefined;
  return new NodeVolume({
    ...{ ...tools, folder, disk: realDisk, syncsAlways: dataSync === 'Always' },
    owner: { node: identity.node, hashSeed: settings.hashSeed },
    // Most nodes have no volume and don't need SQLite.
    lock: async (path) => (await import('../persistence/volume-lock.ts')).lockFolder(path),
    onWarning: (message) => log.error({}, message),
    onDiskChange: (problem) => {
      row?.set('diskFailing', problem === undefined ? 0 : 1);
      if (problem === undefined) log.info({}, `${folder} can be written again`);
    },
    onLoading: (copies) => {
      row?.set('copiesLoading', copies);
      if (copies > 0) log.info({ copies }, 'loading copies from the volume');
    },
    onUnsynced: (sinceMs) => row?.set('unsyncedSinceMs', sinceMs ?? 0),
  });
}
