/** The library `redis` of scripts. */
import { canWrite } from '../engine/command-table/command-row.ts';
import { commandNumber, commands } from '../engine/redis-commands.ts';
import { CallResult, type ScriptCalls } from '../engine/script-calls.ts';
import { scriptLimits } from './limits.ts';
import type { LuaArguments } from './lua/lua-arguments.ts';
import { singleValued } from './lua/lua-expressions.ts';
import { libraryFunctions, readOnlyTable, returnOne } from './lua/lua-libraries.ts';
import {
  luaState,
  needsStackCheck,
  spendCopy,
  spendSteps,
  stepsBetweenChecks,
} from './lua/lua-state.ts';
import { LuaTable, tableOf } from './lua/lua-table.ts';
import {
  formatDouble,
  LuaError,
  type LuaFunction,
  type LuaValue,
  noValues,
} from './lua/lua-values.ts';
import { sha1 } from './script-cache.ts';
import { ScriptReplyReader } from './script-replies.ts';

/** Ends a script. It can't catch this. */
export class ScriptEnd {
  /** `error`: undo the script and reply with this text. Others: run it again, now or later. */
  readonly reason: 'error' | 'writes' | 'slot' | 'parks' | 'repeats';
  readonly error: string;
  constructor(reason: ScriptEnd['reason'], error = '') {
    this.reason = reason;
    this.error = error;
  }
}

const refusals: Partial<Record<CallResult, string>> = {
  [CallResult.Unknown]: 'ERR Unknown Redis command called from script',
  [CallResult.WrongArity]: 'ERR Wrong number of args calling Redis command from script',
  [CallResult.Forbidden]: 'ERR This Redis command is not allowed from script',
  [CallResult.OtherSlot]:
    'ERR Script attempted to access keys that do not hash to the same slot: give them a common {tag}, or use a whole database, such as redis://host/1',
};

/** The engine executes these commands if one slot has all keys that match. */
const remedies: Readonly<Record<string, string>> = {
  KEYS: ' in database 0, unless the pattern begins with a {tag}: use redis://host/1',
  SCAN: ' in database 0: use redis://host/1',
};

export interface RedisLibraryOptions {
  /** The longest reply to a command. */
  readonly replyBytesMax: number;
  readonly calls: ScriptCalls;
  /** The script must not write. */
  readonly isReadOnly: () => boolean;
  /** Returns the error if the user of the script can't run a command. */
  readonly findProblem: (words: readonly string[]) => string | undefined;
  /** Microseconds since the Unix epoch, the same during a whole script. */
  readonly nowMicroseconds: () => number;
  readonly log: (isWarning: boolean, message: string) => void;
}

/** The RESP version of replies to commands. */
export const scriptProtocol = { version: 2 as 2 | 3 };

export function makeRedisLibrary(options: RedisLibraryOptions): LuaTable {
  const caller = new CommandCaller(options);
  const call: LuaFunction = (...values) => {
    const reply = caller.call(values);
    if (reply instanceof LuaTable && reply.get('err') !== undefined) throw errorOf(reply);
    return reply;
  };
  const protectedCall: LuaFunction = (...values) => {
    try {
      return caller.call(values);
    } catch (error) {
      if (error instanceof LuaError) return error.value;
      throw error;
    }
  };
  singleValued.add(call);
  singleValued.add(protectedCall);
  return readOnlyTable({
    call,
    pcall: protectedCall,
    ...returnOne(
      libraryFunctions({
        sha1hex: (given) => {
          if (given.count !== 1) throw plainError('wrong number of arguments');
          // As in Redis, other values count as empty, such as the reply for an absent key.
          const isText = ['string', 'number'].includes(typeof given.at(1));
          const text = isText ? given.text(1) : '';
          spendSteps(100 + (text.length >> 3));
          return sha1(text);
        },
        status_reply: (given) => oneField(given, 'ok'),
        error_reply: (given) => oneField(given, 'err'),
        replicate_commands: () => true,
        acl_check_cmd: (given) => isPermitted(given, options),
      }),
    ),
    ...libraryFunctions({
      log: (given) => {
        if (given.count < 2) throw plainError('redis.log() requires two arguments or more.');
        const level = given.at(1);
        if (typeof level !== 'number') {
          throw plainError('First argument must be a number (log level).');
        }
        if (level < 0 || level > 3) throw plainError('Invalid debug level.');
        // Nobody reads the levels below.
        if (level >= 2) options.log(level === 3, messageOf(given));
        return noValues;
      },
      setresp: (given) => {
        const version = given.at(1);
        if (given.count !== 1) throw plainError('redis.setresp() requires one argument.');
        if (version !== 2 && version !== 3) throw plainError('RESP version must be 2 or 3.');
        scriptProtocol.version = version;
        options.calls.setProtocol(version);
        return noValues;
      },
      set_repl: () => noValues,
      breakpoint: () => false,
      debug: () => noValues,
    }),
    ...{ LOG_DEBUG: 0, LOG_VERBOSE: 1, LOG_NOTICE: 2, LOG_WARNING: 3 },
    ...{ REPL_NONE: 0, REPL_AOF: 1, REPL_SLAVE: 2, REPL_REPLICA: 2, REPL_ALL: 3 },
    REDIS_VERSION: '7.4.2',
    REDIS_VERSION_NUM: 0x070402,
  });
}

/** Whether the rights of the user, and those of the script, allow a command. */
function isPermitted({ values }: LuaArguments, options: RedisLibraryOptions): boolean {
  const words = toWords(values);
  const [name = ''] = words;
  spendSteps(name.length >> 4);
  const row =
    commands[commandNumber(name.slice(0, scriptLimits.commandNameBytesMax).toUpperCase())];
  if (row === undefined) throw plainError('Invalid command passed to redis.acl_check_cmd()');
  if (options.calls.isTooLong(words) || (options.isReadOnly() && canWrite(row))) return false;
  return options.findProblem(words) === undefined;
}

