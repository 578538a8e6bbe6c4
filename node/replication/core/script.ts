/**
 * The language of the golden scripts in `testdata/`. A script lists the inputs of one core and
 * their effects.
 *
 *     core demo-0/a loss=Reset gone=demo-0/z     starts the core
 *     @250                                       the time, in monotonic milliseconds
 *     > observed u1 v1 r1 e0 g1 leader=- set=- nodes=demo-0
 *     write 1 on v1: Free e1 g1 leader=demo-0/a set=demo-0/a      effects, one per line
 *
 * An input line starts with `>`, and its expected effects follow. `#` starts a comment. A Lease
 * consists of UID, version, revision, epoch, generation, leader, in-sync set and assignment. `won 1
 * v2` answers write 1 with the requested change, as version v2. `read 1 same` answers read 1 with
 * the last Lease of the script. `store-reached 1` answers read 1 without a Lease.
 *
 * The defaults are `min=1` (minInSyncReplicas), `promise=1000` and `log=65536` (bytes kept).
 * Messages have the same form as in effects: `> from demo-1/b e1 g1 ack demo-1/b held 1.1 applied
 * 1.0`. A write contains the contents of a batch: `> write x y`.
 *
 * `slots=none` makes the core of a new shard. `> child 8@8192 e1 set=demo-0/a` describes the planned
 * child of this shard and its preparation. `> parent e1 set=demo-0/a` describes the parent of this
 * shard on the same node. `> slots-received 8@8192@1.4 complete` gives a new shard its slots.
 *
 * `volume=yes` makes a core that stores its copy. `> copy-found demo-0/a@1` describes the copy on its
 * volume, and `> data-loaded` answers that it was loaded, with `1.4 1.5=x` if it follows. `> stored` answers `store`. `> disk fails` and
 * `> disk works` describe the disk. In a Lease, `recover=demo-0/a` names the stored copy that continues,
 * and `eligible=demo-1/b` the eligible replicas.
 *
 * Some lines call a method of the core, and the next line shows the result. `> ask e1 g1 demo-1/b
 * 1500` asks for a promise until 1500. `> fresh g1 7 1200` passes a commit index and a mark from a
 * heartbeat. After it, as after `> fresh`, the next line shows how fresh the copy is and which
 * commit index the heartbeats contain. `> other-leader` shows the redirect target.
 */

import type { RefusedReason } from '@r-db/leases/lease-store.ts';
import { unreachable } from '@r-db/proto/unreachable.ts';
import { epoch, generation, type Incarnation, incarnation, revision } from './identity.ts';
import type { CoreEvent, CoreServing, Effect, Input } from './inputs-and-effects.ts';
import type { LeaseEdit, ShardLease } from './lease.ts';
import {
  contentOf,
  cutText,
  entriesOf,
  entriesText,
  messageOf,
  messageText,
  positionOf,
  positionText,
  sessionsText,
  splitsOf,
  splitText,
} from './message-text.ts';
import { ShardCore } from './shard-core.ts';
import type { ParentState, PlannedChild } from './split.ts';
import type { StoredName } from './stored-copy.ts';

/** Runs a script and returns it with the actual effects. Throws on an invalid line. */
export function runScript(text: string): string {
  const run = new ScriptRun();
  const lines: string[] = [];
  for (const line of text.split('\n')) {
    const effects = run.line(line);
    if (effects === undefined) continue;
    lines.push(line, ...effects);
  }
  return `${lines.join('\n').trimEnd()}\n`;
}

type Write = Extract<Effect, { kind: 'write-lease' }>;

class ScriptRun {
  #core: ShardCore | undefined;
  #nowMs = 0;
  #last: ShardLease | undefined;
  readonly #writes = new Map<number, Write>();

