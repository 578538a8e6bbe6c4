/**
 * Runs one command of the engine: `thread.command` with the arguments in `thread.argv`. The reply is
 * appended at `thread.out`. The caller has checked the arity. Returns PROCEED, REPLIED or a reason to
 * stop (command-access.ts). A command that stops with STOP_PARK or STOP_OUTPUT_FULL has changed
 * nothing and must run again.
 */
import {
  CMD_APPEND,
  CMD_BITCOUNT,
  CMD_BITFIELD,
  CMD_BITFIELD_RO,
  CMD_BITOP,
  CMD_BITPOS,
  CMD_COPY,
  CMD_DECR,
  CMD_DECRBY,
  CMD_DEL,
  CMD_DELEX,
  CMD_DELIFEQ,
  CMD_DIGEST,
  CMD_DISCARD,
  CMD_DUMP,
  CMD_ECHO,
  CMD_EVAL,
  CMD_EVAL_RO,
  CMD_EVALSHA,
  CMD_EVALSHA_RO,
  CMD_EXEC,
  CMD_EXISTS,
  CMD_EXPIRE,
  CMD_EXPIREAT,
  CMD_EXPIRETIME,
  CMD_GET,
  CMD_GETBIT,
  CMD_GETDEL,
  CMD_GETEX,
  CMD_GETRANGE,
  CMD_GETSET,
  CMD_INCR,
  CMD_INCRBY,
  CMD_INCRBYFLOAT,
  CMD_INCREX,
  CMD_LCS,
  CMD_MEMORY,
  CMD_MGET,
  CMD_MSET,
  CMD_MSETEX,
  CMD_MSETNX,
  CMD_OBJECT,
  CMD_MULTI,
  CMD_PERSIST,
  CMD_PEXPIRE,
  CMD_PEXPIREAT,
  CMD_PEXPIRETIME,
  CMD_PFADD,
  CMD_PFCOUNT,
  CMD_PFMERGE,
  CMD_PING,
  CMD_PSETEX,
  CMD_PTTL,
  CMD_PUBLISH,
  CMD_RENAME,
  CMD_RENAMENX,
  CMD_RESTORE,
  CMD_SET,
  CMD_SETBIT,
  CMD_SETEX,
  CMD_SETNX,
  CMD_SETRANGE,
  CMD_SORT,
  CMD_SORT_RO,
  CMD_SPUBLISH,
  CMD_STRLEN,
  CMD_SUBSTR,
  CMD_TOUCH,
  CMD_TTL,
  CMD_TYPE,
  CMD_UNLINK,
  CMD_UNWATCH,
  CMD_WATCH,
  CMD_WATCHVERSION,
} from '../generated/constants';
import { Thread } from '../arena-layout';
import { runCollectionCommand } from '../collections/run-collection-command';
import { executeScript } from '../scripts/run-script';
import { beginTransaction, discardTransaction } from '../transactions/queue-commands';
import { executeTransaction } from '../transactions/run-transaction';
import { unwatchKeys, watchKeys, watchVersions } from '../transactions/watch';
import { timeOfCall } from '../twin/renewals';
import { bitField } from './bit-fields';
import { bitOperation } from './bit-operation';
import { bitCount, bitPosition, getBit, setBit } from './bits';
import { incrementWithinBounds } from './bounded-increments';
import { longestCommonSubsequence } from './common-subsequence';
import { incrementByFloat } from './decimal-increments';
import { dump, restore } from './dump';
import { expire, persist, timeToLive } from './expire';
import { SECONDS } from './expiry-options';
import { getAndDelete, getAndExpire } from './get-and-change';
import { addElements, countElements, mergeSketches } from './hyperloglog';
import { increment, incrementBy } from './increments';
import { memoryUsage, object } from './inspect-key';
import { deleteIfEqual, deleteKeys, deleteWithCondition, exists, typeOfKey } from './key-commands';
import { copyKey, rename } from './move-keys';
import { multiSet, multiSetExpiring, multiSetIfAbsent } from './multi-set';
import { echo, ping } from './ping';
import { getAndSet, set, setExpiring } from './set';
import { publishMessage, publishSharded } from './publish';
import { sort } from './sort';
import { getRange, setRange } from './string-ranges';
import { append, get, multiGet, setIfAbsent, stringLength } from './strings';
import { replyDigest } from './value-conditions';

