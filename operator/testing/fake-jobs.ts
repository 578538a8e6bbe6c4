/** Simulates the Job controller, and the programs in the pods of Jobs. */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import type { FakeObject, FakeObjects } from '@r-db/kubernetes/testing/fake-objects.ts';
import type { KubernetesObject } from '../kubernetes-objects.ts';

/** How a program ends. Undefined: it still runs. */
export type JobEnd = { readonly succeeds: boolean; readonly output: string } | undefined;

const { Event, Job, Pod } = resourceTypes;

export class FakeJobs {
  /** Decides about the program of each Job. Tests can replace it. */
  endOf: (job: KubernetesObject) => JobEnd = () => undefined;
  /** Containers of new pods wait with this status. Undefined: they run. */
  waiting: { readonly reason: string; readonly message: string } | undefined;
  /** Why the API server refuses pods. Undefined: it accepts them. */
  refusal: string | undefined;
  readonly #api: { readonly objects: FakeObjects };
  readonly #nowMs: () => number;

  constructor(api: { readonly objects: FakeObjects }, nowMs: () => number) {
    this.#api = api;
    this.#nowMs = nowMs;
  }

  act(): void {
    for (const job of this.#api.objects.list(Job)) this.#runJob(job);
  }

  #runJob(job: FakeObject): void {
    const { conditions = [] } = (job['status'] ?? {}) as {
      readonly conditions?: readonly object[];
    };
    if (conditions.length > 0) return;
    const { objects } = this.#api;
    const { name, namespace, uid } = job.metadata;
    const known = objects.get(Pod, namespace, `${name}-abcde`);
    if (known === undefined && this.refusal !== undefined) {
      this.#refusePod(job, this.refusal);
      return;
    }
    if (known === undefined) {
      const { template } = job['spec'] as { readonly template: KubernetesObject };
      const owner = { apiVersion: 'batch/v1', kind: 'Job', name, uid, controller: true };
      const labels = { ...template.metadata.labels, 'batch.kubernetes.io/job-name': name };
      objects.create(Pod, namespace, {
        ...template,
        metadata: { ...template.metadata, name: `${name}-abcde`, labels, ownerReferences: [owner] },
      });
      return;
    }
    const end = this.endOf(job as unknown as KubernetesObject);
    if (end === undefined) {
      const { waiting } = this;
      const state = waiting === undefined ? { running: {} } : { waiting };
      this.#setStatus(Pod, known, {
        ...(known['status'] as object | undefined),
        phase: waiting === undefined ? 'Running' : 'Pending',
        containerStatuses: [{ name: 'job', state }],
      });
      return;
    }
    const terminated = { exitCode: end.succeeds ? 0 : 1, message: end.output };
    this.#setStatus(Pod, known, {
      phase: end.succeeds ? 'Succeeded' : 'Failed',
      containerStatuses: [{ name: 'job', state: { terminated } }],
    });
    const time = new Date(this.#nowMs()).toISOString().replace(/\.\d+Z/, 'Z');
    const type = end.succeeds ? 'Complete' : 'Failed';
    this.#setStatus(Job, job, {
      startTime: job.metadata['creationTimestamp'],
      ...(end.succeeds ? { completionTime: time } : {}),
      conditions: [
        { type, status: 'True', lastTransitionTime: time, message: 'BackoffLimitExceeded' },
      ],
    });
  }

  /** Kubernetes reports it only once here, although it tries again. */
  #refusePod({ metadata: { name, namespace } }: FakeObject, refusal: string): void {
    const { objects } = this.#api;
    if (objects.get(Event, namespace, `${name}.refused`) !== undefined) return;
    objects.create(Event, namespace, {
      metadata: { name: `${name}.refused` },
      regarding: { kind: 'Job', name, namespace },
      ...{ type: 'Warning', reason: 'FailedCreate' },
      note: `Error creating: pods "${name}-abcde" is forbidden: ${refusal}`,
      deprecatedLastTimestamp: new Date(this.#nowMs()).toISOString(),
    });
  }

  #setStatus(resource: typeof Job, before: FakeObject, status: object): void {
    this.#api.objects.replace(resource, before, { ...before, status }, 'status');
  }
}
