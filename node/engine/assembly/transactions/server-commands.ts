/** TIME and DBSIZE in a transaction. Outside of transactions, JavaScript executes them. */
import { CMD_DBSIZE } from '../generated/constants';
import { numberScratch, Thread } from '../arena-layout';
import { PROCEED } from '../commands/command-access';
import { writeUnsigned } from '../resp/numbers';
import { replyInteger, writeArrayHeader, writeBulk } from '../resp/write-reply';
import { countersOfDatabase } from '../twin/cell';
import { timeOfCall } from '../twin/renewals';

/** Whether the current command is DBSIZE, for a database whose keys are all in one slot. */
export function countsDatabase(thread: Thread): bool {
  return thread.command == CMD_DBSIZE && thread.database != 0;
}

/** The counter belongs to the hidden side, so the transaction must be the writer of the shard. */
export function replyDatabaseSize(thread: Thread): i32 {
  replyInteger(thread, <i64>countersOfDatabase(thread.database).keys);
  return PROCEED;
}

/** Replies with the time of the transaction. It has whole milliseconds. */
export function replyTime(thread: Thread): i32 {
  const digits = numberScratch(thread);
  const nowMs = <u64>timeOfCall(thread);
  thread.out += writeArrayHeader(thread.out, 2);
  thread.out += writeBulk(thread.out, digits, writeUnsigned(digits, nowMs / 1000));
  thread.out += writeBulk(thread.out, digits, writeUnsigned(digits, (nowMs % 1000) * 1000));
  return PROCEED;
}
