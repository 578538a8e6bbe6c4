/** The subcommands of CLIENT for clients that cache values: TRACKING, TRACKINGINFO, CACHING and GETREDIR. */
import { serverLimits } from '../../runtime/limits.ts';
import type { ClientTracking, TrackingMode, TrackingOptions } from '../tracking/client-tracking.ts';
import { type Call, parseInteger, type Subcommand, word } from './command.ts';

const syntaxError = 'ERR syntax error';
const otherMode = (name: string): string =>
  `ERR You can't switch ${name} before disabling tracking for this client, and then re-enabling it with a different mode.`;

/** The options of CLIENT TRACKING as the client has given them. */
interface GivenOptions {
  readonly words: ReadonlySet<string>;
  readonly prefixes: readonly string[];
  readonly redirect: number;
}

const tracking: Subcommand = {
  name: 'TRACKING',
  arity: -3,
  usage: '(ON|OFF) [REDIRECT <id>] [BCAST] [PREFIX <prefix> [...]] [OPTIN] [OPTOUT] [NOLOOP]',
  help: ['Control server assisted client side caching.'],
  run: async (call) => {
    const { arguments: given, connection, reply, services } = call;
    const { subscriber } = connection;
    const options = await parseOptions(call);
    if (typeof options === 'string') return reply.error(options);
    const isOn = word(given[2]) === 'ON';
    if (!isOn && word(given[2]) !== 'OFF') return reply.error(syntaxError);
    if (subscriber === undefined) return reply.error('ERR this connection can get no messages');
    if (!isOn) {
      services.tracking.stop(subscriber);
      return reply.ok();
    }
    const { tracking: current } = connection.client;
    const problem = findProblem(options, current);
    if (problem !== undefined) return reply.error(problem);
    const refusal = await services.tracking.start(subscriber, mergeOptions(options, current));
    return refusal === undefined ? reply.ok() : reply.error(refusal);
  },
};

/** Returns an error if the options are malformed. */
async function parseOptions(call: Call): Promise<GivenOptions | string> {
  const { arguments: given, connection, services } = call;
  const words = new Set<string>();
  const prefixes: string[] = [];
  let redirect = 0;
  for (let index = 3; index < given.length; index++) {
    const option = word(given[index]);
    const value = given[index + 1];
    if (option === 'REDIRECT' && value !== undefined) {
      if (redirect !== 0) return 'ERR A client can only redirect to a single other client';
      const id = parseInteger(value);
      if (id === undefined) return 'ERR value is not an integer or out of range';
      // The sender chooses the names in these messages, so it must not reach other users.
      const filter = { ids: [id], user: connection.client.user.name };
      const found = await services.ask({ kind: 'clients', filter });
      if (found.every(({ ids }) => ids.length === 0)) {
        return 'ERR The client ID you want redirect to does not exist';
      }
      redirect = id;
      index++;
    } else if (option === 'PREFIX' && value !== undefined) {
      prefixes.push(value.toString('latin1'));
      index++;
    } else if (/^(BCAST|OPTIN|OPTOUT|NOLOOP)$/.test(option)) words.add(option);
    else return syntaxError;
  }
  return { words, prefixes, redirect };
}

/** Returns an error if the options don't fit together, or not to those that the client has now. */
function findProblem(
  { words, prefixes }: GivenOptions,
  current: ClientTracking | undefined,
): string | undefined {
  const isBroadcast = words.has('BCAST');
  const [optIn, optOut] = [words.has('OPTIN'), words.has('OPTOUT')];
  const mode = current?.options.mode;
  if (!isBroadcast && prefixes.length > 0) {
    return 'ERR PREFIX option requires BCAST mode to be enabled';
  }
  if (mode !== undefined && (mode === 'broadcast') !== isBroadcast) {
    return otherMode('BCAST mode on/off');
  }
  if (isBroadcast && (optIn || optOut)) return 'ERR OPTIN and OPTOUT are not compatible with BCAST';
  if (optIn && optOut) return "ERR You can't specify both OPTIN mode and OPTOUT mode";
  if ((optIn && mode === 'opt-out') || (optOut && mode === 'opt-in')) {
    return otherMode('OPTIN/OPTOUT mode');
  }
  const known = current?.options.prefixes ?? [];
  if (known.length + prefixes.length > serverLimits.prefixesMax) {
    return `ERR a client may have at most ${serverLimits.prefixesMax} prefixes`;
  }
  if (prefixes.some(({ length }) => length > serverLimits.hashedNameBytesMax)) {
    return `ERR a prefix may have at most ${serverLimits.hashedNameBytesMax} bytes`;
  }
  return findOverlap(prefixes, known);
}

