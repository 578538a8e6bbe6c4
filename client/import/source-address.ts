/** Addresses of Redis or Valkey servers. */
import { defaultUser } from '@r-db/proto/users.ts';
import type { TlsOptions } from '../login.ts';
import type { RedisAddress } from '../redis/redis-connection.ts';

const portDefault = 6379;

/** Also true without the slashes. As the name of a file, a mistyped URL would show its password in errors. */
export const isSourceAddress = (text: string): boolean => /^(redis|valkey)s?:/i.test(text);

/** True for an address of an application that uses one database. The usual `/0` doesn't count, because it is the default. */
export const namesDatabase = (text: string): boolean =>
  !/^\/?0?$/.test(URL.parse(text)?.pathname ?? '');

/**
 * Parses `redis://user:password@host:port`; undefined if it has another form. `rediss://` means TLS,
 * with the certificates in `tls`.
 */
export function parseSourceAddress(text: string, tls: TlsOptions = {}): RedisAddress | undefined {
  const url = URL.parse(text);
  if (url === null || !isSourceAddress(text) || url.hostname === '') return undefined;
  // A password with a plain `/`, `?` or `#` ends the host early. Errors would then show a part of it.
  if (`${url.pathname}${url.search}${url.hash}`.includes('@')) return undefined;
  try {
    const [user, password] = [url.username, url.password].map(decodeURIComponent);
    return {
      // An IPv6 address has brackets in a URL only.
      host: url.hostname.replace(/^\[|\]$/g, ''),
      port: url.port === '' ? portDefault : Number(url.port),
      login: password ? { user: user || defaultUser, password } : undefined,
      tls: /^(rediss|valkeys):$/.test(url.protocol) ? tls : undefined,
    };
  } catch {
    // A percent sign without two digits.
    return undefined;
  }
}
