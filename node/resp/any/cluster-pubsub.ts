/**
 * PUBSUB on the port `any`. A message reaches the subscribers of all nodes, so the command covers
 * them, too. Libraries count the servers of an application by their subscriptions.
 */
import { word } from '../commands/command.ts';
import { pubsub as pubsubCommand } from '../commands/pubsub.ts';
import {
  askNode,
  type ClusterCall,
  type ClusterCommand,
  errorIn,
  runHere,
} from './cluster-call.ts';
import { coverAllNodes } from './cover-all-nodes.ts';
import { encodeCommand } from './encode-command.ts';
import { elementsOf } from './reply-end.ts';
import { addNumbers, numberOf } from './split-command.ts';

/** Merges the replies of all nodes. The first one is that of this node. */
type Merge = (replies: readonly Uint8Array[], call: ClusterCall) => Promise<Uint8Array>;

/** Adds the numbers of arrays that consist of names and numbers. All have the same names. */
const addCounts: Merge = async (replies) => {
  const lists = replies.map((reply) => [...elementsOf(reply)]);
  const [names = []] = lists;
  const sums = names.map((name, index) => {
    if (index % 2 === 0) return name;
    const sum = lists.reduce((total, list) => total + numberOf(list[index] ?? name), 0);
    return Buffer.from(`:${sum}\r\n`);
  });
  return Buffer.concat([Buffer.from(`*${names.length}\r\n`), ...sums]);
};

/** Lists each name once. */
const uniteNames: Merge = async (replies, { services: { time }, isGone }) => {
  const names = new Map<string, Uint8Array>();
  for (const reply of replies) {
    for (const name of elementsOf(reply)) {
      if (isGone()) break;
      if (time.isOverAfter(name.length + costOfName)) await time.nextTurn();
      names.set(Buffer.from(name).toString('latin1'), name);
    }
  }
  return Buffer.concat([Buffer.from(`*${names.size}\r\n`), ...names.values()]);
};

/** The cost of a name in a list, expressed in bytes of commands. */
const costOfName = 64;

const merges: ReadonlyMap<string, Merge> = new Map([
  ['CHANNELS', uniteNames],
  ['SHARDCHANNELS', uniteNames],
  ['NUMSUB', addCounts],
  ['SHARDNUMSUB', addCounts],
  // Nodes don't list their patterns, so a pattern counts once for each node.
  ['NUMPAT', async (replies) => addNumbers(replies, [])],
]);

export const pubsub: ClusterCommand = async (call) => {
  const merge = merges.get(word(call.words[1]));
  if (merge === undefined) return (await runHere(call, pubsubCommand)).bytes();
  const command = encodeCommand(call.words);
  const collectReplies = async (nodes: readonly string[]) => {
    if (call.isGone()) return undefined;
    const own = await runHere(call, pubsubCommand);
    if (own.failed) return own.bytes();
    const others = await Promise.all(nodes.map((node) => askNode(call, node, command)));
    if (others.some(({ length }) => length === 0)) return undefined;
    const replies = [own.bytes(), ...others];
    return errorIn(replies) ?? (await merge(replies, call));
  };
  if (merge !== uniteNames) return coverAllNodes(call, collectReplies);
  // One client after the other collects the names, so their memory is bounded.
  return coverAllNodes(call, (nodes) =>
    call.router.reads.channelLists.run(() => collectReplies(nodes), call.isGone),
  );
};
