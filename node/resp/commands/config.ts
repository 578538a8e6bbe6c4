import { redisPolicies } from '@r-db/proto/eviction-policies.ts';
import { settings as schema, settingKeys } from '../../config/schema.ts';
import { Glob } from '../../engine/glob.ts';
import { engineLimits } from '../../engine/limits.ts';
import { serverLimits } from '../../runtime/limits.ts';
import { readCounters } from '../info-counters.ts';
import { parseEventTypes } from '../notifications/event-types.ts';
import type { Services } from '../resp-context.ts';
import { container, type Subcommand, shownText } from './command.ts';

const { unreadPushBytesMax, latePushBytesMax, latePushMs } = serverLimits;
const bufferLimits = `normal 0 0 0 slave 0 0 0 pubsub ${unreadPushBytesMax} ${latePushBytesMax} ${latePushMs / 1000}`;

/**
 * Returns the configuration parameters of Redis that clients and tools read, and the settings of
 * this node except secrets.
 */
function parameters(services: Services): ReadonlyMap<string, string> {
  const settings = services.settings();
  const found = new Map<string, string>([
    ['appendfsync', settings.dataSync === 'Always' ? 'always' : 'everysec'],
    ['appendonly', settings.dataDirectory === undefined ? 'no' : 'yes'],
    ['bind', settings.bindAddress],
    ['client-output-buffer-limit', bufferLimits],
    ['cluster-enabled', 'yes'],
    ['databases', String(engineLimits.databases)],
    ['maxclients', String(settings.connectionsMax)],
    ['maxmemory', String(services.engine.memoryStatistics().budget)],
    ['maxmemory-policy', redisPolicies[settings.whenFull]],
    [eventParameter, services.notifications.eventTypes.current],
    ['port', String(settings.respPort)],
    ['proto-max-bulk-len', String(settings.valueBytesMax)],
    ['save', ''],
    ['slowlog-log-slower-than', String(serverLimits.slowCommandMs * 1000)],
    ['slowlog-max-len', String(serverLimits.slowCommandsKept)],
    ['tcp-keepalive', '300'],
    ['timeout', '0'],
  ]);
  for (const key of settingKeys) {
    if (schema[key].secret) continue;
    found.set(schema[key].name.toLowerCase(), String(settings[key] ?? ''));
  }
  return found;
}

const get: Subcommand = {
  name: 'GET',
  arity: -3,
  usage: '<pattern> [<pattern> ...]',
  help: ['Return parameters matching the glob-like <pattern>s and their values.'],
  run: async ({ arguments: given, connection, services, reply }) => {
    const known = parameters(services);
    /** The matching parameters: their names, and how the reply spells them. */
    const found = new Map<string, string>();
    for (const pattern of given.slice(2)) {
      if (pattern.length > serverLimits.patternBytesMax) {
        return reply.error(`ERR a pattern may have at most ${serverLimits.patternBytesMax} bytes`);
      }
      if (!/[*?[]/.test(pattern.toString('latin1'))) {
        const asked = shownText(pattern);
        const name = asked.toLowerCase();
        // As in Redis, a name without wildcards is returned as the client spelled it.
        if (known.has(name) && !found.has(name)) found.set(name, asked);
      } else {
        const glob = new Glob(pattern, { ignoreCase: true });
        for (const name of known.keys()) {
          if (!found.has(name) && glob.matches(Buffer.from(name))) found.set(name, name);
        }
      }
      if (services.time.isOver) {
        await services.time.nextTurn();
        if (connection.isClosed) break;
      }
    }
    reply.map(found.size);
    for (const [name, shown] of found) {
      reply.bulk(shown);
      reply.bulk(known.get(name) ?? '');
    }
  },
};

/** The only parameter that clients can set. Applications do that when they start. */
const eventParameter = 'notify-keyspace-events';
const letters = 'Ag$lshzxeKEtmdn';

const notShared = `TRYAGAIN Some nodes have not confirmed the new ${eventParameter} yet`;

/** Returns whether all threads and all connected nodes have confirmed the change. */
async function setEventTypes(services: Services, types: string): Promise<boolean> {
  const { ask, engine, notifications } = services;
  let change = notifications.eventTypes.next(types);
  let answers = await ask({ kind: 'event-types', change });
  const latest = Math.max(...answers.map(({ eventTypes }) => eventTypes?.number ?? 0));
  if (latest > change.number) {
    // This node has just started, and didn't know the change that counted until now.
    change = notifications.eventTypes.next(types, latest);
    answers = await ask({ kind: 'event-types', change });
  }
  return answers.filter(({ isShared }) => isShared).length === engine.arena.options.threads;
}

const set: Subcommand = {
  name: 'SET',
  arity: -4,
  usage: '<parameter> <value>',
  help: [`Set ${eventParameter}. Other settings come from the RDbCluster.`],
  run: ({ arguments: given, services, reply }) => {
    const names = given
      .filter((_, index) => index >= 2 && index % 2 === 0)
      .map((name) => shownText(name));
    if (names.some((name) => name.toLowerCase() !== eventParameter)) {
      return reply.error(
        'ERR settings of a node come from its RDbCluster: change that. CONFIG SET accepts only notify-keyspace-events',
      );
    }
    if (given.length !== 4) {
      return reply.error(`ERR CONFIG SET accepts one value for ${eventParameter}`);
    }
    const types = parseEventTypes(given[3]?.toString('latin1') ?? '');
    if (types === undefined) {
      return reply.error(
        `ERR CONFIG SET failed (possibly related to argument '${eventParameter}') - Invalid event class character. Use '${letters}'.`,
      );
    }
    return setEventTypes(services, types).then((isShared) =>
      isShared ? reply.ok() : reply.error(notShared),
    );
  },
};

const resetStatistics: Subcommand = {
  name: 'RESETSTAT',
  arity: 2,
  usage: '',
  help: ['Reset statistics reported by the INFO command.'],
  run: async ({ services, reply }) => {
    await services.ask({ kind: 'reset-info', counters: readCounters(services) });
    reply.ok();
  },
};

export const config = container('CONFIG', [get, set, resetStatistics]);
