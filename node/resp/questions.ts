/**
 * Queries that a data thread sends to all threads of its process, because each thread knows only
 * its own connections.
 */
import type { PeerLink } from '../replication/peer-network.ts';
import type { PauseOptions } from './client-pause.ts';
import type { Client } from './client-state.ts';
import type { InfoCounters } from './info-counters.ts';
import type { EventTypesChange } from './notifications/shared-event-types.ts';
import type { SlowCommands } from './slow-log.ts';
import type { Invalidations } from './tracking/invalidations.ts';

/** Selects connections. A connection matches if all given conditions are true. */
export interface ClientFilter {
  readonly ids?: readonly number[];
  readonly notIds?: readonly number[];
  /** Host and port of the client. */
  readonly address?: string;
  /** Host and port of this node to which it is connected. */
  readonly localAddress?: string;
  /** Minimal age, seconds. */
  readonly ageSecondsMin?: number;
  readonly user?: string;
  /** `pubsub`: clients that have subscribed to anything. No client has the type `replication`. */
  readonly type?: 'normal' | 'pubsub' | 'replication';
}

/** The invalidations of one client with REDIRECT. */
export interface Redirection {
  /** ID of the client that gets them. */
  readonly target: number;
  /** The target must have this user. Either connection can have logged in again since CLIENT TRACKING. */
  readonly user: string;
  readonly messages: Invalidations;
}

export type Question =
  | { readonly kind: 'clients'; readonly filter: ClientFilter }
  | { readonly kind: 'kill'; readonly filter: ClientFilter }
  /** Ends the waiting of clients: with this error, or like a time-out. */
  | { readonly kind: 'unblock'; readonly filter: ClientFilter; readonly error: string | undefined }
  /** Notifies clients that cached keys have changed. */
  | { readonly kind: 'invalidate'; readonly redirections: readonly Redirection[] }
  | ({ readonly kind: 'pause'; readonly filter: ClientFilter } & PauseOptions)
  | { readonly kind: 'unpause' }
  /** Another value of `notify-keyspace-events` counts in the cluster. */
  | { readonly kind: 'event-types'; readonly change: EventTypesChange }
  | { readonly kind: 'reset-info'; readonly counters: InfoCounters }
  | { readonly kind: 'slow-commands'; readonly clears?: 'commands' | 'delays' }
  | { readonly kind: 'links' };

export interface Answer {
  /** Client IDs of the matching connections. The query `kill` has closed them. */
  readonly ids: readonly number[];
  /**
   * The CLIENT LIST lines of the connections, as one text that is cheap to copy between threads.
   */
  readonly lines: string;
  /** For the question `invalidate`: the positions of the redirections whose target this thread has. */
  readonly delivered?: readonly number[];
  /** For the question `slow-commands`. */
  readonly slow?: SlowCommands;
  /** For the question `event-types`: the latest change that the thread knows. */
  readonly eventTypes?: EventTypesChange;
  /** For the same question. False: a connected node has not confirmed the change in time. */
  readonly isShared?: boolean;
  /** For the question `links`. Only the replication home has some. */
  readonly links?: readonly PeerLink[];
}

const typeOf = ({ subscriptions }: Client): 'normal' | 'pubsub' =>
  subscriptions?.isEmpty === false ? 'pubsub' : 'normal';

export function matches(client: Client, filter: ClientFilter, nowMs: number): boolean {
  return (
    (filter.ids?.includes(client.id) ?? true) &&
    !(filter.notIds?.includes(client.id) ?? false) &&
    (filter.address === undefined || filter.address === client.address) &&
    (filter.localAddress === undefined || filter.localAddress === client.localAddress) &&
    (filter.user === undefined || filter.user === client.user.name) &&
    (filter.type === undefined || filter.type === typeOf(client)) &&
    (filter.ageSecondsMin === undefined || nowMs - client.bornMs >= filter.ageSecondsMin * 1000)
  );
}