function messageOf(given: LuaArguments): string {
  const { logMessageBytesMax } = scriptLimits;
  let message = '';
  for (const value of given.values.slice(1)) {
    if (message.length > logMessageBytesMax) break;
    if (typeof value === 'object' || typeof value === 'function') continue;
    message += ` ${String(value).slice(0, logMessageBytesMax)}`;
  }
  return message.slice(1, 1 + logMessageBytesMax);
}

function oneField(given: LuaArguments, field: 'ok' | 'err'): LuaValue {
  const text = given.at(1);
  if (given.count !== 1 || typeof text !== 'string') {
    return tableOf({ err: 'ERR wrong number or type of arguments' });
  }
  spendCopy(text);
  return tableOf({ [field]: field === 'err' ? withCode(text) : text });
}

/** An error begins with its code. */
function withCode(text: string): string {
  const error = text.replace(/^-/, '');
  return error.includes(' ') ? error : `ERR ${error}`;
}

function errorOf(reply: LuaTable): LuaError {
  reply.set('source', '@user_script');
  reply.set('line', luaState.line);
  return new LuaError(reply);
}

/** An error of this library. It begins with its code, and contains no position. */
function plainError(message: string): LuaError {
  return errorOf(tableOf({ err: `ERR ${message}` }));
}

class CommandCaller {
  readonly #options: RedisLibraryOptions;
  readonly #reader: ScriptReplyReader;

  constructor(options: RedisLibraryOptions) {
    this.#options = options;
    this.#reader = new ScriptReplyReader(options.calls);
  }

  /** Returns the reply. An error is a table with the field `err`. */
  call(values: readonly LuaValue[]): LuaValue {
    if (needsStackCheck()) requireStack();
    const words = toWords(values);
    const problem = this.#options.findProblem(words);
    if (problem !== undefined) return refuse(problem);
    const result = this.#callEngine(words);
    if (result === CallResult.Done || result === CallResult.Failed) return this.#reader.read();
    return this.#handle(result, words);
  }

  #callEngine(words: readonly string[]): CallResult {
    const { calls } = this.#options;
    const result = calls.call(words);
    // The engine has counted the work itself. These steps only lead to the next look at the clock.
    spendSteps(20 + Math.min(calls.lastWork * scriptLimits.stepsOfWork, stepsBetweenChecks));
    return result;
  }

  #handle(result: CallResult, words: readonly string[]): LuaValue {
    switch (result) {
      case CallResult.InJavaScript:
        return this.#callHere(words);
      case CallResult.Writes:
        if (this.#options.isReadOnly()) {
          return refuse('ERR Write commands are not allowed from read-only scripts.');
        }
        throw new ScriptEnd('writes');
      case CallResult.FindsSlot:
        throw new ScriptEnd('slot');
      case CallResult.Parks:
        throw new ScriptEnd('parks');
      case CallResult.Repeats:
        throw new ScriptEnd('repeats');
      case CallResult.OutputFull:
        return this.#callWithRoom(words);
      case CallResult.NoMemory:
        throw new ScriptEnd('error', "OOM command not allowed when used memory > 'maxmemory'.");
      case CallResult.TooLong:
        throw new ScriptEnd(
          'error',
          'ERR the commands of the script read or changed too much data in one step, and were undone: run several scripts',
        );
      default:
        return refuse(refusals[result] ?? 'ERR execution failure');
    }
  }

  /** Runs a command again, because its reply was too long. */
  #callWithRoom(words: readonly string[]): LuaValue {
    const { calls } = this.#options;
    let reply: LuaValue;
    const hasMemory = calls.withReplyBuffer(this.#options.replyBytesMax, () => {
      const result = this.#callEngine(words);
      if (result === CallResult.OutputFull) {
        throw new ScriptEnd('error', 'ERR the reply to a command of the script is too long');
      }
      const isReply = result === CallResult.Done || result === CallResult.Failed;
      reply = isReply ? this.#reader.read() : this.#handle(result, words);
    });
    return hasMemory ? reply : this.#handle(CallResult.NoMemory, words);
  }

  /** Runs one of the few commands that the engine doesn't have. */
  #callHere([name = '', ...given]: readonly string[]): LuaValue {
    if (name.toUpperCase() === 'TIME') {
      const now = this.#options.nowMicroseconds();
      return new LuaTable([String(Math.floor(now / 1e6)), String(now % 1e6)]);
    }
    const isSelected = given[0] === String(this.#options.calls.database);
    if (name.toUpperCase() === 'SELECT' && isSelected) return tableOf({ ok: 'OK' });
    const remedy = remedies[name.toUpperCase()] ?? '';
    return refuse(`ERR This Redis command is not allowed from script${remedy}`);
  }
}

/** Throws an error that `redis.pcall` returns. */
function refuse(error: string): never {
  throw errorOf(tableOf({ err: error }));
}

function toWords(values: readonly LuaValue[]): string[] {
  if (values.length === 0) {
    refuse('ERR Please specify at least one argument for this redis lib call');
  }
  const words: string[] = [];
  for (const value of values) {
    if (typeof value === 'string') words.push(value);
    else if (typeof value === 'number') words.push(formatDouble(value));
    else refuse('ERR Lua redis lib command arguments must be strings or integers');
  }
  return words;
}

const padding = Array.from({ length: 16_384 }, () => 0);
const ignore = (..._values: number[]): void => {};

/**
 * Throws an error if the stack has less than 128 KiB. The engine must never run out of it, because it would leave
 * half a change behind.
 */
function requireStack(): void {
  ignore(...padding);
}
