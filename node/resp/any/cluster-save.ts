/** SAVE and its relatives on the port `any`. The keys of a client are on all nodes, so they cover all volumes. */
import type { ServerCommand } from '../commands/command.ts';
import { backgroundSave, lastSave, rewriteLog, save } from '../commands/save.ts';
import {
  askOtherNodesByName,
  type ClusterCall,
  type ClusterCommand,
  errorIn,
  runHere,
} from './cluster-call.ts';
import { lowestNumber } from './split-command.ts';

/** Returns the replies of the other nodes, and an error if one with a copy in sync hasn't answered. */
async function askVolumes(call: ClusterCall): Promise<Uint8Array[]> {
  const replies = await askOtherNodesByName(call, call.words);
  const { identity, settings, topology } = call.services;
  const silent = topology
    .current()
    ?.shards.flatMap(({ inSync }) => inSync)
    .find((node) => node !== identity.node && !replies.has(node));
  if (silent === undefined || settings().dataDirectory === undefined) return [...replies.values()];
  return [Buffer.from(`-TRYAGAIN The node ${silent} has data, but does not answer\r\n`)];
}

/** The reply is that of this node, unless another one reports an error. */
function onAllNodes(command: ServerCommand): ClusterCommand {
  return async (call) => {
    const others = askVolumes(call);
    const own = (await runHere(call, command)).bytes();
    return errorIn([own, ...(await others)]) ?? own;
  };
}

/** Before this time, all nodes have saved everything. */
const lowestTime: ClusterCommand = async (call) => {
  const own = (await runHere(call, lastSave)).bytes();
  return lowestNumber([own, ...(await askVolumes(call))], []);
};

export const saveCommands: ReadonlyMap<string, ClusterCommand> = new Map([
  ...[save, backgroundSave, rewriteLog].map(
    (command) => [command.name, onAllNodes(command)] as const,
  ),
  [lastSave.name, lowestTime],
]);
