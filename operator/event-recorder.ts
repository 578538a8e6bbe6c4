/**
 * Sends Kubernetes Events. The name of an Event is a hash of cluster, reason and occasion. So a
 * restarted operator, or a second one, can't send the same Event twice.
 */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { hashOf } from './canonical-json.ts';
import type { EventReason } from './event-reasons.ts';
import type { KubernetesObject } from './kubernetes-objects.ts';
import { limits } from './limits.ts';
import { isApiError, type ObjectApi } from './object-api.ts';
import { clusterNameOf, labelCluster } from './object-names.ts';
import type { CustomObject } from './rdbcluster.ts';

export interface NewEvent {
  readonly reason: EventReason;
  readonly type: 'Normal' | 'Warning';
  readonly message: string;
  /** Distinguishes this Event from earlier ones with the same reason. */
  readonly occasion: string;
}

export interface EventRecorderOptions {
  readonly api: ObjectApi;
  readonly instance: string;
  nowMs(): number;
  /** Called if an Event could not be written. The reconcile goes on without it. */
  onLost(event: NewEvent, error: unknown): void;
}

export class EventRecorder {
  readonly #options: EventRecorderOptions;
  readonly #sent = new Set<string>();

  constructor(options: EventRecorderOptions) {
    this.#options = options;
  }

  async record(subject: CustomObject, event: NewEvent): Promise<void> {
    const name = eventName(subject, event);
    const key = `${subject.metadata.namespace}/${name}`;
    if (this.#sent.has(key)) return;
    // The same Event can be recorded again before this request has its answer.
    this.#sent.add(key);
    const { api, instance, nowMs } = this.#options;
    try {
      await api.create(
        resourceTypes.Event,
        eventObject(subject, event, { name, instance, nowMs: nowMs() }),
      );
    } catch (error) {
      if (!isApiError(error, 'AlreadyExists')) {
        // Don't repeat a request at every reconcile that the API server will always refuse.
        if (!isApiError(error, 'Forbidden', 'Invalid', 'NotFound')) this.#sent.delete(key);
        this.#options.onLost(event, error);
      }
    }
    if (this.#sent.size <= limits.eventsRememberedMax) return;
    for (const oldest of this.#sent) {
      this.#sent.delete(oldest);
      return;
    }
  }
}

export function eventName({ metadata }: CustomObject, { reason, occasion }: NewEvent): string {
  const { name, uid } = metadata;
  return `${name}.${hashOf([uid, reason, occasion])}`;
}

function eventObject(
  subject: CustomObject,
  { reason, type, message }: NewEvent,
  { name, instance, nowMs }: { readonly name: string; readonly instance: string; nowMs: number },
): KubernetesObject {
  const { apiVersion, kind, metadata } = subject;
  const { namespace, uid, resourceVersion } = metadata;
  const cluster = clusterNameOf(subject);
  const event = {
    apiVersion: 'events.k8s.io/v1',
    kind: 'Event',
    metadata: { name, namespace, labels: cluster === undefined ? {} : { [labelCluster]: cluster } },
    eventTime: new Date(nowMs).toISOString().replace(/Z$/, '000Z'),
    type,
    reason,
    action: reason,
    note: shortenNote(message),
    reportingController: 'rdb.dev/operator',
    reportingInstance: instance,
    regarding: {
      ...{ apiVersion, kind, name: metadata.name, namespace, uid },
      resourceVersion,
    },
  };
  return event;
}

function shortenNote(message: string): string {
  const { read } = new TextEncoder().encodeInto(message, new Uint8Array(limits.eventNoteBytesMax));
  return message.slice(0, read);
}
