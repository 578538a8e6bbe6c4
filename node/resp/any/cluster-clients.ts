/**
 * CLIENT LIST on the port `any`. It covers all nodes, because job queues find their living workers
 * by the names of connections. Some delete the jobs of the others.
 */
import { serverLimits } from '../../runtime/limits.ts';
import { client as clientCommand } from '../commands/client.ts';
import {
  askNode,
  type ClusterCall,
  type ClusterCommand,
  errorIn,
  runHere,
} from './cluster-call.ts';
import { coverAllNodes } from './cover-all-nodes.ts';
import { encodeCommand } from './encode-command.ts';

const { clusterReplyBytesMax } = serverLimits;
const tooLong = Buffer.from(
  `-ERR the list of clients has more than ${clusterReplyBytesMax} bytes: use a filter, or the port direct of each node\r\n`,
);

/** One client after the other collects the lines, so their memory is bounded. */
export const listClients: ClusterCommand = (call) =>
  coverAllNodes(call, (nodes) =>
    call.router.reads.clientLists.run(() => collectClients(call, nodes), call.isGone),
  );

async function collectClients(
  call: ClusterCall,
  nodes: readonly string[],
): Promise<Uint8Array | undefined> {
  if (call.isGone()) return undefined;
  const inResp2 = { ...call, protocol: 2 } as const;
  const command = encodeCommand(call.words);
  const texts: Uint8Array[] = call.protocol === 3 ? [Buffer.from('txt:')] : [];
  let bytes = texts[0]?.length ?? 0;
  for (const node of [undefined, ...nodes]) {
    const reply =
      node === undefined
        ? (await runHere(inResp2, clientCommand)).bytes()
        : await askNode(inResp2, node, command);
    if (reply.length === 0) return undefined;
    if (errorIn([reply]) !== undefined) return reply;
    const lines = reply.subarray(reply.indexOf(0x0a) + 1, -2);
    texts.push(lines);
    bytes += lines.length;
    if (bytes > clusterReplyBytesMax) return tooLong;
  }
  const head = `${call.protocol === 3 ? '=' : '$'}${bytes}\r\n`;
  return Buffer.concat([Buffer.from(head), ...texts, Buffer.from('\r\n')]);
}
