/** Measures frequent commands for strings other than GET and SET, and the script that releases a lock. */
import { hash } from 'node:crypto';
import { textOf } from '../collections/collection-types.ts';
import { compareSpeed, type SpeedRow, speedTable } from '../exchange-rounds.ts';
import { bulk, type Call, type Exchange, exchangeOf, runExchanges } from '../exchanges.ts';
import { limits } from '../limits.ts';
import { number, several } from '../options.ts';
import { startServers } from '../servers/start-server.ts';
import { command, outputOption, type Report } from './command.ts';

const unlock =
  "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) else return 0 end";
const unlockDigest = hash('sha1', unlock);

/** Keys of one MGET. They have a common tag, so that they are in one slot. */
const groupKeys = 10;

const keyOf = (index: number): string => `{${Math.floor(index / groupKeys)}}:${index}`;
const setCall = (key: string, value: string): Call => ({
  words: ['SET', key, value],
  reply: '+OK\r\n',
});

/** Each function returns the call for a key. `uses`: how often the operation has used that key before. */
const operations = {
  MGET: (index) => {
    const first = index - (index % groupKeys);
    const group = Array.from({ length: groupKeys }, (_, offset) => first + offset);
    const values = group.map((one) => bulk(textOf(one)));
    return { words: ['MGET', ...group.map(keyOf)], reply: `*${groupKeys}\r\n${values.join('')}` };
  },
  INCR: (index, uses) => ({ words: ['INCR', `count:${index}`], reply: `:${uses + 1}\r\n` }),
  SETEX: (index) => ({
    words: ['SETEX', `cache:${index}`, '3600', textOf(index)],
    reply: '+OK\r\n',
  }),
  GETRANGE: (index) => ({
    words: ['GETRANGE', keyOf(index), '4', '11'],
    reply: bulk(textOf(index).slice(4, 12)),
  }),
  unlock: (index) => ({
    words: ['EVALSHA', unlockDigest, '1', `lock:${index}`, textOf(index)],
    reply: ':1\r\n',
  }),
} satisfies Record<string, (index: number, uses: number) => Call>;
const names = Object.keys(operations) as (keyof typeof operations)[];

const options = {
  against: several('other stores to compare with', ['redis', 'valkey'], 'redis'),
  operations: several('what to measure', names, names.join(',')),
  keys: number('keys; a round uses each once', { min: 100, max: 2_000_000, preset: 400_000 }),
  pipeline: number('requests that are sent together', {
    min: 1,
    max: limits.pipelineMax,
    preset: 16,
  }),
  connections: number('connections', { min: 1, max: 1000, preset: 50 }),
  rounds: number('rounds of each store', { min: 1, max: limits.roundsMax, preset: 5 }),
  output: outputOption,
};

export const stringCommands = command({
  summary: 'MGET, INCR, SETEX, GETRANGE and a script, against Redis or Valkey',
  brief: '--keys 1000 --rounds 1',
  options,
  async run(settings, { progress }): Promise<Report> {
    const { pipeline, connections } = settings;
    const keys = Math.ceil(settings.keys / (groupKeys * pipeline)) * groupKeys * pipeline;
    const exchangesFor = (callOf: (index: number) => Call): Exchange[] =>
      Array.from({ length: keys / pipeline }, (_, exchange) =>
        // The factor is a prime above the number of keys. So each key is used once, far from its neighbours.
        exchangeOf(
          Array.from({ length: pipeline }, (_, offset) =>
            callOf(((exchange * pipeline + offset) * 7_368_787) % keys),
          ),
        ),
      );
    await using running = await startServers([...settings.against, 'r_db']);
    const sendToAll = async (exchanges: readonly Exchange[]): Promise<void> => {
      for (const { port } of running.servers) await runExchanges({ port, connections, exchanges });
    };
    await sendToAll([
      exchangeOf([{ words: ['SCRIPT', 'LOAD', unlock], reply: bulk(unlockDigest) }]),
    ]);
    await sendToAll(exchangesFor((index) => setCall(keyOf(index), textOf(index))));
    const rows: SpeedRow[] = [];
    for (const operation of settings.operations) {
      const exchangesOf = async (round: number): Promise<Exchange[]> => {
        if (operation === 'unlock') {
          await sendToAll(exchangesFor((index) => setCall(`lock:${index}`, textOf(index))));
        }
        return exchangesFor((index) => operations[operation](index, round));
      };
      const comparison = { ...settings, operation, exchangesOf, progress, secondsMax: undefined };
      rows.push(await compareSpeed(running.servers, comparison));
    }
    const text = `${speedTable(rows)}

MGET reads ${groupKeys} keys. "unlock" is the script that deletes a key if it has a certain value. Values have 16 bytes.
Every reply is compared. Ratios are medians over pairs of neighbouring rounds.`;
    return { text, data: { settings, rows } };
  },
});
