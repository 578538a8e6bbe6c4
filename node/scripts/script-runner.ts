/**
 * Runs the scripts of one thread: EVAL, EVALSHA, and their read-only forms. The engine calls it in the middle of a
 * chunk of commands, so a script can't wait. If it would have to, it is undone, and runs again later.
 */
import { engineLimits } from '../engine/limits.ts';
import { commands } from '../engine/redis-commands.ts';
import { messages } from '../engine/reply-texts.ts';
import { type ScriptCalls, type ScriptHost, ScriptResult } from '../engine/script-calls.ts';
import type { Engine } from '../engine/types.ts';
import { scriptLimits } from './limits.ts';
import { resetJsonSettings } from './lua/cjson-settings.ts';
import { makeGlobals } from './lua/lua-globals.ts';
import { caughtValue } from './lua/lua-operators.ts';
import { beginScript, luaState, spendSteps, usedSteps } from './lua/lua-state.ts';
import { LuaTable } from './lua/lua-table.ts';
import { type LuaValue, one, SourceLimitError, typeName } from './lua/lua-values.ts';
import { resetRandomSeed } from './lua/math-library.ts';
import { threadMicroseconds } from './processor-time.ts';
import { makeRedisLibrary, ScriptEnd, scriptProtocol } from './redis-library.ts';
import {
  findWritingMicroseconds,
  makeScriptBounds,
  type ScriptBounds,
  tooSlowError,
} from './script-bounds.ts';
import { type Script, ScriptCache } from './script-cache.ts';
import { encodeError, encodeResult } from './script-replies.ts';
import { SharedScripts } from './shared-scripts.ts';
import { compileError } from './shebang.ts';

export interface ScriptRunnerOptions {
  readonly engine: Pick<Engine, 'scriptCalls' | 'scriptHost'>;
  /** Made by `makeScriptMemory`, once for all threads of the node. */
  readonly memory: SharedArrayBuffer;
  /** Microseconds since the Unix epoch, a whole number. */
  readonly nowMicroseconds: () => number;
  /** Processor time that this thread has used, in microseconds. */
  readonly cpuMicroseconds?: () => number;
  /** Real time in milliseconds. Default: `performance.now`. */
  readonly monotonicMs?: () => number;
  /** Multiplies the time and the memory of a script, and the time of a transaction. Default: 1. */
  readonly limitFactor?: number;
  /** The current length of a promise. Without it, scripts that write get no more time than others. */
  readonly promiseMs?: () => number;
  readonly log?: (isWarning: boolean, message: string) => void;
  /** Counts a script that was undone and failed, because it needed too much time or memory. */
  readonly count?: (name: 'slowScripts' | 'largeScripts') => void;
}

/** Position of the first key. The number of keys is before it. */
const firstKey = 3;
const { stepsOfWork, workOfScript } = scriptLimits;

const notHere =
  'ERR Script attempted to access a non local key in a cluster node: declare the keys of the script, or use a whole database, such as redis://host/1';

/** Returns the error if the user can't run a command with these keys. A character is one byte. */
export type ScriptPermission = (words: readonly string[]) => string | undefined;

export class ScriptRunner implements ScriptHost {
  readonly cache: ScriptCache;
  /** Checks the commands of a user with limited keys. It is set while they are executed. Undefined: all keys. */
  permission: ScriptPermission | undefined;
  readonly #calls: ScriptCalls;
  readonly #options: ScriptRunnerOptions;
  readonly #cpu: () => number;
  readonly #bounds: ScriptBounds;
  #isReadOnly = false;
  #nowMicroseconds = 0;
  /** Whether the script runs as the writer of its shard. */
  #writes = false;
  /** Processor time at which the script must end; 0: it has just begun. */
  #endsAt = 0;
  /** The script can't have used up its processor time before this time. */
  #checksAtMs = 0;
  readonly #endForMemory = (): never => {
    throw new ScriptEnd('error', this.#bounds.tooLarge);
  };

  constructor(options: ScriptRunnerOptions) {
    this.#options = options;
    this.#calls = options.engine.scriptCalls;
    options.engine.scriptHost = this;
    this.#cpu = options.cpuMicroseconds ?? threadMicroseconds;
    this.#bounds = makeScriptBounds(options.limitFactor ?? 1);
    const redis = makeRedisLibrary({
      calls: this.#calls,
      replyBytesMax: this.#bounds.replyBytesMax,
      isReadOnly: () => this.#isReadOnly,
      findProblem: (words) => this.#findProblem(words),
      nowMicroseconds: () => this.#readTime(),
      log: options.log ?? (() => undefined),
    });
    this.cache = new ScriptCache(
      makeGlobals({ redis, server: redis }),
      new SharedScripts(options.memory),
    );
  }

