/**
 * MOVE and COPY on the port `any`, also between databases and between slots. Then these commands take several
 * steps: the value is read at one moment, and written at a later one. MOVE deletes the old key only if it has the value
 * that was copied. Otherwise it deletes the copy, if that is unchanged, and begins again. So it loses no write of another client.
 */
import { slotInDatabase } from '../../engine/database-functions.ts';
import type { CommandRow } from '../../engine/redis-commands.ts';
import { messages } from '../../engine/reply-texts.ts';
import { parseInteger, word } from '../commands/command.ts';
import { findDatabaseProblem, findMoveProblem } from '../commands/other-databases.ts';
import {
  askLeader,
  digitsOf,
  inSteps,
  isError,
  isNull,
  type Place,
  type StepsCall,
} from './ask-leader.ts';
import { copyElements } from './copy-elements.ts';
import { forwardingLimits } from './limits.ts';
import { replyEnd } from './reply-end.ts';
import { type CopiedVersions, type CopyOrder, isTooLong, storeDump } from './store-copy.ts';

/** How often a key can change while it is moved. */
const attemptsMax = 10;

const zero = Buffer.from(':0\r\n');
const one = Buffer.from(':1\r\n');
const alwaysChanged = Buffer.from('-TRYAGAIN the key changes all the time, try again later\r\n');
const bothChanged = Buffer.from(
  '-ERR the key has changed in both databases while it was moved, so each keeps its own value\r\n',
);

/** Whether a command with keys can take several steps. */
export const takesSteps = ({ name }: CommandRow): boolean => name === 'MOVE' || name === 'COPY';

/** Copies a key. Returns the reply to the client if nothing was copied. */
async function copy(call: StepsCall, order: CopyOrder): Promise<CopiedVersions | Buffer> {
  const { from } = order;
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const read = await askLeader(
      ...([call, from, ['MULTI'], ['OBJECT', 'VERSION', from.key]] as const),
      ...([['DUMP', from.key], ['PEXPIRETIME', from.key], ['EXEC']] as const),
    );
    if (isTooLong(read)) return await copyElements(call, order);
    if (isError(read)) return read;
    const first = read.indexOf(0x0a) + 1;
    const start = replyEnd(read, first);
    const end = replyEnd(read, start);
    const payload = read.subarray(start, end);
    if (isTooLong(payload)) return await copyElements(call, order);
    if (isError(payload)) return payload;
    if (isNull(payload)) return zero;
    const value = payload.subarray(payload.indexOf(0x0a) + 1, payload.length - 2);
    const version = digitsOf(read.subarray(first, start));
    const expiryMs = digitsOf(read.subarray(end));
    const outcome = await storeDump(call, order, { version, payload: value, expiryMs });
    if (outcome !== 'changed') return outcome;
  }
  return alwaysChanged;
}

export const copyKey = inSteps(async (call) => {
  const [, source = Buffer.alloc(0), target = source, ...options] = call.words;
  let { database } = call;
  let replaces = false;
  for (let index = 0; index < options.length; index++) {
    const option = word(options[index]);
    if (option === 'REPLACE') replaces = true;
    else if (option === 'DB' && index + 1 < options.length) {
      const chosen = parseInteger(options[++index]);
      const problem = findDatabaseProblem(chosen);
      if (problem !== undefined) return Buffer.from(`-${problem}\r\n`);
      database = Number(chosen);
    } else return Buffer.from(messages.SYNTAX);
  }
  const from = { key: source, database: call.database };
  const to = { key: target, database };
  const hasOneSlot = slotInDatabase(source, database) === slotInDatabase(target, database);
  if (database === call.database && hasOneSlot) {
    const reply = await askLeader(call, from, call.words);
    if (!isTooLong(reply)) return reply;
  }
  const copied = await copy(call, { from, to, replaces });
  return Buffer.isBuffer(copied) ? copied : one;
});

export const moveKey = inSteps(async (call) => {
  const { words, database } = call;
  const problem = findMoveProblem(words, database);
  if (problem !== undefined) return Buffer.from(`-${problem}\r\n`);
  const [, key = Buffer.alloc(0)] = words;
  const from = { key, database };
  const to = { key, database: parseInteger(words[2]) ?? 0 };
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const copied = await copy(call, { from, to, replaces: false });
    if (Buffer.isBuffer(copied)) return copied;
    const deleted = await deleteVersion(call, from, copied.source);
    if (isError(deleted)) return unfinishedMove(deleted);
    if (!isNull(deleted)) return one;
    const undone = await deleteVersion(call, to, copied.target);
    if (isError(undone)) return unfinishedMove(undone);
    if (!isNull(undone)) continue;
    // A key that expires meanwhile ends in both databases. Otherwise two clients can have popped the same element.
    if (!canHaveExpired(call, copied)) return bothChanged;
    const isGone = (await isMissing(call, from)) && (await isMissing(call, to));
    return isGone ? one : bothChanged;
  }
  return alwaysChanged;
});

function canHaveExpired({ services }: StepsCall, { expiryMs }: CopiedVersions): boolean {
  const latestMs = services.clock.nowMs() + forwardingLimits.leaderClockAheadMs;
  return expiryMs !== '0' && Number(expiryMs) <= latestMs;
}

async function isMissing(call: StepsCall, place: Place): Promise<boolean> {
  return zero.equals(await askLeader(call, place, ['EXISTS', place.key]));
}

/** Most errors promise that nothing was written, but the copy exists. */
function unfinishedMove(error: Buffer): Buffer {
  const reason = error.toString('latin1', 1).trimEnd();
  return Buffer.from(`-UNKNOWN both databases can have the key now: ${reason}\r\n`, 'latin1');
}

/** Returns a null if the key has another version, and stays. */
function deleteVersion(call: StepsCall, place: Place, version: string): Promise<Buffer> {
  const { key } = place;
  return askLeader(call, place, ['WATCHVERSION', key, version], ['MULTI'], ['DEL', key], ['EXEC']);
}
