/** Writes what the operator can learn about unready nodes: the state of their containers, and the renewals of their Leases. */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { damagedVolumeAdvice } from '@r-db/proto/damaged-volume.ts';
import { type Member, memberText } from '@r-db/proto/leases.ts';
import { isReady } from '../testing/fake-namespace.ts';
import type { World, WorldApi } from '../testing/world.ts';

const { Lease, Pod } = resourceTypes;
const damageLog = JSON.stringify({ msg: `"/data" is damaged. ${damagedVolumeAdvice}` });

export class PodReports {
  readonly #world: World<WorldApi>;
  /** The times of the crashes, by the UID of the pod. */
  readonly #crashes = new Map<string | undefined, string[]>();
  /** By process. */
  readonly #startTimes = new Map<string, string>();

  constructor(world: World<WorldApi>) {
    this.#world = world;
  }

  /** The process of this node has ended, because its volume is damaged. */
  recordDamage(node: string): void {
    const uid = this.#world.find(Pod, node)?.metadata.uid;
    this.#crashes.getOrInsert(uid, []).push(new Date(this.#world.nowMs()).toISOString());
  }

  writeReports(processes: readonly Member[]): void {
    const now = new Date(this.#world.nowMs()).toISOString();
    for (const pod of this.#world.list(Pod)) {
      if (isReady(pod) || pod.status?.['phase'] !== 'Running') continue;
      const { name, uid } = pod.metadata;
      const process = processes.find(({ node }) => node === name);
      const crashes = this.#crashes.get(uid) ?? [];
      const restartCount = crashes.length;
      if (process === undefined && restartCount === 0) continue;
      const startedAt = process && this.#startTimes.getOrInsert(memberText(process), now);
      const state = process
        ? { running: { startedAt } }
        : { waiting: { reason: 'CrashLoopBackOff' } };
      const terminated = { exitCode: 1, message: damageLog, finishedAt: crashes.at(-1) };
      const lastState = restartCount > 0 ? { terminated } : {};
      const containerStatuses = [{ name: 'node', ready: false, restartCount, state, lastState }];
      const status = { ...pod.status, containerStatuses };
      this.#world.edit(Pod, name, () => ({ ...pod, status }), 'status');
      if (process !== undefined) this.#renewLease(name, now);
    }
  }

  #renewLease(node: string, now: string): void {
    this.#world.edit(Lease, node.replace('-', '-node-'), (lease) => ({
      ...lease,
      spec: { ...lease.spec, renewTime: now.replace('Z', '000Z') },
    }));
  }
}
