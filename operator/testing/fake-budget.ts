/** Simulates how Kubernetes applies the PodDisruptionBudget of the cluster `demo`. */
import type { V1PodDisruptionBudgetSpec } from '@kubernetes/client-node';
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import type { FakeObjects } from '@r-db/kubernetes/testing/fake-objects.ts';
import { isReady, mayRun } from '../plan/pod-health.ts';
import { FakeNamespace } from './fake-namespace.ts';

const { Pod, PodDisruptionBudget, StatefulSet } = resourceTypes;

export class FakeBudget {
  readonly #objects: FakeNamespace;

  constructor(api: { readonly objects: FakeObjects }) {
    this.#objects = new FakeNamespace(api);
  }

  /** The pods that the selector leaves out. */
  listExempt(): readonly string[] {
    return this.#readSpec()?.selector?.matchExpressions?.[0]?.values ?? [];
  }

  /** The disruption controller expects as many pods as the StatefulSet wants, not as many as exist. */
  countAllowed(): number {
    const exempt = this.listExempt();
    const selected = this.#objects
      .list(Pod)
      .filter(({ metadata }) => !exempt.includes(metadata.name));
    const replicas = Number(this.#objects.get(StatefulSet, 'demo')?.spec?.['replicas'] ?? 0);
    const needed = Math.max(0, replicas - Number(this.#readSpec()?.maxUnavailable ?? replicas));
    return Math.max(0, selected.filter(isReady).length - needed);
  }

  allowsEviction(pod: string): boolean {
    return !this.#isProtected(pod) || this.countAllowed() > 0;
  }

  #isProtected(name: string): boolean {
    if (this.listExempt().includes(name)) return false;
    const pod = this.#objects.get(Pod, name);
    const policy = this.#readSpec()?.unhealthyPodEvictionPolicy;
    return policy === 'IfHealthyBudget' ? mayRun(pod) : isReady(pod);
  }

  #readSpec(): V1PodDisruptionBudgetSpec | undefined {
    return this.#objects.get(PodDisruptionBudget, 'demo')?.spec;
  }
}
