/**
 * Messages of shard channels reach all nodes, so most clients can stay when a slot gets another leader. But some
 * libraries subscribe at the new leader by themselves, and would get each message twice. Their old subscriptions
 * end with `sunsubscribe`, as after the move of a slot in Redis. Other libraries would then silently get nothing.
 */
import { keyToSlot } from '@r-db/proto/slots.ts';
import { endSubscriptions } from './commands/subscribe.ts';
import { inSlices } from './pubsub/pubsub.ts';
import { followsLeaders, type Subscriber } from './pubsub/subscriptions.ts';
import type { Services } from './resp-context.ts';

type Connections = ReadonlyMap<number, { readonly subscriber: Subscriber }>;

export class MovedChannels {
  readonly #services: Services;
  readonly #connections: Connections;
  /** The shards that other nodes led at the last check, with their epochs. */
  #checked = '';
  #isChecking = false;

  constructor(services: Services, connections: Connections) {
    this.#services = services;
    this.#connections = connections;
  }

  /** Called at each tick. It only looks at the clients after a change of leaders. */
  async endMovedSubscriptions(): Promise<void> {
    const { pubsub, topology, engine, identity, time } = this.#services;
    if (this.#isChecking || pubsub.interest.size('shard') === 0) return;
    const foreign = (topology.current()?.shards ?? []).filter(
      ({ firstSlot, leader = identity.node }) =>
        leader !== identity.node &&
        engine.serving(engine.shardOfSlot(firstSlot)).role === 'elsewhere',
    );
    const state = foreign.map(({ shard, epoch }) => `${shard}:${epoch}`).join();
    if (state === this.#checked) return;
    this.#checked = state;
    this.#isChecking = true;
    const shards = new Set(foreign.map(({ shard }) => shard));
    const hasMoved = (name: string): boolean =>
      shards.has(engine.shardOfSlot(keyToSlot(Buffer.from(name, 'latin1'))));
    for (const { subscriber } of this.#connections.values()) {
      const own = subscriber.client.subscriptions?.names.shard;
      if (own === undefined || !followsLeaders(subscriber)) continue;
      for (const slice of inSlices([...own])) {
        const names = slice.filter((name) => own.has(name) && hasMoved(name));
        if (names.length > 0) {
          await endSubscriptions(pubsub, subscriber, {
            command: 'SUNSUBSCRIBE',
            kind: 'shard',
            names,
          });
        }
        if (time.isOver) await time.nextTurn();
      }
    }
    this.#isChecking = false;
  }
}
