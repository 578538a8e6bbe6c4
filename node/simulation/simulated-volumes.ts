/**
 * The volumes of simulated nodes: the real `NodeVolume` on a disk in memory. The disk belongs to the
 * node, and keeps everything that was written when a process dies.
 */

import type { Scheduler } from '@r-db/kubernetes/scheduler.ts';
import { chooseCopy, type StoredCopyName } from '@r-db/proto/choose-copy.ts';
import type { Disk, DiskFile } from '../persistence/disk.ts';
import { NodeVolume } from '../persistence/node-volume.ts';
import { readStoredCopies } from '../persistence/stored-copies.ts';
import { FakeDisk } from '../persistence/testing/fake-disk.ts';
import { type Incarnation, nodeOf } from '../replication/core/identity.ts';
import type { ShardLease } from '../replication/core/lease.ts';
import { incarnationOf, memberOf } from '../replication/shard-lease.ts';

const folder = 'data';
/** Small, so that the little data of a simulation is stored again several times. */
const sizes = { fileBytes: 1_500, compactBytesMin: 5_000 } as const;
/** Longest time of an operation of the disk. */
const slowMs = 3;

/** `full`: writes fail. `hanging`: nothing is answered. */
export type DiskFault = 'full' | 'hanging';

interface CurrentFault {
  readonly kind: DiskFault;
  readonly ended: Promise<void>;
  readonly end: () => void;
}

export class SimulatedVolumes {
  /** How often a volume was replaced. */
  replacements = 0;
  readonly #disks = new Map<string, FakeDisk>();
  readonly #faults = new Map<string, CurrentFault>();
  readonly #failed = new Set<string>();
  readonly #backups = new Map<string, FakeDisk>();
  /** The processes that wrote a volume which was replaced since. */
  readonly #replaced = new Set<Incarnation>();
  readonly #syncsAlways: boolean;

  /** `syncsAlways`: see `NodeVolumeOptions`. Without it, a power failure loses acknowledged writes. */
  constructor({ syncsAlways }: { readonly syncsAlways: boolean }) {
    this.#syncsAlways = syncsAlways;
  }

