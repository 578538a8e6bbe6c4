/** Lets each bound of a node refuse at random moments, while its shards commit late or don't serve. */
import type { AnyNodes } from '../../server/testing/serve-any.ts';
import { InputAllowance } from '../input-allowance.ts';
import { Parking } from '../parking.ts';
import { UnsentReplies } from '../unsent-replies.ts';

export interface Refusals extends Disposable {
  /** Chooses other bounds that refuse. */
  begin(): void;
  end(): void;
  /** Returns the memory that is still in use. All numbers are 0 without clients. */
  countUsed(): number[];
}

/** The nodes must have two shards. `random` returns a number from 0 to 1. */
export function injectRefusals(served: AnyNodes, random: () => number): Refusals {
  const stack = new DisposableStack();
  let chances: Map<string, number> | undefined;
  const allowances = new Set<InputAllowance>();
  const happens = (name: string): boolean => {
    if (chances?.has(name) === false) chances.set(name, Math.max(0, random() - 0.5));
    return random() < (chances?.get(name) ?? 0);
  };
  const refuse = <T extends object>(object: T, name: keyof T & string, refusal: unknown) => {
    const method = object[name] as (...given: unknown[]) => unknown;
    stack.defer(() => void Reflect.set(object, name, method));
    Reflect.set(object, name, function (this: T, ...given: unknown[]) {
      if (this instanceof InputAllowance) allowances.add(this);
      const kind = given.filter((one) => typeof one === 'string' || one === true);
      return happens(name + kind) ? refusal : method.apply(this, given);
    });
  };
  for (const name of ['takeBytes', 'takeExempt', 'takeQueued'] as const) {
    refuse(InputAllowance.prototype, name, false);
  }
  refuse(Parking.prototype, 'park', false);
  refuse(UnsentReplies.prototype, 'hold', false);
  let buffers = 0;
  for (const { engine, services } of served.nodes) {
    const { allocateBuffer, freeBuffer } = engine;
    engine.allocateBuffer = (bytes) => {
      buffers++;
      return allocateBuffer.call(engine, bytes);
    };
    engine.freeBuffer = (address) => {
      buffers--;
      freeBuffer.call(engine, address);
    };
    refuse(engine, 'allocateBuffer', 0);
    refuse(services.time, 'isOverAfter', true);
  }
  let crowdedBytes = 0;
  const disturb = () => {
    for (const shard of [0, 1]) {
      const node = shard % served.nodes.length;
      const commits = served.commits[node];
      commits?.resolve(shard, happens('rollback') ? 'no-memory' : 'committed');
      commits?.setReplicated(shard, shard === 0);
      commits?.seal(shard);
      const leader = {
        role: 'leader',
        epoch: 1,
        generation: 1,
        readUntilMs: happens('promise') ? 0 : Number.POSITIVE_INFINITY,
      } as const;
      served.nodes[node]?.engine.publish(shard, { ...leader, writable: !happens('parked') });
    }
    // Commands that wait for room try again.
    for (const one of allowances) one.giveBack('arena', 0);
    if (happens('links') && random() < 0.2) served.breakConnections();
    served.routers[0]?.release(crowdedBytes);
    crowdedBytes = happens('replies') ? 2 ** 40 : 0;
    served.routers[0]?.hold(crowdedBytes);
  };
  stack.adopt(setInterval(disturb, 1), clearInterval);
  const counters = ['heldLocalBytes', 'heldArenaBytes', 'forwardedReplyBytes'] as const;
  return {
    begin: () => {
      chances = new Map();
    },
    end: () => {
      chances = undefined;
    },
    countUsed: () => [
      buffers,
      ...served.nodes.flatMap(({ statistics }) => counters.map((name) => statistics.sum(name))),
    ],
    [Symbol.dispose]: () => stack.dispose(),
  };
}
