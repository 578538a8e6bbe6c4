/** Direct access to the objects of the one namespace that the fakes use. */
import type { Resource } from '@r-db/kubernetes/resources.ts';
import type { FakeObjects } from '@r-db/kubernetes/testing/fake-objects.ts';
import { controllerOf, type KubernetesObject } from '../kubernetes-objects.ts';

export const namespace = 'default';

export class FakeNamespace {
  readonly #api: { readonly objects: FakeObjects };

  constructor(api: { readonly objects: FakeObjects }) {
    this.#api = api;
  }

  get(resource: Resource, name: string): KubernetesObject | undefined {
    return this.#api.objects.get(resource, namespace, name) as KubernetesObject | undefined;
  }

  /** Leaves out the pods of Jobs. */
  list(resource: Resource): KubernetesObject[] {
    const objects = this.#api.objects.list(resource, namespace) as unknown as KubernetesObject[];
    return objects.filter((object) => controllerOf(object)?.kind !== 'Job');
  }

  /** Does nothing if the object doesn't exist. */
  replace(resource: Resource, name: string, object: object): void {
    const before = this.#api.objects.get(resource, namespace, name);
    if (before === undefined) return;
    this.#api.objects.replace(resource, before, object as never);
  }
}

/** True if the kubelet reports the pod as ready, even during its deletion. */
export function isReady(pod: KubernetesObject): boolean {
  const conditions = pod.status?.['conditions'] as { type: string; status: string }[] | undefined;
  return conditions?.some(({ type, status }) => type === 'Ready' && status === 'True') ?? false;
}