  /** Each disk loses a random part of what it has not synced. Call this when all processes have ended. */
  failPower(random: () => number): void {
    for (const [node, disk] of this.#disks) this.#disks.set(node, disk.failPower(random));
  }

  /** Keeps the content of a volume for `replace`. */
  backUp(node: string): void {
    this.#backups.set(node, this.#diskOf(node).copy());
  }

  /**
   * The node gets an empty volume, or its last backup. Call this when its process has ended. `writers`: all
   * processes of the node so far.
   */
  replace(
    node: string,
    { writers, isEmpty }: { readonly writers: readonly Incarnation[]; readonly isEmpty: boolean },
  ): void {
    const backup = isEmpty ? undefined : this.#backups.get(node);
    this.#disks.set(node, backup?.copy() ?? new FakeDisk());
    for (const one of writers) this.#replaced.add(one);
    this.replacements += 1;
  }

  /** Whether the volume still has everything that this process has written. */
  isKept(writer: Incarnation): boolean {
    return !this.#replaced.has(writer);
  }

  /** The volume of a process. `scheduler`: its tasks never run after the end of the process. */
  open(
    self: Incarnation,
    {
      scheduler,
      random,
      onFailure,
    }: {
      readonly scheduler: Scheduler;
      readonly random: () => number;
      readonly onFailure: (error: Error) => void;
    },
  ): NodeVolume {
    const wait = (): Promise<void> =>
      new Promise((resolve) => scheduler.after(random() * slowMs, resolve));
    return new NodeVolume({
      ...{ folder, scheduler, sizes, onFailure, syncsAlways: this.#syncsAlways },
      owner: { node: nodeOf(self), hashSeed: '' },
      disk: delayed(this.#diskOf(nodeOf(self)), {
        wait: async (call) => {
          await wait();
          const fault = this.#faults.get(nodeOf(self));
          if (fault?.kind === 'full' && call === 'write') throw new Error('ENOSPC: no space left');
          if (fault?.kind !== 'hanging') return;
          await fault.ended;
          // The process can have died meanwhile.
          await wait();
        },
        takesNow: () => !this.#faults.has(nodeOf(self)) && random() < 0.7,
      }),
      // The earlier process of the node has ended.
      lock: async () => ({ [Symbol.dispose]: () => {} }),
      onWarning: (message) => {
        if (!/written/.test(message)) onFailure(new Error(message));
      },
    });
  }

  /** The disk of a node fails until `repairDisk`. */
  breakDisk(node: string, kind: DiskFault): void {
    const { promise: ended, resolve: end } = Promise.withResolvers<void>();
    this.#failed.add(node);
    if (!this.#faults.has(node)) this.#faults.set(node, { kind, ended, end });
  }

  repairDisk(node: string): void {
    this.#faults.get(node)?.end();
    this.#faults.delete(node);
  }

  /** Whether the disk of a node has ever failed. Others can still wait for the node to join them again. */
  hasFailed(node: string): boolean {
    return this.#failed.has(node);
  }

  /** All members of the set have ended. Returns the one whose stored copy continues, if there is one. */
  async chooseMember(
    shard: number,
    { inSync, generation, epoch }: ShardLease,
    nodes: readonly string[],
  ): Promise<Incarnation | undefined> {
    const names = await this.#namesOf(shard, nodes);
    const best = chooseCopy({ inSync: inSync.map(memberOf), generation, epoch }, names);
    return best && incarnationOf(best.member);
  }

  /** Only for a broken rule: returns the writer of any stored copy. */
  async findWriter(shard: number, nodes: readonly string[]): Promise<Incarnation> {
    for (const node of nodes) {
      const name = (await this.#namesOf(shard, [node])).at(-1);
      if (name !== undefined) return incarnationOf(name.member);
    }
    throw new Error(`there is no copy of shard ${shard}`);
  }

  async #namesOf(shard: number, nodes: readonly string[]): Promise<StoredCopyName[]> {
    // Other shards of a node can already write again.
    const copies = nodes.map((node) => readStoredCopies(this.#diskOf(node).copy(), folder));
    return (await Promise.all(copies)).flatMap((copiesOfNode) => copiesOfNode.get(shard) ?? []);
  }

  #diskOf(node: string): FakeDisk {
    const disk = this.#disks.get(node) ?? new FakeDisk();
    this.#disks.set(node, disk);
    return disk;
  }
}

interface Delays {
  readonly wait: (call: 'write' | 'other') => Promise<void>;
  /** Whether the disk takes a write without a delay. */
  readonly takesNow: () => boolean;
}

/** Each operation begins after some time. If the process dies before, it never happens. */
function delayed(disk: FakeDisk, { wait, takesNow }: Delays): Disk {
  const after =
    <A extends readonly unknown[], T>(act: (...given: A) => Promise<T>, call?: 'write') =>
    async (...given: A): Promise<T> => {
      await wait(call ?? 'other');
      return await act(...given);
    };
  const delayedFile = (file: DiskFile): DiskFile => ({
    size: file.size,
    read: after(file.read),
    write: after(file.write, 'write'),
    writeNow: (bytes, at) => takesNow() && file.writeNow(bytes, at),
    sync: after(file.sync),
    truncate: after(file.truncate),
    close: file.close,
  });
  return {
    makeFolder: () => disk.makeFolder(),
    list: (path) => disk.list(path),
    open: after(async (path: string) => delayedFile(await disk.open(path))),
    create: after(async (path: string) => delayedFile(await disk.create(path))),
    remove: after((path: string) => disk.remove(path)),
    syncFolder: after((path: string) => disk.syncFolder(path)),
  };
}
