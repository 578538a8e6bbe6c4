/** Commands that a node sends to another one for itself, and not for a client. */
import { encodeCommand } from './encode-command.ts';
import type { RequestRouter } from './request-router.ts';

export interface CalledNode {
  readonly router: Pick<RequestRouter, 'send' | 'release'>;
  readonly node: string;
  /** Once this returns true, the router doesn't repeat the command. */
  readonly isGone?: () => boolean;
}

/** Returns the reply in RESP2. It is empty if the node has no connection. */
export function callNode(
  { router, node, isGone }: CalledNode,
  words: readonly (string | Uint8Array)[],
): Promise<Uint8Array> {
  return new Promise((resolve) => {
    router.send({
      ...{ node, firstSlot: 0, lastSlot: 0, protocol: 2, database: 0, count: 1, writes: false },
      commands: encodeCommand(words),
      get isGone() {
        return isGone?.() ?? false;
      },
      onReplies: (replies) => {
        router.release(replies.length);
        resolve(replies);
      },
    });
  });
}
