/**
 * The commands that begin and end subscriptions. Each name gets a confirmation of its own, which is a message and not
 * a reply. So clients get it even if they have turned replies off.
 *
 * A client that connects again sends all its names in one command, so their number has no limit of its own.
 */
import { keyToSlot } from '@r-db/proto/slots.ts';
import { messages } from '../../engine/reply-texts.ts';
import { serverLimits } from '../../runtime/limits.ts';
import { findLongName, inSlices, type PubSub } from '../pubsub/pubsub.ts';
import { followsLeaders, type Subscriber, type SubscriptionKind } from '../pubsub/subscriptions.ts';
import { Reply } from '../resp-reply.ts';
import type { Call, ServerCommand } from './command.ts';

const carriageReturn = 0x0d;

function subscribeCommand(name: string, kind: SubscriptionKind): ServerCommand {
  return {
    ...{ name, arity: -2, isLong: true, takesAllNames: true },
    run: async (call) => {
      const { connection, reply, services } = call;
      const { subscriber } = connection;
      if (subscriber === undefined) return;
      const redirect = kind === 'shard' ? await findRedirect(call) : undefined;
      if (redirect !== undefined) {
        reply.error(redirect);
        return;
      }
      for (const names of inSlices(namesOf(call))) {
        if (subscriber.isClosed) return;
        const before = stateBefore(subscriber, kind, names);
        const problem = await services.pubsub.subscribe(subscriber, kind, names);
        if (problem !== undefined) {
          reply.error(problem);
          return;
        }
        confirm(subscriber, name, names, (one) => {
          if (!before.had.has(one)) before.count++;
          before.had.add(one);
          return before.count;
        });
        if (services.time.isOver) await services.time.nextTurn();
      }
    },
  };
}

function unsubscribeCommand(name: string, kind: SubscriptionKind): ServerCommand {
  return {
    ...{ name, arity: -1, isLong: true, takesAllNames: true },
    run: async (call) => {
      const { connection, services } = call;
      const { subscriber, client } = connection;
      if (subscriber === undefined) return;
      const endsAll = call.arguments.length === 1 && call.packedNames === undefined;
      const own = endsAll ? [...(client.subscriptions?.names[kind] ?? [])] : undefined;
      for (const names of inSlices(own ?? namesOf(call))) {
        if (subscriber.isClosed) return;
        if (names.some(({ length }) => length > serverLimits.calledBytesMax)) {
          // Its confirmation would take too long.
          call.reply.error(`ERR a name may have at most ${serverLimits.calledBytesMax} bytes`);
          return;
        }
        await endSubscriptions(services.pubsub, subscriber, { command: name, kind, names });
        if (services.time.isOver) await services.time.nextTurn();
      }
      const count = client.subscriptions?.countFor(kind) ?? 0;
      if (own?.length === 0) confirm(subscriber, name, [undefined], () => count);
    },
  };
}

interface EndingSubscriptions {
  /** The command that the confirmations name. */
  readonly command: string;
  readonly kind: SubscriptionKind;
  /** At most one slice. */
  readonly names: readonly string[];
}

export async function endSubscriptions(
  pubsub: PubSub,
  subscriber: Subscriber,
  { command, kind, names }: EndingSubscriptions,
): Promise<void> {
  const { had } = stateBefore(subscriber, kind, names);
  await pubsub.unsubscribe(subscriber, kind, names);
  // If the node ends the subscriptions, their client can have changed others meanwhile.
  const left = subscriber.client.subscriptions?.countFor(kind) ?? 0;
  confirm(subscriber, command, names, (one) => {
    had.delete(one);
    return left + had.size;
  });
}

/** The subscriptions of a client before some of them begin or end. */
function stateBefore(
  { client: { subscriptions } }: Subscriber,
  kind: SubscriptionKind,
  names: readonly string[],
): { count: number; readonly had: Set<string> } {
  const own = subscriptions?.names[kind];
  const had = new Set(names.filter((name) => own?.has(name) === true));
  return { count: subscriptions?.countFor(kind) ?? 0, had };
}

/** Decodes each name only when its slice needs it. */
function* namesOf({ arguments: given, packedNames }: Call): Generator<string> {
  for (const name of given.slice(1)) yield name.toString('latin1');
  if (packedNames === undefined) return;
  for (let at = 0; at < packedNames.length;) {
    const start = packedNames.indexOf(carriageReturn, at) + 2;
    const end = start + Number(packedNames.toString('latin1', at + 1, start - 2));
    yield packedNames.toString('latin1', start, end);
    at = end + 2;
  }
}

/** Confirms each name. `countAfter` returns the number of subscriptions after this one. */
function confirm<Name extends string | undefined>(
  subscriber: Subscriber,
  command: string,
  names: readonly Name[],
  countAfter: (name: Name) => number,
): void {
  const messages = new Reply(subscriber.client.protocol);
  for (const name of names) {
    messages.push(3);
    messages.bulk(command.toLowerCase());
    if (name === undefined) messages.null();
    else messages.bulk(Buffer.from(name, 'latin1'));
    messages.integer(countAfter(name));
  }
  subscriber.push([messages.bytes()]);
}

/**
 * Returns an error if the channels have several slots, or if the client should subscribe at their leader. A message
 * reaches all nodes, so most clients can subscribe everywhere.
 */
async function findRedirect(call: Call): Promise<string | undefined> {
  const { connection, services } = call;
  const { engine, time, topology } = services;
  if (connection.subscriber?.isDirect !== true) return undefined;
  const slots = new Set<number>();
  for (const names of inSlices(namesOf(call))) {
    const problem = findLongName('shard', names);
    if (problem !== undefined) return problem;
    for (const name of names) slots.add(keyToSlot(Buffer.from(name, 'latin1')));
    if (slots.size > 1) return errorText(messages.CROSS_SLOT);
    if (time.isOver) await time.nextTurn();
  }
  const [slot = 0] = slots;
  const shard = engine.shardOfSlot(slot);
  if (!followsLeaders(connection.subscriber)) return undefined;
  if (engine.serving(shard).role !== 'elsewhere') return undefined;
  const { nodes = [], shards = [] } = topology.current() ?? {};
  const leader = shards.find((one) => one.shard === shard)?.leader;
  const address = nodes.find(({ name }) => name === leader)?.addresses?.resp;
  if (address === undefined) return errorText(messages.CLUSTER_DOWN);
  return `MOVED ${slot} ${address.host}:${address.port}`;
}

/** A fixed reply without its type and its end. */
const errorText = (reply: string): string => reply.slice(1, -2);

export const subscribeCommands: readonly ServerCommand[] = [
  subscribeCommand('SUBSCRIBE', 'channel'),
  subscribeCommand('PSUBSCRIBE', 'pattern'),
  subscribeCommand('SSUBSCRIBE', 'shard'),
  unsubscribeCommand('UNSUBSCRIBE', 'channel'),
  unsubscribeCommand('PUNSUBSCRIBE', 'pattern'),
  unsubscribeCommand('SUNSUBSCRIBE', 'shard'),
];