  /**
   * Returns the effects of an input line, and none for other lines. Returns undefined for expected
   * effects, which the caller replaces.
   */
  line(line: string): string[] | undefined {
    const [head = '', ...words] = line.split(/\s+/);
    if (head === '' || head.startsWith('#')) return [];
    if (head === 'core') {
      this.#core = coreOf(words);
      return [];
    }
    if (head.startsWith('@')) {
      this.#nowMs = Number(head.slice(1));
      return [];
    }
    if (head !== '>') return undefined;
    if (this.#core === undefined) throw new Error('a script starts with a line "core ..."');
    if (words[0] === 'ask') return [this.#ask(this.#core, words.slice(1))];
    if (words[0] === 'other-leader') return [`leads: ${this.#core.otherLeader ?? '-'}`];
    if (words[0] === 'fresh') return [this.#fresh(this.#core, words.slice(1))];
    const effects = this.#core.step(
      this.#replicationInput(words, this.#core) ?? this.#input(words),
      this.#nowMs,
    );
    for (const effect of effects) {
      if (effect.kind === 'write-lease') this.#writes.set(effect.request, effect);
    }
    const { wakeAtMs } = this.#core;
    const wake = wakeAtMs === undefined ? [] : [`wake at ${Math.round(wakeAtMs)}`];
    return [...effects.map(effectText), ...wake];
  }

  #ask(core: ShardCore, [e = '', g = '', from = '', untilMs]: string[]): string {
    const row = {
      shard: 0,
      epoch: epoch(Number(e.slice(1))),
      generation: generation(Number(g.slice(1))),
    };
    const refused = core.givePromise(row, incarnation(from), Number(untilMs));
    return refused === undefined
      ? `promises until ${untilMs}`
      : `refuses a promise: ${refused.reason} (epoch seen ${refused.epoch})`;
  }

  #fresh(core: ShardCore, [g, committed, asOfMs]: string[]): string {
    if (g !== undefined) {
      const row = { shard: 0, generation: generation(Number(g.slice(1))) };
      core.recordFreshness({ ...row, committed: Number(committed), asOfMs: Number(asOfMs) });
    }
    const held = core.confirmedCommitIndex(this.#nowMs);
    const reports = held === undefined ? '' : `, reports that ${held} is committed`;
    return `fresh as of ${core.freshAsOfMs ?? '-'}${reports}`;
  }

  #replicationInput([kind, ...words]: string[], core: ShardCore): Input | undefined {
    const [who = '', second = ''] = words;
    switch (kind) {
      case 'from':
        return {
          kind: 'message',
          from: incarnation(who),
          message: messageOf(words.slice(1)),
          ...(words.at(-1) === 'no-memory' ? { noMemory: true } : {}),
        };
      case 'peer':
        return { kind, incarnation: incarnation(who), state: second as 'up' | 'down' | 'refused' };
      case 'leave':
        return { kind, incarnation: incarnation(who), returns: second === 'returns' };
      case 'promised': {
        const untilMs = Number(words[2]);
        return { kind, by: incarnation(who), epoch: epoch(Number(second.slice(1))), untilMs };
      }
      case 'promise-refused':
        return { kind, by: incarnation(who), epoch: epoch(Number(second.slice(1))) };
      case 'hand-over':
        return { kind, to: incarnation(who), ...(second ? { withinMs: Number(second) } : {}) };
      case 'write': {
        // `e1` is the epoch in which the batch was executed. The default is the current epoch.
        const given = /^e\d+$/.test(who) ? Number(words.shift()?.slice(1)) : undefined;
        const executedIn = epoch(given ?? core.leading?.epoch ?? 0);
        let { sequence } = core.positions.last;
        const entries = words.map((one) => ({ sequence: ++sequence, ...contentOf(one) }));
        return { kind, epoch: executedIn, entries };
      }
      case 'cut': {
        const cut = words[3] === 'end' ? undefined : contentOf(words[3] ?? '').content;
        const sessions = contentOf(words[4] ?? '').content;
        const index = Number(words[2]);
        return { kind, to: incarnation(who), snapshot: Number(second), index, cut, sessions };
      }
      default:
        return undefined;
    }
  }