/** As in Redis, the prefixes of a client must not overlap. */
function findOverlap(given: readonly string[], known: readonly string[]): string | undefined {
  const overlap = (a: string, b: string): boolean => a.startsWith(b) || b.startsWith(a);
  for (const [index, prefix] of given.entries()) {
    const old = known.find((one) => overlap(one, prefix));
    const other = given.slice(index + 1).find((one) => overlap(one, prefix));
    const found = old ?? other;
    if (found === undefined) continue;
    const what = old === undefined ? 'another provided' : 'an existing';
    return `ERR Prefix '${prefix}' overlaps with ${what} prefix '${found}'. Prefixes for a single client must not overlap.`;
  }
  return undefined;
}

function mergeOptions(
  { words, prefixes, redirect }: GivenOptions,
  current: ClientTracking | undefined,
): TrackingOptions {
  // As in Redis, BCAST without prefixes has the empty one.
  const given = words.has('BCAST') && prefixes.length === 0 ? [''] : prefixes;
  const modes: readonly [string, TrackingMode][] = [
    ['BCAST', 'broadcast'],
    ['OPTIN', 'opt-in'],
    ['OPTOUT', 'opt-out'],
  ];
  return {
    mode: modes.find(([name]) => words.has(name))?.[1] ?? 'reads',
    prefixes: [...new Set([...(current?.options.prefixes ?? []), ...given])],
    skipsOwnWrites: words.has('NOLOOP'),
    redirect,
  };
}

const caching: Subcommand = {
  name: 'CACHING',
  arity: 3,
  usage: '(YES|NO)',
  help: ['Enable/disable tracking of the keys for next command in OPTIN/OPTOUT modes.'],
  run: ({ arguments: given, connection, reply }) => {
    const { tracking: state } = connection.client;
    const choice = word(given[2]);
    if (state === undefined) {
      reply.error(
        'ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled',
      );
    } else if (choice !== 'YES' && choice !== 'NO') {
      reply.error(syntaxError);
    } else if (state.options.mode !== (choice === 'YES' ? 'opt-in' : 'opt-out')) {
      const mode = choice === 'YES' ? 'OPTIN' : 'OPTOUT';
      reply.error(
        `ERR CLIENT CACHING ${choice} is only valid when tracking is enabled in ${mode} mode.`,
      );
    } else {
      state.isCachingSet = true;
      reply.ok();
    }
  },
};

const redirection = (state: ClientTracking | undefined): number => state?.options.redirect ?? -1;

const getRedirection: Subcommand = {
  name: 'GETREDIR',
  arity: 2,
  usage: '',
  help: ['Return the client ID we are redirecting to when tracking is enabled.'],
  run: ({ connection, reply }) => reply.integer(redirection(connection.client.tracking)),
};

const trackingInfo: Subcommand = {
  name: 'TRACKINGINFO',
  arity: 2,
  usage: '',
  help: ['Report tracking status for the current connection.'],
  run: ({ connection, reply }) => {
    const { tracking: state } = connection.client;
    const flags = flagsOf(state);
    reply.map(3);
    reply.bulk('flags');
    reply.set(flags.length);
    for (const flag of flags) reply.bulk(flag);
    reply.bulk('redirect');
    reply.integer(redirection(state));
    reply.bulk('prefixes');
    reply.bulks((state?.options.prefixes ?? []).map((prefix) => Buffer.from(prefix, 'latin1')));
  },
};

function flagsOf(state: ClientTracking | undefined): readonly string[] {
  if (state === undefined) return ['off'];
  const { mode, skipsOwnWrites } = state.options;
  const flags = ['on'];
  if (mode === 'broadcast') flags.push('bcast');
  if (mode === 'opt-in') flags.push('optin', ...(state.isCachingSet ? ['caching-yes'] : []));
  if (mode === 'opt-out') flags.push('optout', ...(state.isCachingSet ? ['caching-no'] : []));
  if (skipsOwnWrites) flags.push('noloop');
  if (state.isRedirectBroken) flags.push('broken_redirect');
  return flags;
}

export const trackingSubcommands: readonly Subcommand[] = [
  tracking,
  caching,
  getRedirection,
  trackingInfo,
];