  runScript(command: number, protocol: 2 | 3): number {
    try {
      return this.#run(command, protocol);
    } catch (fault) {
      // The engine must get a result. Nothing of the script is left.
      const text = fault instanceof Error ? (fault.stack ?? fault.message) : String(fault);
      this.#options.log?.(true, `a script failed inside the node: ${text}`);
      this.#calls.undo();
      return this.#reply(encodeError('ERR the script failed inside the node and was undone'));
    }
  }

  readCpuMicroseconds(): number {
    return this.#cpu() / this.#bounds.factor;
  }

  #run(command: number, protocol: 2 | 3): number {
    const { name = '' } = commands[command] ?? {};
    const given = this.#calls.readArguments(this.#bounds.bytesMax);
    if (given === undefined) {
      // This also undoes its transaction.
      this.#calls.undo();
      return this.#reply(encodeError(this.#bounds.longArguments));
    }
    const [source = '', countText = '', ...words] = given;
    // The engine finds the slot of a transaction. It must read the same number.
    const count = /^(?:0|-?[1-9]\d{0,8})$/.test(countText) ? Number(countText) : Number.NaN;
    const problem = countProblem(count, words.length);
    if (problem !== undefined) return this.#reply(encodeError(problem));
    let script: Script | undefined;
    try {
      script = this.#findScript(name, source);
    } catch (error) {
      if (error instanceof SourceLimitError) this.#calls.undo();
      return this.#reply(encodeError(compileError(error)));
    }
    const slot = count === 0 ? -1 : this.#calls.slotOf(firstKey, count);
    if (script === undefined) return this.#refuseUnknown(slot);
    if (count > 0 && slot < 0) {
      return this.#reply(messages.CROSS_SLOT);
    }
    this.#isReadOnly = script.isReadOnly || name.endsWith('_RO');
    return this.#runAs(script, { slot, count, words, protocol });
  }

  /** Counts the work of compiling at once, because the script can still be refused. */
  #findScript(command: string, source: string): Script | undefined {
    // Earlier work belongs to other commands, such as SCRIPT LOAD.
    this.cache.takeCompileWork();
    try {
      return command.startsWith('EVALSHA') ? this.cache.find(source) : this.cache.load(source);
    } finally {
      const work = this.cache.takeCompileWork();
      if (work > 0) this.#calls.end(work);
    }
  }

  /**
   * A redirect comes before NOSCRIPT, as in Redis Cluster. Redisson loads the script at the node that misses it, and
   * tries only once more.
   */
  #refuseUnknown(slot: number): number {
    const refused = slot < 0 ? undefined : this.#calls.begin(slot, false);
    return refused ?? this.#reply('-NOSCRIPT No matching script. Please use EVAL.\r\n');
  }

  /** Runs the script until it ends, at most once for each reason to begin again. */
  #runAs(script: Script, call: ScriptCall): number {
    let { slot } = call;
    let writes = script.writes && !this.#isReadOnly;
    for (;;) {
      const refused = this.#calls.begin(slot, writes);
      if (refused !== undefined) {
        const isElsewhere = slot !== call.slot && this.#calls.isMoved;
        if (!isElsewhere) return refused;
        this.#calls.undo();
        return this.#reply(encodeError(notHere));
      }
      this.#writes = writes;
      const end = this.#runOnce(script, call);
      if (typeof end === 'number') return end;
      this.#calls.undo();
      this.#calls.end(workOfRun());
      if (end.reason === 'writes') {
        writes = true;
        script.writes = true;
      } else if (end.reason === 'slot') slot = this.#calls.foundSlot;
      else if (end.reason === 'parks') return ScriptResult.Parks;
      else if (end.reason === 'repeats') return ScriptResult.Repeats;
      else {
        // Other clients come before the next command of this one. After a slow script, a transaction must end, too.
        const { callWorkMax, transactionArgumentsMax, transactionScriptWorkMax } = engineLimits;
        const isSlow = end.error === tooSlowError(this.#microsecondsMax);
        const leastWork = isSlow ? transactionArgumentsMax + transactionScriptWorkMax : callWorkMax;
        this.#calls.end(leastWork);
        this.#options.count?.(isSlow ? 'slowScripts' : 'largeScripts');
        return this.#reply(encodeError(end.error));
      }
    }
  }

  /** Returns what `runScript` returns, or why the script must be undone. */
  #runOnce(script: Script, { words, count, protocol }: ScriptCall): number | ScriptEnd {
    this.#nowMicroseconds = 0;
    this.#endsAt = 0;
    this.#checksAtMs = 0;
    scriptProtocol.version = 2;
    resetJsonSettings();
    resetRandomSeed();
    beginScript({ bytes: this.#bounds.bytesMax, checkTime, endForMemory: this.#endForMemory });
    timed = this;
    luaState.keys = new LuaTable(words.slice(0, count));
    luaState.argv = new LuaTable(words.slice(count));
    let reply: string;
    try {
      const result = one(script.run(luaState.keys, luaState.argv));
      // The reply has room of its own.
      luaState.bytes = this.#bounds.bytesMax;
      reply = encodeResult(result, { client: protocol, script: scriptProtocol.version });
    } catch (error) {
      if (error instanceof ScriptEnd) return error;
      reply = encodeError(runError(caughtValue(error), script));
    } finally {
      luaState.isRunning = false;
      luaState.keys = undefined;
      luaState.argv = undefined;
      luaState.chunks = undefined;
    }
    if (!this.#calls.end(workOfRun())) return ScriptResult.Repeats;
    return this.#reply(reply);
  }

  #findProblem(words: readonly string[]): string | undefined {
    // The engine refuses a command that is too long.
    if (this.permission === undefined || this.#calls.isTooLong(words)) return undefined;
    for (const { length } of words) spendSteps(length >> 6);
    return this.permission(words);
  }

  /** Ends the script if it has used up its time. */
  checkTime(): void {
    // Real time is cheaper to read, and passes at least as fast as processor time.
    const nowMs = this.#options.monotonicMs?.() ?? performance.now();
    if (nowMs < this.#checksAtMs) return;
    const used = this.#cpu();
    if (this.#endsAt === 0) this.#endsAt = used + this.#microsecondsMax;
    if (used > this.#endsAt) throw new ScriptEnd('error', tooSlowError(this.#microsecondsMax));
    this.#checksAtMs = nowMs + (this.#endsAt - used) / 1000;
  }

  get #microsecondsMax(): number {
    if (!this.#writes || this.#calls.isQueued) return this.#bounds.cpuMicrosecondsMax;
    return findWritingMicroseconds(this.#bounds, this.#options.promiseMs?.() ?? 0);
  }

  #readTime(): number {
    if (this.#nowMicroseconds === 0) {
      this.#nowMicroseconds = this.#options.nowMicroseconds();
    }
    return this.#nowMicroseconds;
  }

  /** Returns what `runScript` returns. */
  #reply(text: string): number {
    const written = this.#calls.reply(text);
    if (written !== undefined) return written;
    this.#calls.undo();
    return this.#calls.reply(messages.OUT_OF_MEMORY) ?? ScriptResult.OutputFull;
  }
}

interface ScriptCall {
  /** -1: the call has no keys. */
  readonly slot: number;
  readonly count: number;
  /** The keys and the other arguments. */
  readonly words: readonly string[];
  readonly protocol: 2 | 3;
}

/** The runner whose script is running. */
let timed: ScriptRunner | undefined;
const checkTime = (): void => timed?.checkTime();

/** Returns the work of the script that has just ended or was undone. */
function workOfRun(): number {
  return workOfScript + usedSteps() / stepsOfWork;
}

function countProblem(count: number, given: number): string | undefined {
  if (Number.isNaN(count)) return 'ERR value is not an integer or out of range';
  if (count < 0) return "ERR Number of keys can't be negative";
  return count > given ? "ERR Number of keys can't be greater than number of args" : undefined;
}

/** Describes an error that the script didn't catch. */
function runError(value: LuaValue, script: Script): string {
  const error = value instanceof LuaTable ? value.get('err') : undefined;
  const text = typeof error === 'string' ? error : `ERR ${textOf(value)}`;
  return `${text} script: ${script.sha}, on @user_script:${luaState.line}.`;
}

function textOf(value: LuaValue): string {
  if (value instanceof LuaTable) return 'unknown error';
  const type = typeName(value);
  return ['string', 'number', 'boolean'].includes(type) ? String(value) : type;
}