export function runCommand(thread: Thread): i32 {
  thread.passedElements = 0;
  switch (thread.command) {
    case CMD_GET:
      return get(thread);
    case CMD_SET:
      return set(thread);
    case CMD_SETNX:
      return setIfAbsent(thread);
    case CMD_SETEX:
      return setExpiring(thread, SECONDS);
    case CMD_PSETEX:
      return setExpiring(thread, 0);
    case CMD_GETSET:
      return getAndSet(thread);
    case CMD_GETDEL:
      return getAndDelete(thread);
    case CMD_GETEX:
      return getAndExpire(thread);
    case CMD_MGET:
      return multiGet(thread);
    case CMD_MSET:
      return multiSet(thread);
    case CMD_INCR:
      return increment(thread, 1);
    case CMD_DECR:
      return increment(thread, -1);
    case CMD_INCRBY:
      return incrementBy(thread, 1);
    case CMD_DECRBY:
      return incrementBy(thread, -1);
    case CMD_APPEND:
      return append(thread);
    case CMD_STRLEN:
      return stringLength(thread);
    case CMD_GETRANGE:
    case CMD_SUBSTR:
      return getRange(thread);
    case CMD_SETRANGE:
      return setRange(thread);
    case CMD_SETBIT:
      return setBit(thread);
    case CMD_GETBIT:
      return getBit(thread);
    case CMD_BITCOUNT:
      return bitCount(thread);
    case CMD_BITPOS:
      return bitPosition(thread);
    case CMD_BITOP:
      return bitOperation(thread);
    case CMD_BITFIELD:
      return bitField(thread, false);
    case CMD_BITFIELD_RO:
      return bitField(thread, true);
    case CMD_PFADD:
      return addElements(thread);
    case CMD_PFCOUNT:
      return countElements(thread);
    case CMD_PFMERGE:
      return mergeSketches(thread);
    case CMD_DEL:
    case CMD_UNLINK:
      return deleteKeys(thread);
    case CMD_EXISTS:
    case CMD_TOUCH:
      return exists(thread);
    case CMD_TYPE:
      return typeOfKey(thread);
    case CMD_EXPIRE:
      return expire(thread, 1000, thread.nowMs);
    case CMD_PEXPIRE:
      return expire(thread, 1, thread.nowMs);
    case CMD_EXPIREAT:
      return expire(thread, 1000, 0);
    case CMD_PEXPIREAT:
      return expire(thread, 1, 0);
    case CMD_TTL:
      return timeToLive(thread, true, timeOfCall(thread));
    case CMD_PTTL:
      return timeToLive(thread, false, timeOfCall(thread));
    case CMD_EXPIRETIME:
      return timeToLive(thread, true, 0);
    case CMD_PEXPIRETIME:
      return timeToLive(thread, false, 0);
    case CMD_PERSIST:
      return persist(thread);
    case CMD_COPY:
      return copyKey(thread);
    case CMD_DELEX:
      return deleteWithCondition(thread);
    case CMD_DELIFEQ:
      return deleteIfEqual(thread);
    case CMD_DIGEST:
      return replyDigest(thread);
    case CMD_DUMP:
      return dump(thread);
    case CMD_INCRBYFLOAT:
      return incrementByFloat(thread);
    case CMD_INCREX:
      return incrementWithinBounds(thread);
    case CMD_LCS:
      return longestCommonSubsequence(thread);
    case CMD_MEMORY:
      return memoryUsage(thread);
    case CMD_MSETEX:
      return multiSetExpiring(thread);
    case CMD_MSETNX:
      return multiSetIfAbsent(thread);
    case CMD_OBJECT:
      return object(thread);
    case CMD_RENAME:
      return rename(thread, false);
    case CMD_RENAMENX:
      return rename(thread, true);
    case CMD_RESTORE:
      return restore(thread);
    case CMD_SORT:
    case CMD_SORT_RO:
      return sort(thread);
    case CMD_MULTI:
      return beginTransaction(thread);
    case CMD_EXEC:
      return executeTransaction(thread);
    case CMD_DISCARD:
      return discardTransaction(thread);
    case CMD_WATCHVERSION:
      return watchVersions(thread);
    case CMD_WATCH:
      return watchKeys(thread);
    case CMD_UNWATCH:
      return unwatchKeys(thread);
    case CMD_EVAL:
    case CMD_EVAL_RO:
    case CMD_EVALSHA:
    case CMD_EVALSHA_RO:
      return executeScript(thread);
    case CMD_PUBLISH:
      return publishMessage(thread);
    case CMD_SPUBLISH:
      return publishSharded(thread);
    case CMD_PING:
      return ping(thread);
    case CMD_ECHO:
      return echo(thread);
  }
  // The collections have their own dispatch.
  return runCollectionCommand(thread);
}
