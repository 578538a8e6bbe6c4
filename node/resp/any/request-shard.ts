/** The shard of a request on its leader. It can split or get another leader while the request runs. */
import type { Engine } from '../../engine/types.ts';
import type { ForwardedRequest } from '../../replication/peers/forwarded-messages.ts';
import { word } from '../commands/command.ts';
import { Reply } from '../resp-reply.ts';
import type { ExecutorContext, Requester } from './request-executor.ts';
import { ShardCaller } from './shard-caller.ts';

/** Their replies don't depend on a shard. */
const commandsOfNode: ReadonlySet<string> = new Set([
  ...['CHANGEDKEYS', 'CLIENT', 'COUNTRECEIVERS', 'EVENTTYPES', 'PUBSUB', 'SCRIPT'],
  ...['BGREWRITEAOF', 'BGSAVE', 'LASTSAVE', 'SAVE', 'SUBSCRIBERCOUNTS'],
]);

interface RunningRequest {
  readonly context: ExecutorContext;
  readonly request: ForwardedRequest;
  readonly requester: Requester;
}

/**
 * Finds the current shard of a request. `isDivided`: some of its slots now belong to another one.
 * Each split divides a range of slots, so the first and the last one are enough.
 */
export function locateShard(
  engine: Engine,
  request: ForwardedRequest,
): { shard: number; isDivided: boolean } {
  const { firstSlot, lastSlot } = request;
  // Older nodes send no slots. Slot 0 always belongs to shard 0.
  const shard = lastSlot === 0 ? request.shard : engine.shardOfSlot(firstSlot);
  return { shard, isDivided: lastSlot > firstSlot && engine.shardOfSlot(lastSlot) !== shard };
}

/**
 * Runs the command that the engine has just left to JavaScript. Returns false if it calls `onReply` later.
 * The reply is undefined unless this node leads the whole shard all the time, or the command only describes the node.
 */
export function callOnShard(
  { context, request, requester }: RunningRequest,
  shard: number,
  onReply: (reply: Uint8Array | undefined) => void,
): boolean {
  const { engine, dispatch } = context;
  const { protocol, database } = request;
  const isForNode = commandsOfNode.has(word(engine.result.arguments[0]));
  const epoch = epochOf(engine, shard);
  if (epoch === undefined && !isForNode) {
    onReply(undefined);
    return true;
  }
  const reply = new Reply(protocol);
  const isUnchanged = (): boolean => {
    const now = locateShard(engine, request);
    return now.shard === shard && !now.isDivided && epochOf(engine, shard) === epoch;
  };
  const finish = (): void => onReply(isForNode || isUnchanged() ? reply.bytes() : undefined);
  const isGone = (): boolean => requester.isGone;
  const caller = new ShardCaller({ protocol, shard, database, isGone, peer: requester.peer });
  const done = dispatch(caller, engine.result, reply);
  if (done === undefined) finish();
  else void done.then(finish);
  return done === undefined;
}

/** Returns undefined if this node doesn't lead the shard. */
function epochOf(engine: Engine, shard: number): number | undefined {
  const serving = engine.serving(shard);
  return serving.role === 'leader' ? serving.epoch : undefined;
}
