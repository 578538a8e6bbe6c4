/** Commands about keys: get, set, del, incr, scan. */
import { addAbortSignal } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { type Bytes, op, RdbError, type SetOptions } from '../mod.ts';
import { UsageError } from './arguments.ts';
import type { ClusterCommand } from './cli-command.ts';
import { exitCodeOf, exitCodes } from './exit-codes.ts';
import { jsonBytes, printable } from './output.ts';

export const get: ClusterCommand = {
  usage: 'KEY',
  summary: 'print the value of a key',
  options: {},
  takes: { min: 1, max: 1 },
  run: async (client, { args, output, timeoutMs, signal }) => {
    const [key = ''] = args.positionals;
    const value = await client.get(key, { timeoutMs, signal });
    if (output.json) {
      const {
        bytes,
        version,
        expireAtMs = null,
      } = value ?? { bytes: undefined, version: undefined };
      output.value(
        bytes === undefined
          ? { key, found: false }
          : { key, found: true, ...jsonBytes('value', bytes), version, expireAtMs },
      );
    } else if (value !== undefined) {
      if (output.terminal) output.line(printable(value.bytes));
      else output.bytes(value.bytes);
    } else output.error(`there is no key "${key}"`);
    return value === undefined ? exitCodes.notFound : exitCodes.ok;
  },
};

export const set: ClusterCommand = {
  usage: 'KEY VALUE|-',
  summary: 'store a value (-: read it from standard input)',
  options: {
    'expire-after-ms': { value: 'MS', help: 'the key expires after this time, in milliseconds' },
    'keep-expiry': { help: 'keep the expiry that the key has' },
    'if-absent': { help: 'only if there is no such key' },
    'if-present': { help: 'only if there is such a key' },
    'if-version': {
      value: 'VERSION',
      help: 'only if the key has this version (get --output json shows it)',
    },
  },
  takes: { min: 2, max: 2 },
  run: async (client, { args, output, timeoutMs, signal, openInput }) => {
    const [key = '', text = ''] = args.positionals;
    const value: Bytes = text === '-' ? await buffer(addAbortSignal(signal, openInput())) : text;
    const { applied, version } = await client.set(key, value, {
      ...setOptions(args),
      timeoutMs,
      signal,
    });
    if (output.json) output.value({ key, applied, version: version ?? null });
    else if (applied) output.line('OK');
    else output.error(`"${key}" was not set: the condition does not hold`);
    return applied ? exitCodes.ok : exitCodes.notFound;
  },
};

export const del: ClusterCommand = {
  usage: 'KEY...',
  summary: 'remove keys and print how many existed',
  options: {},
  takes: { min: 1, max: Number.POSITIVE_INFINITY },
  run: async (client, { args, output, timeoutMs, signal }) => {
    const keys = args.positionals;
    const outcomes = await client.batch(
      keys.map((key) => op.delete(key)),
      { timeoutMs, signal },
    );
    const deleted = keys.filter((_, i) => outcomes[i]?.ok && outcomes[i].value);
    if (output.json) output.value({ deleted, count: deleted.length });
    else output.line(String(deleted.length));
    const errors = outcomes.flatMap((outcome) => (outcome.ok ? [] : [outcome.error]));
    // A refusal promises that nothing was written.
    const cause = errors.find((error) => exitCodeOf(error) === exitCodes.unknown) ?? errors[0];
    if (cause !== undefined) {
      if (deleted.length === 0) throw cause;
      throw new RdbError('OUTCOME_UNKNOWN', `some keys are deleted: ${cause.message}`, { cause });
    }
    return deleted.length > 0 ? exitCodes.ok : exitCodes.notFound;
  },
};

export const incr: ClusterCommand = {
  usage: 'KEY [BY]',
  summary: 'add BY (default 1) to the integer of a key and print the sum',
  options: {},
  takes: { min: 1, max: 2 },
  run: async (client, { args, output, timeoutMs, signal }) => {
    const [key = '', by = '1'] = args.positionals;
    if (!/^-?\d{1,19}$/.test(by)) throw new UsageError(`BY must be a whole number, and is "${by}"`);
    const value = await client.increment(key, BigInt(by), { timeoutMs, signal });
    // A string, because numbers in JSON are not exact above 2^53.
    if (output.json) output.value({ key, value: String(value) });
    else output.line(String(value));
    return exitCodes.ok;
  },
};

export const scan: ClusterCommand = {
  usage: '[PATTERN]',
  summary: 'print the keys, or those that match PATTERN, such as user:*, one on each line',
  options: {
    values: { help: 'print values too, after a tab' },
    limit: { value: 'N', help: 'print at most N keys' },
    after: {
      value: 'TOKEN',
      help: 'continue after the page with this token (--output json shows it)',
    },
  },
  takes: { min: 0, max: 1 },
  run: async (client, { args, output, timeoutMs, signal }) => {
    const [match] = args.positionals;
    const limit = args.integer('limit', { min: 1, max: Number.MAX_SAFE_INTEGER });
    const after = args.text('after');
    const entries = client.scan({
      ...(match === undefined ? {} : { match }),
      ...(after === undefined ? {} : { after }),
      withValues: args.flag('values'),
      timeoutMs,
      signal,
    });
    let count = 0;
    for await (const { keyBytes, value, version, expireAtMs = null, token = null } of entries) {
      if (output.json) {
        const more = value === undefined ? {} : jsonBytes('value', value);
        output.value({ ...jsonBytes('key', keyBytes), ...more, version, expireAtMs, token });
      } else {
        output.line(printable(keyBytes) + (value === undefined ? '' : `\t${printable(value)}`));
      }
      if (++count === limit || !output.hasReader) break;
      await output.waitForReader(signal);
    }
    return exitCodes.ok;
  },
};

function setOptions(args: Parameters<ClusterCommand['run']>[1]['args']): SetOptions {
  const expireAfterMs = args.integer('expire-after-ms', { min: 1, max: Number.MAX_SAFE_INTEGER });
  const ifVersion = args.text('if-version');
  const conditions = [args.flag('if-absent'), args.flag('if-present'), ifVersion !== undefined];
  if (conditions.filter(Boolean).length > 1) {
    throw new UsageError('at most one of --if-absent, --if-present, --if-version may be given');
  }
  if (expireAfterMs !== undefined && args.flag('keep-expiry')) {
    throw new UsageError('at most one of --expire-after-ms, --keep-expiry may be given');
  }
  return {
    ...(expireAfterMs === undefined ? {} : { expireAfterMs }),
    ...(args.flag('keep-expiry') ? { keepExpiry: true } : {}),
    ...(args.flag('if-absent') ? { condition: 'if-absent' as const } : {}),
    ...(args.flag('if-present') ? { condition: 'if-present' as const } : {}),
    ...(ifVersion === undefined ? {} : { ifVersion }),
  };
}
