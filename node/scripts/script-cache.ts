/** The compiled scripts of a thread. */
import { createHash } from 'node:crypto';
import { scriptLimits } from './limits.ts';
import { compileLua, type LuaChunk, requireShortSource } from './lua/compile-lua.ts';
import type { LuaTable } from './lua/lua-table.ts';
import type { SharedScripts } from './shared-scripts.ts';
import { promisesNoWrites } from './shebang.ts';

/** `text` has one character for each byte. */
export function sha1(text: string): string {
  return createHash('sha1').update(text, 'latin1').digest('hex');
}

export class Script {
  readonly source: string;
  readonly sha: string;
  readonly run: LuaChunk;
  readonly isReadOnly: boolean;
  /** Its part of `cachedBytesMax`. Dense code becomes more than ten times as long in JavaScript. */
  readonly bytes: number;
  /** Whether a run has written. Then the next one begins as a writer. */
  writes = false;

  constructor(source: string, run: LuaChunk) {
    this.isReadOnly = promisesNoWrites(source);
    this.source = source;
    this.sha = sha1(source);
    this.run = run;
    this.bytes = Math.max(source.length, String(run).length);
  }
}

/** A script that this node has sent to the leader of its keys. */
export interface ForwardedScript {
  readonly source: string;
  /** The incarnations that have got the source, by the number of their node. */
  readonly receivers: Map<number, string>;
}

export class ScriptCache {
  readonly #globals: LuaTable;
  readonly #shared: SharedScripts;
  readonly #bySource = new Map<string, Script>();
  readonly #bySha = new Map<string, Script>();
  /** Sources by their SHA-1, the oldest first. They are not compiled here. */
  readonly #forwarded = new Map<string, ForwardedScript>();
  #forwardedBytes = 0;
  #bytes = 0;
  #generation = 0;
  #compileWork = 0;

  constructor(globals: LuaTable, shared: SharedScripts) {
    this.#globals = globals;
    this.#shared = shared;
  }

  /** The scripts that clients of this node run by their SHA-1, or load for that. */
  get wanted(): ReadonlySet<string> {
    return this.#shared.wanted;
  }

  /** Throws `LuaError` if the source is wrong. All threads of the node know the script from now on. */
  load(source: string, isWanted = false): Script {
    this.#followFlush();
    const script = this.#bySource.get(source) ?? this.#compile(source);
    this.#share(script, isWanted);
    return script;
  }

  /** Returns the script that a client runs by its SHA-1. */
  find(sha: string): Script | undefined {
    this.#followFlush();
    const name = sha.toLowerCase();
    const source = this.#bySha.has(name)
      ? undefined
      : (this.#shared.find(name) ?? this.#forwarded.get(name)?.source);
    const script = source === undefined ? this.#bySha.get(name) : this.#compile(source);
    if (script !== undefined) this.#share(script, true);
    return script;
  }

  /** The thread that fills the shared memory keeps its compiled scripts. So it shares them again at each use. */
  #share({ sha, source }: Script, isWanted: boolean): void {
    if (this.#shared.add(sha, source, isWanted)) this.#generation++;
  }

  findSource(sha: string): string | undefined {
    return this.#shared.find(sha.toLowerCase());
  }

  /** Remembers a script that this node sends to the leader of its keys, because the next leader may not know it. */
  rememberForwarded(source: Uint8Array): ForwardedScript | undefined {
    const { sourceBytesMax, cachedScriptsMax, forwardedSourceBytesMax } = scriptLimits;
    if (source.length > sourceBytesMax) return undefined;
    this.#followFlush();
    const sha = createHash('sha1').update(source).digest('hex');
    if (this.#forwarded.has(sha)) return this.#forwarded.get(sha);
    this.#forwardedBytes += source.length;
    for (const [oldest, dropped] of this.#forwarded) {
      const isFull = this.#forwarded.size >= cachedScriptsMax;
      if (!isFull && this.#forwardedBytes <= forwardedSourceBytesMax) break;
      this.#forwarded.delete(oldest);
      this.#forwardedBytes -= dropped.source.length;
    }
    const script = { source: Buffer.from(source).toString('latin1'), receivers: new Map() };
    this.#forwarded.set(sha, script);
    return script;
  }

  findForwarded(sha: string): ForwardedScript | undefined {
    this.#followFlush();
    return this.#forwarded.get(sha.toLowerCase());
  }

  flush(): void {
    this.#shared.clear();
  }

  #compile(source: string): Script {
    const { cachedScriptsMax, cachedBytesMax } = scriptLimits;
    // A source that is too long counts no work.
    requireShortSource(source);
    const script = new Script(source, this.#compileAndCount(source));
    this.#bytes += script.bytes;
    for (const [oldest, { sha, bytes }] of this.#bySource) {
      const isFull = this.#bySource.size >= cachedScriptsMax || this.#bytes > cachedBytesMax;
      if (!isFull) break;
      this.#bySource.delete(oldest);
      this.#bySha.delete(sha);
      this.#bytes -= bytes;
    }
    this.#bySource.set(source, script);
    this.#bySha.set(script.sha, script);
    return script;
  }

  /** Dense code becomes much longer in JavaScript, and takes longer. A wrong source counts as dense. */
  #compileAndCount(source: string): LuaChunk {
    let growthBytes = Math.min(source.length, scriptLimits.codeBytesMax) * 2;
    try {
      const chunk = compileLua(source, this.#globals);
      growthBytes = Math.max(0, String(chunk).length - source.length);
      return chunk;
    } finally {
      this.#compileWork += scriptLimits.workOfCompiling + (source.length >> 3) + (growthBytes >> 2);
    }
  }

  /** Returns how long scripts were compiled since the last call, in units of work of the engine. */
  takeCompileWork(): number {
    const work = this.#compileWork;
    this.#compileWork = 0;
    return work;
  }

  /** Drops all scripts if a thread has dropped the shared ones. */
  #followFlush(): void {
    const { generation } = this.#shared;
    if (generation === this.#generation) return;
    this.#generation = generation;
    this.#bySource.clear();
    this.#bySha.clear();
    this.#forwarded.clear();
    this.#forwardedBytes = 0;
    this.#bytes = 0;
  }
}
