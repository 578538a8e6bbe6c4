/** The events of Redis for a change of a key. */
import {
  type ChangeKind,
  changeKinds,
  eventBits,
  firstChangeKind,
} from '../../engine/event-codes.ts';
import { type CommandRow, commands } from '../../engine/redis-commands.ts';

export interface KeyEvent {
  /** A letter of `notify-keyspace-events`. */
  readonly type: string;
  readonly name: string;
}

export interface ChangeEvents {
  readonly events: readonly KeyEvent[];
  /** These follow the events of the next change, because the engine makes both changes in the other order than Redis. */
  readonly late: readonly KeyEvent[];
}

const nothing: readonly KeyEvent[] = [];

/** Letters of the groups of commands. */
const typeOfGroup: Readonly<Record<string, string>> = {
  string: '$',
  bitmap: '$',
  hyperloglog: '$',
  hash: 'h',
  set: 's',
  list: 'l',
  'sorted-set': 'z',
  stream: 't',
};

/** Events that don't have the name of their command in lower case. The type is only given if the group has another one. */
const names: Readonly<Record<string, string>> = {
  ...{ SETNX: 'set', SETEX: 'set', PSETEX: 'set', GETSET: 'set', MSET: 'set', MSETNX: 'set' },
  ...{ MSETEX: 'set', BITOP: 'set', BITFIELD: 'setbit', PFMERGE: 'pfadd' },
  ...{ INCR: 'incrby', DECR: 'incrby', DECRBY: 'incrby' },
  ...{ PEXPIRE: 'expire', EXPIREAT: 'expire', PEXPIREAT: 'expire', GETEX: 'g:expire' },
  ...{ COPY: 'copy_to', RENAME: 'rename_to', RENAMENX: 'rename_to', SORT: 'l:sortstore' },
  ...{ HMSET: 'hset', HSETNX: 'hset', HSETEX: 'hset', HGETDEL: 'hdel', HGETEX: 'hexpire' },
  ...{ HPEXPIRE: 'hexpire', HEXPIREAT: 'hexpire', HPEXPIREAT: 'hexpire' },
  ...{ LPUSHX: 'lpush', RPUSHX: 'rpush', BLPOP: 'lpop', BRPOP: 'rpop' },
  ...{ SMOVE: 'srem', ZINCRBY: 'zincr', BZPOPMIN: 'zpopmin', BZPOPMAX: 'zpopmax' },
  ...{ GEOADD: 'z:zadd', GEOSEARCHSTORE: 'z:geosearchstore', GEORADIUS: 'z:georadiusstore' },
  GEORADIUSBYMEMBER: 'z:georadiusstore',
};

/** These only change who reads a stream. */
const silent = new Set(['XACK', 'XREADGROUP', 'XCLAIM', 'XAUTOCLAIM']);

const generic = (name: string): KeyEvent => ({ type: 'g', name });

const eventsOfKind: Readonly<Record<ChangeKind, readonly KeyEvent[]>> = {
  SWEEP: nothing,
  EXPIRED_FIELDS: [{ type: 'h', name: 'hexpired' }],
  EVICTION: [{ type: 'e', name: 'evicted' }],
  MOVED_MEMBER: [{ type: 's', name: 'sadd' }],
  ROTATION_LEFT: [
    { type: 'l', name: 'lpush' },
    { type: 'l', name: 'rpop' },
  ],
  ROTATION_RIGHT: [
    { type: 'l', name: 'rpush' },
    { type: 'l', name: 'lpop' },
  ],
  TRIMMED_ADDITION: [
    { type: 't', name: 'xadd' },
    { type: 't', name: 'xtrim' },
  ],
  GROUP_CREATE: [{ type: 't', name: 'xgroup-create' }],
  GROUP_SETID: [{ type: 't', name: 'xgroup-setid' }],
  GROUP_DESTROY: [{ type: 't', name: 'xgroup-destroy' }],
  GROUP_CREATECONSUMER: [{ type: 't', name: 'xgroup-createconsumer' }],
  GROUP_DELCONSUMER: [{ type: 't', name: 'xgroup-delconsumer' }],
  EXPIRING_INTEGER: [{ type: '$', name: 'incrby' }, generic('expire')],
  EXPIRING_DECIMAL: [{ type: '$', name: 'incrbyfloat' }, generic('expire')],
  PERSISTED_INTEGER: [{ type: '$', name: 'incrby' }, generic('persist')],
  PERSISTED_DECIMAL: [{ type: '$', name: 'incrbyfloat' }, generic('persist')],
  EXPIRING_FIELDS: [
    { type: 'h', name: 'hset' },
    { type: 'h', name: 'hexpire' },
  ],
};

const expired: KeyEvent = { type: 'x', name: 'expired' };
const created: KeyEvent = { type: 'n', name: 'new' };
const deleted = generic('del');

/** Commands that set an expiry together with a value. */
const setsExpiry = new Set(['SET', 'SETEX', 'PSETEX', 'MSETEX']);
const renames = new Set(['RENAME', 'RENAMENX']);
/** These remove a key before they make it again. */
const replacesKey = new Set([...renames, 'COPY', 'RESTORE']);

function eventOf({ name, group }: CommandRow): KeyEvent {
  const [first = '', second] = (names[name] ?? name.toLowerCase()).split(':');
  const type = second === undefined ? (typeOfGroup[group] ?? 'g') : first;
  return { type, name: second ?? first };
}

/** Whether a command removes elements, so that the key can disappear with the last one. */
function removesElements({ name, group }: CommandRow): boolean {
  return ['list', 'set', 'hash', 'sorted-set'].includes(group) && !name.endsWith('STORE');
}

/** What happens to a key whose value a command has changed or removed. */
function eventsOfCommand(row: CommandRow, event: number): readonly KeyEvent[] {
  const { name } = row;
  if (silent.has(name)) return [];
  const main = eventOf(row);
  if ((event & eventBits.isRemoval) !== 0) {
    if (renames.has(name)) return [generic('rename_from')];
    return removesElements(row) ? [main, deleted] : [deleted];
  }
  const hasExpiry = (event & eventBits.hasExpiry) !== 0;
  if (name === 'GETEX' && !hasExpiry) return [generic('persist')];
  return setsExpiry.has(name) && hasExpiry ? [main, generic('expire')] : [main];
}

/** Returns the events of a change that the engine has described by a number (event-codes.ts). */
export function eventsOfChange(event: number): ChangeEvents {
  const number = (event & eventBits.commandMask) - 1;
  const isRemoval = (event & eventBits.isRemoval) !== 0;
  const wasExpired = (event & eventBits.replacesExpired) !== 0;
  if (wasExpired && isRemoval) return { events: [expired], late: nothing };
  const kind = changeKinds[number - firstChangeKind];
  const row = commands[number];
  const replaces = wasExpired || replacesKey.has(row?.name ?? '');
  const isNew = !isRemoval && (replaces || (event & eventBits.isNew) !== 0);
  const before = [...(wasExpired ? [expired] : nothing), ...(isNew ? [created] : nothing)];
  if (kind === 'MOVED_MEMBER') return { events: nothing, late: [...before, ...eventsOfKind[kind]] };
  if (kind !== undefined) {
    const after = isRemoval && kind !== 'EVICTION' ? [deleted] : nothing;
    return { events: [...before, ...eventsOfKind[kind], ...after], late: nothing };
  }
  if (row === undefined) return { events: before, late: nothing };
  const main = eventsOfCommand(row, event);
  return renames.has(row.name) && !isRemoval
    ? { events: before, late: main }
    : { events: [...before, ...main], late: nothing };
}
