/** Tests oauth2-proxy, which keeps the sessions of users in Redis. */
import { localhost } from '@r-db/node/dev/cluster-ports.ts';
import { freePort } from '@r-db/node/dev/free-ports.ts';
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { waitUntil } from '../../cluster/run-command.ts';
import { type Database, startDatabase } from '../support/database.ts';
import { installProgram } from '../support/install.ts';
import { installMs, programMs } from '../support/limits.ts';
import { Program } from '../support/program.ts';
import { IdentityProvider } from './identity-provider.ts';

const cookieName = '_oauth2_proxy';
/** A proxy that doesn't answer in this time is asked again, until it is ready. */
const answerMs = 10_000;

interface Proxy {
  readonly url: string;
  readonly process: Program;
}

describe('oauth2-proxy', () => {
  let database: Database;
  let provider: IdentityProvider;
  /** The address and the process of a proxy for each way to connect to Redis. */
  const proxies: Proxy[] = [];
  before(async function () {
    this.timeout(installMs);
    const program = await installProgram('oauth2-proxy', '7.15.1');
    database = await startDatabase();
    provider = await IdentityProvider.start();
    const address = database.url();
    const ways = [
      [`--redis-connection-url=${address}`],
      [
        ...['--redis-use-sentinel', '--redis-sentinel-master-name=mymaster'],
        `--redis-sentinel-connection-urls=${address}`,
      ],
      ['--redis-use-cluster', `--redis-cluster-connection-urls=${address}`],
    ];
    for (const way of ways) {
      const url = `http://${localhost}:${await freePort()}`;
      const options = [
        ...[`--http-address=${url}`, `--redirect-url=${url}/oauth2/callback`, '--email-domain=*'],
        ...[
          '--provider=oidc',
          `--oidc-issuer-url=${provider.url}`,
          '--insecure-oidc-skip-nonce=false',
        ],
        '--skip-provider-button',
        ...['--client-id=application', '--client-secret=secret', '--upstream=static://200'],
        ...['--session-store-type=redis', '--cookie-refresh=1s', '--cookie-secure=false'],
        ...[`--cookie-secret=${'x'.repeat(32)}`, `--cookie-name=${cookieName}`],
      ];
      const process = new Program([program, ...options, ...way], { deadlineMs: installMs });
      proxies.push({ url, process });
      await process.printed(/OAuthProxy configured/);
      // It is ready if it reaches Redis.
      await waitUntil(`oauth2-proxy at ${url}`, programMs, async () => {
        const signal = AbortSignal.timeout(answerMs);
        const answer = await fetch(`${url}/ready`, { signal }).catch(() => undefined);
        return answer?.status === 200 || process.output;
      });
    }
  });
  after(async () => {
    for (const { process } of proxies) await process[Symbol.asyncDispose]();
    await provider?.[Symbol.asyncDispose]();
    await database?.[Symbol.asyncDispose]();
  });

  /** Sends a request of a browser, which doesn't follow redirections. */
  const visit = (url: string, cookie: string): Promise<Response> =>
    fetch(url, { redirect: 'manual', headers: { Cookie: cookie } });
  /** Logs in, and returns the cookie of the session. */
  const logIn = async ({ url, process }: Proxy): Promise<string> => {
    const start = await visit(`${url}/private`, '');
    expect(start.status, process.output).to.equal(302);
    const authorized = await visit(start.headers.get('Location') ?? '', '');
    const back = await visit(authorized.headers.get('Location') ?? '', cookiesOf(start));
    expect(back.status, process.output).to.equal(302);
    return cookiesOf(back);
  };

  const ways = ['a plain connection', 'Sentinel', 'a cluster client'];
  for (const [index, way] of ways.entries()) {
    it(`keeps a session with ${way}, which all proxies know until the user logs out`, async () => {
      const proxy = proxies[index];
      if (proxy === undefined) throw new RangeError(`there is no proxy ${index}`);
      const session = await logIn(proxy);
      for (const { url } of proxies) {
        const answer = await visit(`${url}/oauth2/userinfo`, session);
        expect(await answer.text()).to.contain(IdentityProvider.email);
      }
      await visit(`${proxy.url}/oauth2/sign_out`, session);
      for (const { url } of proxies) {
        expect((await visit(`${url}/private`, session)).status).to.equal(302);
      }
    });
  }

  it('renews a session under a lock', async () => {
    const [proxy] = proxies;
    if (proxy === undefined) throw new RangeError('there is no proxy');
    const session = await logIn(proxy);
    const before = provider.renewals;
    await waitUntil('a renewal', programMs, async () => {
      expect((await visit(`${proxy.url}/private`, session)).status).to.equal(200);
      return provider.renewals > before;
    });
  });
});

function cookiesOf(answer: Response): string {
  return answer.headers
    .getSetCookie()
    .map((cookie) => cookie.split(';', 1)[0])
    .join('; ');
}
