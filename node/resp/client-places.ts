/**
 * Admits connections of Redis clients to one thread. All threads share the places of a node. If none is free,
 * a connection without a login gives way, at the thread that has the most of them.
 */

import { ConnectionsByAddress } from '../access/connections-by-address.ts';
import { accessLimits } from '../access/limits.ts';
import { serverLimits } from '../runtime/limits.ts';
import type { ThreadStatistics } from '../runtime/statistics.ts';
import type { Services } from './resp-context.ts';

interface Stranger {
  readonly connection: { destroy(): void };
}

type PlaceServices = Pick<Services, 'settings' | 'users' | 'statistics'>;

export class ClientPlaces {
  readonly #services: PlaceServices;
  readonly #row: ThreadStatistics;
  readonly #strangers = new ConnectionsByAddress<Stranger>();
  /** Those of them whose input has piled up. */
  readonly #backlogged = new ConnectionsByAddress<Stranger>();
  /** This thread has borrowed a place since the last `closeSurplus`. */
  #hasBorrowed = false;

  constructor(services: PlaceServices, row: ThreadStatistics) {
    this.#services = services;
    this.#row = row;
  }

  /** Counts a new connection. Returns false if there is no place for it. */
  takePlace(): boolean {
    const { settings, users } = this.#services;
    const { connectionsMax } = settings();
    if (this.#row.openConnection(connectionsMax)) return true;
    if (!users.isRequired) return false;
    const borrowed = Math.min(this.#countLeadOfOthers(), serverLimits.borrowedPlacesMax);
    if (this.#row.openConnection(connectionsMax + borrowed)) {
      this.#hasBorrowed = true;
      return true;
    }
    // The place of the stranger becomes free later in this turn of the event loop.
    return this.#closeStranger() && this.#row.openConnection(Number.POSITIVE_INFINITY);
  }

  /** Frees the places that other threads have borrowed. The server calls this regularly. */
  closeSurplus(): void {
    const { settings, users } = this.#services;
    // The lender must act first. It can have as many strangers as this thread, now that the newcomer counts.
    const hasBorrowed = this.#hasBorrowed;
    this.#hasBorrowed = false;
    if (hasBorrowed || !users.isRequired || this.#countLeadOfOthers() > 0) return;
    const surplus = this.#row.connections() - settings().connectionsMax;
    for (let left = Math.min(surplus, serverLimits.borrowedPlacesMax); left > 0; left--) {
      this.#closeStranger();
    }
  }

  addStranger(stranger: Stranger, address: string): void {
    this.#strangers.add(stranger, address);
    this.#row.set('waitingLogins', this.#strangers.size);
  }

  /** Called when a connection keeps input that no other bound counts. Only a few may do so before their login. */
  addBacklog(stranger: Stranger): void {
    const address = this.#strangers.addressOf(stranger);
    if (address === undefined || !this.#services.users.isRequired) return;
    const backlogged = this.#backlogged;
    backlogged.add(stranger, address);
    if (backlogged.size > accessLimits.backloggedStrangersMax) this.#closeStranger(backlogged);
  }

  /** Called after a login, and when a connection ends. */
  removeStranger(stranger: Stranger): void {
    this.#strangers.delete(stranger);
    this.#backlogged.delete(stranger);
    this.#row.set('waitingLogins', this.#strangers.size);
  }

  /** Returns how many more strangers than this thread any other one has. */
  #countLeadOfOthers(): number {
    const counts = this.#services.statistics.rows.map((row) => row.get('waitingLogins'));
    return Math.max(...counts) - this.#strangers.size;
  }

  #closeStranger(candidates = this.#strangers): boolean {
    const stranger = candidates.takeLeastWanted();
    if (stranger === undefined) return false;
    this.removeStranger(stranger);
    this.#row.add('connectionsRefused', 1);
    stranger.connection.destroy();
    return true;
  }
}
