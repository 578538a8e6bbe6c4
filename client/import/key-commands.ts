/** The commands that write a part of a key. */
import type { Words } from '../redis/command-buffer.ts';
import type { KeyPart } from './rdb-file.ts';
import { streamStateCommands } from './stream-state.ts';

/** Returns the commands in their order. `replaces`: the key can exist, and this is its first part. */
export function commandsOf(part: KeyPart, replaces: boolean): Words[] {
  const { key, expireAtMs, elements, type, piece } = part;
  const [value = ''] = elements;
  if (type === 'string') {
    return [
      expireAtMs === undefined ? ['SET', key, value] : ['SET', key, value, 'PXAT', expireAtMs],
    ];
  }
  const removal = replaces ? [['DEL', key]] : [];
  const expiry = expireAtMs === undefined ? [] : [['PEXPIREAT', key, expireAtMs]];
  if (piece === 'entry') return [...removal, ['XADD', key, ...elements]];
  // These commands fail without their stream, so it must not expire before them.
  if (piece !== undefined) return [...removal, ...streamStateCommands(key, piece), ...expiry];
  if (type === 'stream') {
    return [['RESTORE', key, expireAtMs ?? 0, value, 'REPLACE', 'ABSTTL']];
  }
  // Each part sets the expiry, because the key can expire between two parts.
  return [
    ...removal,
    addElements(part),
    ...[...(part.fieldExpiries ?? [])].map(([index, expiryMs]) => {
      return ['HPEXPIREAT', key, expiryMs, 'FIELDS', 1, elements[index] ?? ''];
    }),
    ...expiry,
  ];
}

function addElements({ type, key, elements }: KeyPart): Words {
  if (type === 'list') return ['RPUSH', key, ...elements];
  if (type === 'set') return ['SADD', key, ...elements];
  if (type === 'hash') return ['HSET', key, ...elements];
  // Members and scores have the opposite order in ZADD.
  const words: (string | Buffer)[] = ['ZADD', key];
  for (let index = 0; index + 1 < elements.length; index += 2) {
    words.push(elements[index + 1] ?? '', elements[index] ?? '');
  }
  return words;
}
