/**
 * Keyspace notifications: publishes the changes of keys as messages on channels such as `__keyevent@0__:expired`.
 *
 * The engine reports a change when it is committed (kept-events.ts), at the thread that has committed it. So a change that a
 * failover takes back has no event, and the events of one thread come in their order. Only shards with one copy commit at
 * several threads. Many changes can be committed at once, so this works in slices.
 */
import type { KeptEvents, KeyChange, KeyChanges } from '../../engine/kept-events.ts';
import type { Engine } from '../../engine/types.ts';
import type { ClientTime } from '../../runtime/client-time.ts';
import type { PubSub } from '../pubsub/pubsub.ts';
import { eventModeOf, includesType, parseEventTypes } from './event-types.ts';
import { type ChangeEvents, eventsOfChange, type KeyEvent } from './events-of-change.ts';
import { type EventTypesChange, SharedEventTypes } from './shared-event-types.ts';

export interface NotificationOptions {
  readonly engine: Pick<Engine, 'setEventMode'> & { readonly keptEvents: KeptEvents };
  readonly pubsub: Pick<PubSub, 'publishEvent' | 'reserve' | 'release'>;
  readonly time: ClientTime;
  /** The setting of the cluster, in any form. */
  readonly setting: string;
}

/** The cost of an event, expressed in bytes of commands. */
const costOfEvent = 256;

export class KeyspaceNotifications {
  readonly eventTypes: SharedEventTypes;
  /** Whether writes can have events. */
  isOn = false;
  readonly #options: NotificationOptions;
  /** By the number that describes a change. */
  readonly #known = new Map<number, ChangeEvents>();
  #types = '';
  /** Changes of different commits, in their order. */
  #waiting: KeyChanges[] = [];
  #isPublishing = false;

  constructor(options: NotificationOptions) {
    this.#options = options;
    this.eventTypes = new SharedEventTypes(parseEventTypes(options.setting) ?? '');
    this.#apply();
    const { keptEvents } = options.engine;
    keptEvents.onChange = () =>
      queueMicrotask(() => {
        const changes = keptEvents.takeChanges();
        if (!options.pubsub.reserve(changes)) return;
        this.#waiting.push(changes);
        if (!this.#isPublishing) void this.#publishAll();
      });
  }

  /** Applies a change by CONFIG SET, unless this thread knows a later one. */
  merge(change: EventTypesChange): void {
    this.eventTypes.merge(change);
    this.#apply();
  }

  /** The setting of the cluster can have changed. */
  setSetting(setting: string): void {
    this.eventTypes.setSetting(parseEventTypes(setting) ?? '');
    this.#apply();
  }

  #apply(): void {
    const { current } = this.eventTypes;
    if (current === this.#types) return;
    this.#types = current;
    const mode = eventModeOf(current);
    this.isOn = mode !== 'off';
    this.#options.engine.setEventMode(mode);
  }

  async #publishAll(): Promise<void> {
    const { pubsub, time } = this.#options;
    this.#isPublishing = true;
    for (let next = this.#waiting.shift(); next !== undefined; next = this.#waiting.shift()) {
      let late: (() => void) | undefined;
      for (const change of next.list) {
        const found = this.#find(change.event);
        this.#publish(change, found.events);
        late?.();
        late = found.late.length === 0 ? undefined : () => this.#publish(change, found.late);
        if (time.isOverAfter(costOfEvent)) await time.nextTurn();
      }
      late?.();
      pubsub.release(next.bytes);
    }
    this.#isPublishing = false;
  }

  #find(event: number): ChangeEvents {
    const known = this.#known.get(event);
    if (known !== undefined) return known;
    const found = eventsOfChange(event);
    this.#known.set(event, found);
    return found;
  }

  #publish({ key, database }: KeyChange, events: readonly KeyEvent[]): void {
    const { pubsub } = this.#options;
    for (const { type, name } of events) {
      if (!includesType(this.#types, type)) continue;
      if (this.#types.includes('K')) {
        pubsub.publishEvent(`__keyspace@${database}__:${key}`, Buffer.from(name));
      }
      if (this.#types.includes('E')) {
        pubsub.publishEvent(`__keyevent@${database}__:${name}`, Buffer.from(key, 'latin1'));
      }
    }
  }
}
