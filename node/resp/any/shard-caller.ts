/** The caller of a command that this node executes for one shard, in the place of its client. */
import { User } from '../../access/user.ts';
import { Client } from '../client-state.ts';
import type { Caller, CallerSettings } from '../commands/command.ts';
import type { Reporter } from '../pubsub/remote-subscribers.ts';

export interface ShardCallerOptions {
  readonly protocol: 2 | 3;
  readonly shard: number;
  readonly database: number;
  /** The ID of the client, if it is connected to this node. */
  readonly clientId?: number;
  readonly isGone?: () => boolean;
  readonly peer?: Reporter | undefined;
}

/** The node of the client has checked its rights. */
const user = new User('');
/** The client's own connection has its state. */
const settings: CallerSettings = {
  setProtocol: () => {},
  setReadOnly: () => {},
  setDatabase: () => {},
};

export class ShardCaller implements Caller {
  readonly client: Client;
  readonly heldBytes = 0;
  readonly unsentBytes = 0;
  readonly subscriber = undefined;
  readonly settings = settings;
  readonly onlyShard: number;
  readonly peer: Reporter | undefined;
  readonly #isGone: () => boolean;

  constructor({
    clientId = 0,
    protocol,
    shard,
    database,
    peer,
    isGone = () => false,
  }: ShardCallerOptions) {
    this.client = new Client({ id: clientId, address: '', localAddress: '', nowMs: 0, user });
    this.client.protocol = protocol;
    this.client.database = database;
    this.onlyShard = shard;
    this.peer = peer;
    this.#isGone = isGone;
  }

  get isClosed(): boolean {
    return this.#isGone();
  }
}
