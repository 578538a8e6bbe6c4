/** Tests the rate limit service of Envoy, which counts requests in Redis. */
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { localhost } from '@r-db/node/dev/cluster-ports.ts';
import { freePort } from '@r-db/node/dev/free-ports.ts';
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { waitUntil } from '../../cluster/run-command.ts';
import { type Database, startDatabase } from '../support/database.ts';
import { buildGo } from '../support/go.ts';
import { installMs, programMs } from '../support/limits.ts';
import { Program } from '../support/program.ts';

const allowed = 12;
/** Each request counts for all of them, so it has keys of several slots. */
const users = ['ada', 'ben', 'carla', 'dmitri', 'elif', 'farid'];
/** The counters begin again with each unit of time, so the test uses the longest one. */
const rules = {
  domain: 'shop',
  descriptors: [{ key: 'user', rate_limit: { unit: 'year', requests_per_unit: allowed } }],
};

interface Verdict {
  readonly statuses: readonly { readonly code: string; readonly limitRemaining?: number }[];
}

describe('the rate limit service of Envoy', () => {
  let database: Database;
  /** One service for each way to connect to Redis. The first one is a plain client of node 0. */
  const services: { readonly url: string; readonly process: Program }[] = [];
  before(async function () {
    this.timeout(installMs);
    const program = await buildGo({
      name: 'ratelimit',
      package: 'github.com/envoyproxy/ratelimit/src/service_cmd',
      folder: import.meta.dirname,
    });
    database = await startDatabase();
    const rulesFolder = join(database.folder, 'ratelimit', 'config');
    await mkdir(rulesFolder, { recursive: true });
    await writeFile(join(rulesFolder, 'shop.yaml'), JSON.stringify(rules));
    const { host, password } = new URL(database.url());
    const ways = [
      { REDIS_TYPE: 'SINGLE', REDIS_URL: host },
      { REDIS_TYPE: 'SENTINEL', REDIS_URL: `mymaster,${host}`, REDIS_SENTINEL_AUTH: password },
      { REDIS_TYPE: 'CLUSTER', REDIS_URL: host, REDIS_PIPELINE_LIMIT: '8' },
    ];
    for (const way of ways) {
      const port = await freePort();
      const environment = {
        ...{ HOST: localhost, PORT: `${port}`, USE_STATSD: 'false' },
        ...{ GRPC_HOST: localhost, GRPC_PORT: '0', DEBUG_HOST: localhost, DEBUG_PORT: '0' },
        ...{ RUNTIME_ROOT: database.folder, RUNTIME_SUBDIRECTORY: 'ratelimit' },
        ...{ RUNTIME_WATCH_ROOT: 'false', HEALTHY_WITH_AT_LEAST_ONE_CONFIG_LOADED: 'true' },
        ...{ REDIS_SOCKET_TYPE: 'tcp', REDIS_AUTH: password, ...way },
      } as Record<string, string>;
      const url = `http://${localhost}:${port}`;
      const process = new Program([program], { environment, deadlineMs: installMs });
      services.push({ url, process });
      await waitUntil(`the service at ${url}`, programMs, async () => {
        const answer = await fetch(`${url}/healthcheck`).catch(() => undefined);
        return answer?.status === 200 || process.output;
      });
    }
  });
  after(async () => {
    for (const { process } of services) await process[Symbol.asyncDispose]();
    await database?.[Symbol.asyncDispose]();
  });

  /** Counts one request of each user of a group. Returns how many each one has left, or -1 above the limit. */
  async function countRequest(service: number, group: string): Promise<number[]> {
    const { url, process } = services[service] ?? expect.fail(`there is no service ${service}`);
    const descriptors = users.map((user) => ({ entries: [{ key: 'user', value: group + user }] }));
    const body = JSON.stringify({ domain: rules.domain, descriptors });
    const answer = await fetch(`${url}/json`, { method: 'POST', body });
    const text = await answer.text();
    expect(answer.status, text + process.output).to.be.oneOf([200, 429]);
    const { statuses } = JSON.parse(text) as Verdict;
    return statuses.map(({ code, limitRemaining = 0 }) => (code === 'OK' ? limitRemaining : -1));
  }

  it('shares its counters between a plain client, Sentinel and a cluster client', async () => {
    for (let request = 1; request <= allowed + services.length; request++) {
      const left = Math.max(allowed - request, -1);
      const counted = await countRequest(request % services.length, 'shared-');
      expect(counted, `request ${request}`).to.deep.equal(users.map(() => left));
    }
  });

  it('counts each request of a plain client once while another node is killed', async () => {
    let killed: Promise<void> | undefined;
    for (let request = 1; request <= allowed; request++) {
      if (request === allowed / 2) killed = database.kill(1);
      expect(await countRequest(0, 'failover-')).to.deep.equal(users.map(() => allowed - request));
    }
    await killed;
  });
});
