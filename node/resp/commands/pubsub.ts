/** PUBSUB: the channels and subscribers of this node. As in Redis Cluster, other nodes have their own. */
import { Glob } from '../../engine/glob.ts';
import { serverLimits } from '../../runtime/limits.ts';
import { matchInSlices } from '../../runtime/scan-match.ts';
import type { SubscriptionKind } from '../pubsub/subscriptions.ts';
import { Reply } from '../resp-reply.ts';
import { type Call, container, type Subcommand } from './command.ts';

function listSubcommand(name: string, kind: SubscriptionKind, help: string): Subcommand {
  const run = (call: Call) =>
    call.services.reads.channelLists.run(
      () => list(call, kind),
      () => call.connection.isClosed,
    );
  return { name, arity: -2, usage: '[<pattern>]', help: [help], run };
}

async function list(call: Call, kind: SubscriptionKind): Promise<void> {
  const { arguments: given, connection, services, reply } = call;
  if (given.length > 3) {
    reply.error(wrongArguments(given[1]));
    return;
  }
  const { patternBytesMax } = serverLimits;
  if ((given[2]?.length ?? 0) > patternBytesMax) {
    reply.error(`ERR a pattern may have at most ${patternBytesMax} bytes`);
    return;
  }
  const { time } = services;
  const patience = { time, isGone: () => connection.isClosed };
  const glob = given[2] === undefined ? undefined : new Glob(given[2]);
  // The number of names precedes them, and is known only afterwards.
  const found = new Reply(connection.client.protocol);
  let count = 0;
  for (const name of services.pubsub.interest.listPresentNames(kind)) {
    if (connection.isClosed) break;
    const text = Buffer.from(name, 'latin1');
    if (time.isOverAfter(text.length + costOfName)) await time.nextTurn();
    if (glob !== undefined && !(await matchInSlices(glob, text, patience))) continue;
    found.bulk(text);
    count++;
  }
  reply.array(count);
  reply.raw(found.bytes());
}

/** The cost of a name in a list, expressed in bytes of commands. */
const costOfName = 64;

const wrongArguments = (subcommand: Buffer | undefined): string =>
  `ERR unknown subcommand or wrong number of arguments for '${subcommand?.toString('latin1')}'. Try PUBSUB HELP.`;

function countSubcommand(
  name: string,
  kind: SubscriptionKind,
  { usage, help }: Pick<Subcommand, 'usage' | 'help'>,
): Subcommand {
  return {
    ...{ name, usage, help },
    arity: -2,
    run: ({ arguments: given, services, reply }) => {
      const names = given.slice(2);
      reply.array(names.length * 2);
      for (const one of names) {
        reply.bulk(one);
        reply.integer(services.pubsub.interest.countClients(kind, one.toString('latin1')));
      }
    },
  };
}

export const pubsub = container('PUBSUB', [
  listSubcommand(
    'CHANNELS',
    'channel',
    "Return the currently active channels matching a <pattern> (default: '*').",
  ),
  {
    name: 'NUMPAT',
    arity: 2,
    usage: '',
    help: ['Return number of subscriptions to patterns.'],
    run: ({ services, reply }) => reply.integer(services.pubsub.interest.size('pattern')),
  },
  countSubcommand('NUMSUB', 'channel', {
    usage: '[<channel> ...]',
    help: [
      'Return the number of subscribers for the specified channels, excluding',
      'pattern subscriptions(default: no channels).',
    ],
  }),
  listSubcommand(
    'SHARDCHANNELS',
    'shard',
    "Return the currently active shard level channels matching a <pattern> (default: '*').",
  ),
  countSubcommand('SHARDNUMSUB', 'shard', {
    usage: '[<shardchannel> ...]',
    help: ['Return the number of subscribers for the specified shard level channel(s)'],
  }),
]);