  #input([kind, ...words]: string[]): Input {
    const request = Number(words[0]);
    const message = words.slice(1).join(' ');
    switch (kind) {
      case 'observed':
        return { kind, lease: this.#lease(words) };
      case 'deleted':
        return { kind, uid: words[0] ?? '' };
      case 'unreadable':
        return { kind, message: words.join(' ') };
      case 'read':
        return { kind, request, lease: this.#answer(words.slice(1)) };
      case 'store-reached':
        return { kind, request };
      case 'read-failed':
        return { kind, request, forbidden: words[1] === 'Forbidden', message };
      case 'won':
        return { kind, request, lease: this.#wonLease(request, words[1] ?? '') };
      case 'refused':
        return {
          kind,
          request,
          reason: words[1] as RefusedReason,
          message: words.slice(2).join(' '),
        };
      case 'unresolved':
        return { kind, request, message };
      case 'cut-installed':
        return { kind, outcome: 'installed' };
      case 'cut-refused':
        return { kind: 'cut-installed', outcome: words[0] === 'old' ? 'old' : 'out-of-memory' };
      case 'data-loaded':
        if (words[0] === undefined) return { kind: 'data-created', isLoaded: true };
        return {
          kind: 'data-created',
          log: { applied: positionOf(words[0]), pending: entriesOf(words[1]) },
        };
      case 'copy-found':
        return { kind, names: words.map(copyNameOf) };
      case 'data-refused':
      case 'load-failed':
        return { kind, message: words.join(' ') };
      case 'settings': {
        const given = fields(words);
        const minInSync = Number(given.get('min') ?? 1);
        return { kind, minInSync, promiseMs: Number(given.get('promise') ?? 1_000) };
      }
      case 'child':
        return { kind, child: childOf(words) };
      case 'parent':
        return { kind, parent: parentOf(words) };
      case 'split-committed': {
        const [child, e = 'e1'] = words;
        const split = { child: Number(child), epoch: epoch(Number(e.slice(1))) };
        return { kind, split: { ...split, generation: generation(1) } };
      }
      case 'slots-given':
      case 'slots-received': {
        const [split] = splitsOf(words[0]);
        if (split === undefined) throw new Error(`${kind} needs a split`);
        if (kind === 'slots-given') return { kind, split };
        const copy = words[1] === 'complete' || words[1] === 'incomplete' ? words[1] : 'none';
        return { kind, split, copy };
      }
      case 'disk':
        return { kind, isFailing: words[0] === 'fails' };
      case 'entries-needed':
        return { kind, isNeeded: words[0] === 'yes' };
      case 'policy':
        return { kind, totalLoss: words[0] === 'Hold' ? 'Hold' : 'Reset' };
      case 'stalled':
        this.#core?.recordStall({ forMs: Number(words[0]), nowMs: this.#nowMs });
        return { kind: 'tick' };
      case 'writes-stopped':
      case 'data-created':
      case 'data-dropped':
      case 'stored':
      case 'tick':
      case 'shutdown':
      case 'suspended':
      case 'store-answers':
        return { kind };
      default:
        throw new Error(`a script has no input "${kind}"`);
    }
  }

  #answer(words: string[]): ShardLease | undefined {
    if (words[0] === 'none') return undefined;
    if (words[0] !== 'same') return this.#lease(words);
    if (this.#last === undefined) throw new Error('"same" needs a Lease before it');
    return this.#last;
  }

  #lease(words: string[]): ShardLease {
    this.#last = leaseOf(words);
    return this.#last;
  }

  #wonLease(request: number, version: string): ShardLease {
    const write = this.#writes.get(request);
    if (write === undefined) throw new Error(`there was no write ${request}`);
    const { cause: _, parent, ...edited } = write.edit;
    this.#last = {
      ...write.base,
      eligible: undefined,
      ...edited,
      ...(parent === undefined ? { parent } : {}),
      recoverFrom: undefined,
      version,
      revision: revision(write.base.revision + 1),
    };
    return this.#last;
  }
}

function childOf([split = '', e = 'e0', ...rest]: string[]): PlannedChild | undefined {
  if (split === '-') return undefined;
  const set = members(fields(rest).get('set'));
  const leaseEpoch = epoch(Number(e.slice(1)));
  const prepared = { epoch: leaseEpoch, inSync: set, hasPromises: true };
  return {
    shard: Number(split.split('@')[0]),
    entry: contentOf(`split:${split}`),
    leaseEpoch,
    prepared: set.length === 0 ? undefined : prepared,
  };
}

function parentOf([e = '', ...rest]: string[]): ParentState | undefined {
  if (e === '-') return undefined;
  if (e === 'lost') return { kind: 'lost' };
  const set = members(fields(rest).get('set'));
  return {
    kind: 'leading',
    epoch: epoch(Number(e.slice(1))),
    inSync: set.length === 0 ? undefined : set,
  };
}

function coreOf([self = '', ...words]: string[]): ShardCore {
  const given = fields(words);
  return new ShardCore({
    self: incarnation(self),
    gone: new Set(members(given.get('gone'))),
    totalLoss: given.get('loss') === 'Hold' ? 'Hold' : 'Reset',
    seed: Number(given.get('seed') ?? 1),
    replication: replicationOf(given),
    emptyBatch: contentOf('empty'),
    shards: Number(given.get('shards') ?? 0),
    hasSlots: given.get('slots') !== 'none',
    hasVolume: given.has('volume'),
    syncsAlways: given.get('volume') === 'always',
  });
}

/** `demo-0/a@2.7`: written by this incarnation in generation 2, at last in epoch 7 (default: 0). */
function copyNameOf(word: string): StoredName {
  const [writer = '', numbers = ''] = word.split('@');
  const [ofGeneration, last = 0] = numbers.split('.').map(Number);
  const name = { incarnation: incarnation(writer), generation: generation(ofGeneration ?? 0) };
  return { ...name, epoch: last, sequence: 0 };
}

const replicationOf = (given: ReadonlyMap<string, string>) => ({
  minInSync: Number(given.get('min') ?? 1),
  promiseMs: Number(given.get('promise') ?? 1_000),
  logBytesMax: Number(given.get('log') ?? 65_536),
});

