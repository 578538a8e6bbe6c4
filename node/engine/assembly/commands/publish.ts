/**
 * PUBLISH and SPUBLISH. JavaScript keeps the messages, and sends them when the writes of the call are committed. If
 * a command is undone, its messages are forgotten, because `thread.publications` returns to its old value.
 */
import { CMD_SPUBLISH, MESSAGE_SLOW_PATTERNS, MESSAGE_SLOW_PATTERNS_LENGTH } from '../generated/constants';
import { Thread } from '../arena-layout';
import { keepMessage } from '../env';
import { replyInteger } from '../resp/write-reply';
import { shardOfCell } from '../twin/cell';
import { cellOfArgument, countValueWork, fail, PROCEED, startWithoutPromise } from './command-access';
import { argumentLength } from './names';

export function publishMessage(thread: Thread): i32 {
  return keep(thread, false);
}

/**
 * Whether the current command is SPUBLISH in another database than 0. Its transactions and scripts can use all names, so the slot of
 * the channel doesn't count there. The message reaches all nodes anyway.
 */
export function ignoresChannelSlot(thread: Thread): bool {
  return thread.command == CMD_SPUBLISH && thread.database != 0;
}

/** The leader of the channel's slot publishes the message. */
export function publishSharded(thread: Thread): i32 {
  if (thread.transaction != 0 && ignoresChannelSlot(thread)) return keep(thread, true);
  const started = startWithoutPromise(thread, shardOfCell(cellOfArgument(thread, 1)));
  return started == PROCEED ? keep(thread, true) : started;
}

function keep(thread: Thread, isSharded: bool): i32 {
  const result = keepMessage(thread.id, thread.publications, isSharded);
  if (result < 0) {
    thread.work += <u32>(-1 - result);
    return fail(thread, MESSAGE_SLOW_PATTERNS, MESSAGE_SLOW_PATTERNS_LENGTH);
  }
  thread.publications++;
  thread.work += <u32>(<u64>result >> 32);
  countValueWork(thread, argumentLength(thread, 2));
  replyInteger(thread, <i64>(<u64>result & 0xffffffff));
  return PROCEED;
}
