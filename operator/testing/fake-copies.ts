/**
 * Simulates the copies on the volumes of nodes, and notices lost writes. A copy is only a name with the
 * number of its last write.
 */
import type { StoredCopyName } from '@r-db/proto/choose-copy.ts';
import { type Member, type ShardLeaseContent, sameMember } from '@r-db/proto/leases.ts';
import type { ReplicaState } from '@r-db/proto/node-replicas.ts';

/** Mistakes of nodes that the simulation must notice. */
export const brokenReports = {
  'volume-unread': 'a node that still reads its volume reports that it has no copies',
  'copy-without-position': 'nodes report their copies without the last entry',
} as const;
export type BrokenReport = keyof typeof brokenReports;

export class FakeCopies {
  broken: BrokenReport | undefined;
  /** One sentence for each shard that has lost acknowledged writes. */
  readonly losses: string[] = [];
  /** By node, then by shard. */
  readonly #volumes = new Map<string, Map<number, readonly StoredCopyName[]>>();
  /** The in-sync set of the last leader, by shard. */
  readonly #members = new Map<number, readonly Member[]>();
  /** The last acknowledged write that the volume of a member still has, by shard. */
  readonly #acknowledged = new Map<number, number>();
  /** The last write that has survived a power failure, by node and shard. */
  readonly #stored = new Map<string, number>();
  #reports = 0;

  /** The leader commits one write, which the volumes of all members get. Eligible replicas prevent that. */
  commit(shard: number, { inSync, eligible, generation, epoch }: ShardLeaseContent): void {
    this.#members.set(shard, inSync);
    if (eligible !== undefined) return;
    const sequence = (this.#acknowledged.get(shard) ?? 0) + 1;
    this.#acknowledged.set(shard, sequence);
    for (const member of inSync) {
      this.#volumeOf(member.node).set(shard, [{ member, generation, epoch, sequence }]);
    }
  }

  /** A node continues with its stored copy. Returns false if it has no copy of this name. */
  recover(shard: number, source: Member, self: Member): boolean {
    const volume = this.#volumeOf(self.node);
    const names = volume.get(shard) ?? [];
    if (!names.some(({ member }) => sameMember(member, source))) return false;
    const last = Math.max(...names.map(({ sequence }) => sequence));
    this.#checkLoss(shard, last);
    const generation = Math.max(...names.map((name) => name.generation)) + 1;
    volume.set(shard, [...names, { member: self, generation, epoch: 0, sequence: 0 }]);
    return true;
  }

  /** A node deletes its copy, because the shard has left it. */
  release(node: string, shard: number): void {
    this.#volumeOf(node).delete(shard);
  }

  namesOf(node: string, shard: number): readonly StoredCopyName[] {
    return this.#volumeOf(node).get(shard) ?? [];
  }

  /** A shard begins with empty data. */
  begin(shard: number): void {
    this.#checkLoss(shard, 0);
  }

  /**
   * A power failure takes some of the last writes from each volume, but not the same ones. What has
   * survived one failure is on the disk, and survives all others.
   */
  losePower(random: () => number): void {
    for (const [node, volume] of this.#volumes) {
      for (const [shard, names] of volume) {
        const lost = Math.floor(random() * 3);
        const stored = this.#stored.get(`${node}/${shard}`) ?? 0;
        const remaining = names.map((name) => ({
          ...name,
          sequence: Math.max(Math.min(name.sequence, stored), name.sequence - lost),
        }));
        volume.set(shard, remaining);
        const last = Math.max(...remaining.map(({ sequence }) => sequence));
        this.#stored.set(`${node}/${shard}`, last);
      }
    }
    for (const shard of this.#acknowledged.keys()) this.#acknowledged.set(shard, this.#last(shard));
  }

  /** A node that starts syncs its volume, so no power failure takes what it reports. */
  sync(node: string): void {
    for (const [shard, names] of this.#volumes.get(node) ?? []) {
      this.#stored.set(`${node}/${shard}`, Math.max(...names.map(({ sequence }) => sequence)));
    }
  }

  /** Somebody deletes the volume of a node. Its data must not be the only copy. */
  deleteVolume(node: string): void {
    this.#volumes.delete(node);
    for (const shard of this.#acknowledged.keys()) this.#stored.delete(`${node}/${shard}`);
  }

  /** A fault replaces the volume of a node by an empty one. */
  loseVolume(node: string): void {
    this.deleteVolume(node);
    for (const shard of this.#acknowledged.keys()) this.#acknowledged.set(shard, this.#last(shard));
  }

  /** What the node reports to the operator. `hasLease`: whether the Lease of a shard exists. */
  report(node: string, shards: number, hasLease: (shard: number) => boolean): ReplicaState[] {
    const isUnread = this.broken === 'volume-unread' && this.#reports++ % 2 === 0;
    const change = this.broken === 'copy-without-position' ? { epoch: 0, sequence: 0 } : {};
    return Array.from({ length: shards }, (_, shard) => ({
      ...{ shard, leading: false, epoch: 0, generation: 0, lastEpoch: 0, lastSequence: 0 },
      ...{ leaseLost: !hasLease(shard), revision: 0, inSync: [] },
      storedCopy: (isUnread ? [] : (this.#volumeOf(node).get(shard) ?? [])).map((name) => ({
        ...name,
        ...change,
      })),
    }));
  }

  #checkLoss(shard: number, last: number): void {
    const expected = this.#acknowledged.get(shard) ?? 0;
    if (last >= expected) return;
    this.losses.push(`shard ${shard} continues with write ${last}, and a volume has ${expected}`);
    this.#acknowledged.set(shard, last);
  }

  #last(shard: number): number {
    const members = this.#members.get(shard) ?? [];
    const copies = [...this.#volumes.values()].map((volume) => volume.get(shard) ?? []);
    const ofMembers = copies.filter((names) =>
      names.some(({ member }) => members.some((one) => sameMember(one, member))),
    );
    return Math.max(0, ...ofMembers.flat().map(({ sequence }) => sequence));
  }

  #volumeOf(node: string): Map<number, readonly StoredCopyName[]> {
    const volume = this.#volumes.get(node) ?? new Map<number, readonly StoredCopyName[]>();
    this.#volumes.set(node, volume);
    return volume;
  }
}