function leaseOf(words: string[]): ShardLease {
  const [uid = '', version = '', r = '', e = '', g = '', ...rest] = words;
  const given = fields(rest);
  const leader = given.get('leader') ?? '-';
  return {
    uid,
    version,
    revision: revision(Number(r.slice(1))),
    epoch: epoch(Number(e.slice(1))),
    generation: generation(Number(g.slice(1))),
    leader: leader === '-' ? undefined : incarnation(leader),
    inSync: members(given.get('set')),
    assignment: names(given.get('nodes')),
    ...(given.has('eligible') ? { eligible: members(given.get('eligible')) } : {}),
    ...(given.has('first') ? { firstSlot: Number(given.get('first')) } : {}),
    ...(given.has('parent') ? { parent: Number(given.get('parent')) } : {}),
    ...(given.has('recover') ? { recoverFrom: incarnation(given.get('recover') ?? '') } : {}),
  };
}

function fields(words: readonly string[]): Map<string, string> {
  return new Map(
    words.map((word) => {
      const equals = word.indexOf('=');
      if (equals < 0) throw new Error(`expected name=value, not "${word}"`);
      return [word.slice(0, equals), word.slice(equals + 1)];
    }),
  );
}

const names = (text = '-'): string[] => (text === '-' ? [] : text.split(','));
const members = (text?: string): Incarnation[] => names(text).map(incarnation);
const list = (values: readonly string[]): string => (values.length === 0 ? '-' : values.join(','));

function effectText(effect: Effect): string {
  switch (effect.kind) {
    case 'write-lease':
      return `write ${effect.request} on ${effect.base.version}: ${editText(effect.edit)}`;
    case 'read-lease':
      return `read ${effect.request}${effect.orAny ? ' or any' : ''}`;
    case 'publish':
      return `publish ${servingText(effect.serving)}`;
    case 'store':
      return `store ${entriesText(effect.entries)} applied ${effect.applied}`;
    case 'create-data':
      return `create-data g${effect.generation}${effect.loads ? ' from volume' : ''}${effect.follows ? ' to follow' : ''}`;
    case 'drop-data':
      return `drop-data g${effect.generation}${effect.keepsStored ? ' except on volume' : ''}`;
    case 'send':
      return `send ${effect.to} ${messageText(effect.message)}`;
    case 'commit':
      return `commit ${effect.sequence}`;
    case 'stop-writes':
    case 'forget-copy':
      return effect.kind;
    case 'roll-back':
      return `roll-back${effect.taken ? ' taken' : ''}`;
    case 'apply':
      return `apply ${entriesText(effect.entries)}`;
    case 'split':
      return `split ${splitText(effect.split)}${effect.isComplete ? '' : ' incomplete'}`;
    case 'begin-snapshot':
      return `begin-snapshot from ${positionText(effect.from)}`;
    case 'install-cut':
      return `install-cut ${cutText(effect.cut)}`;
    case 'end-snapshot':
      return `${effect.kind}${sessionsText(effect.sessions)}`;
    case 'take-cut':
      return `take-cut ${effect.snapshot} ${effect.index} after ${effect.after} for ${effect.to}`;
    case 'accuse':
      return `accuse ${effect.peer}: ${effect.message}`;
    case 'event':
      return `event ${eventText(effect.event)}`;
    default:
      return unreachable(effect);
  }
}

function editText(edit: LeaseEdit): string {
  const { cause, epoch, generation, leader, inSync, parent, splitEpoch } = edit;
  const eligible = edit.eligible === undefined ? '' : ` eligible=${list(edit.eligible)}`;
  const planned = parent === undefined ? '' : ` parent=${parent}`;
  const split = splitEpoch === undefined ? '' : ` split=e${splitEpoch}`;
  return `${cause} e${epoch} g${generation} leader=${leader ?? '-'} set=${list(inSync)}${eligible}${planned}${split}`;
}

function servingText(serving: CoreServing): string {
  if (serving.role !== 'leader') return serving.role;
  const { epoch, generation, readUntilMs, writable, alone } = serving;
  const refuses = serving.isDiskFailing ? ' (disk fails)' : '';
  const few = serving.tooFewReplicas ? ' (too few replicas)' : refuses;
  const reads = readUntilMs === Number.POSITIVE_INFINITY ? 'always' : `until ${readUntilMs}`;
  return `leader e${epoch} g${generation} reads ${reads}${writable ? '' : ' no writes'}${few}${alone ? ' alone' : ''}`;
}

function eventText({ kind, ...rest }: CoreEvent): string {
  return [kind, ...Object.entries(rest).map(([name, value]) => `${name}=${value}`)].join(' ');
}
