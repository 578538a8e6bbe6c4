/** The call of a command that covers the whole cluster, and how it asks other nodes. */
import type { SlotRange } from '@r-db/proto/slots.ts';
import { type ServerCommand, word } from '../commands/command.ts';
import type { Services } from '../resp-context.ts';
import { Reply } from '../resp-reply.ts';
import type { ClientRequest } from './client-request.ts';
import { encodeCommand } from './encode-command.ts';
import type { RequestRouter } from './request-router.ts';
import { ShardCaller } from './shard-caller.ts';

export interface ClusterCall {
  /** The name of the command and its arguments. They stay valid. */
  readonly words: readonly Buffer[];
  readonly clientId: number;
  readonly protocol: 2 | 3;
  readonly database: number;
  readonly router: RequestRouter;
  readonly services: Services;
  readonly isGone: () => boolean;
  /** Whether the client has closed its side of the connection. */
  readonly hasLeft: () => boolean;
}

/** The part of a call that questions to other nodes need. */
export type NodeCall = Pick<ClusterCall, 'protocol' | 'database' | 'router' | 'isGone'>;

export type ClusterCommand = (call: ClusterCall) => Promise<Uint8Array>;

/**
 * Sends an encoded command to the leader of a shard. It covers only this shard. The reply is empty if another
 * shard has some of the slots now.
 */
export function askShard(
  call: ClusterCall,
  slots: SlotRange,
  command: Uint8Array,
): Promise<Uint8Array> {
  const isFlush = word(call.words[0]).startsWith('FLUSH');
  return sendCommand(call, command, { ...slots, isFlush }, call.hasLeft);
}

/**
 * Sends a command to all other nodes that this one is connected to. Returns the replies of those
 * that stay connected. Callers must check them for errors.
 */
export async function askOtherNodes(
  call: NodeCall,
  words: readonly (string | Uint8Array)[],
): Promise<Uint8Array[]> {
  return [...(await askOtherNodesByName(call, words)).values()];
}

/** Does the same, and returns the replies by the names of their nodes. */
export async function askOtherNodesByName(
  call: NodeCall,
  words: readonly (string | Uint8Array)[],
): Promise<ReadonlyMap<string, Uint8Array>> {
  const command = encodeCommand(words);
  const replies = await Promise.all(
    call.router.otherNodes().map(async (node) => {
      return [node, await askNode(call, node, command)] as const;
    }),
  );
  return new Map(replies.filter(([, { length }]) => length > 0));
}

/** Sends an encoded command to another node. The reply is empty if that node has no connection. */
export const askNode = (call: NodeCall, node: string, command: Uint8Array): Promise<Uint8Array> =>
  sendCommand(call, command, { firstSlot: 0, lastSlot: 0, node });

function sendCommand(
  { protocol, database, router, isGone }: NodeCall,
  command: Uint8Array,
  target: Pick<ClientRequest, 'firstSlot' | 'lastSlot' | 'node' | 'isFlush'>,
  hasLeft = (): boolean => false,
): Promise<Uint8Array> {
  return new Promise((resolve) => {
    router.send({
      ...{ ...target, protocol, database, count: 1, writes: false, commands: command },
      get isGone() {
        return isGone();
      },
      get hasLeft() {
        return hasLeft();
      },
      onReplies: (replies) => {
        router.release(replies.length);
        resolve(replies);
      },
    });
  });
}

/** Runs a command in JavaScript on this node. */
export async function runHere(call: ClusterCall, command: ServerCommand): Promise<Reply> {
  const { clientId, protocol, services, words } = call;
  const reply = new Reply(protocol);
  await command.run({
    ...{ arguments: words, services, reply },
    connection: new ShardCaller({ clientId, protocol, shard: 0, database: 0, isGone: call.isGone }),
  });
  return reply;
}

/** Returns the first reply that is an error. */
export const errorIn = (replies: readonly Uint8Array[]): Uint8Array | undefined =>
  replies.find((reply) => reply[0] === 0x2d);
