/** The errors that the router sends if a request has no replies of its leader. */
import { messages } from '../../engine/reply-texts.ts';

export const unknownOutcome = Buffer.from(
  '-UNKNOWN the shard lost its leader: whether the write is kept is not known\r\n',
);
export const readLost = Buffer.from(
  '-TRYAGAIN The leader of the shard did not answer this read\r\n',
);
export const mayCrash = Buffer.from(
  '-UNKNOWN a node failed while it executed this command, so it is not repeated: see the log of the leader\r\n',
);
export const notServed = Buffer.from(messages.CLUSTER_DOWN);
export const refusedByNode = (node: string): Buffer =>
  Buffer.from(`-TRYAGAIN The node ${node} is too busy for this command\r\n`);
export const noRoomForReplies = Buffer.from(
  '-BUSY this node has no room for a long reply, because other clients do not read theirs or memory is short: try again later\r\n',
);
export const repliesLost = Buffer.from(
  '-UNKNOWN the command can have run, but a node had no memory for its reply: request fewer long values at once\r\n',
);
export const outOfMemory = Buffer.from(messages.OUT_OF_MEMORY);
export const lostTwice = Buffer.from(
  '-UNKNOWN two nodes in a row did not answer this command, so it is not repeated: check whether they have failed or are overloaded\r\n',
);
