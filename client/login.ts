/** Names and passwords of users, and addresses that contain them. */
import type { Address } from '@r-db/proto/generated/rdb/v1/common.ts';
import { defaultUser } from '@r-db/proto/users.ts';
import { parseAddress } from './addresses.ts';

export interface Login {
  readonly user: string;
  readonly password: string;
}

/** Certificates in the format PEM. */
export interface TlsOptions {
  /** Issuers of the nodes' certificates. Default: those that Node.js trusts. */
  readonly ca?: string | Uint8Array;
  /** Certificate of this client, if the nodes require one, with its key. */
  readonly certificate?: string | Uint8Array;
  readonly key?: string | Uint8Array;
  /** A certificate with this DNS name, or one of these, is valid for each node, also if it lacks the name of that node. */
  readonly alternativeName?: string | readonly string[];
}

/** How to connect to all nodes of a cluster. */
export interface Access {
  readonly login?: Login | undefined;
  /** Undefined: the connection is not encrypted. */
  readonly tls?: TlsOptions | undefined;
}

export interface Target {
  readonly address: Address;
  /** True for `rdbs://`. */
  readonly usesTls: boolean;
  /** A URL can name a user without a password. */
  readonly login: Partial<Login> | undefined;
}

/** Returns the user and the certificates of `connect`. Those in a URL count if the options lack them. */
export function chooseAccess(
  targets: readonly Target[],
  { user, password, tls }: Partial<Login> & Pick<Access, 'tls'>,
): Access {
  const logins = targets.flatMap(({ login }) => login ?? []);
  const given = logins.find((login) => login.password !== undefined) ?? logins[0];
  const name = user ?? given?.user ?? defaultUser;
  const word = password ?? given?.password;
  return {
    login: word === undefined ? undefined : { user: name, password: word },
    tls: tls ?? (targets.some(({ usesTls }) => usesTls) ? {} : undefined),
  };
}

/** Returns the gRPC metadata `authorization`, in the format of HTTP. */
export function formatAuthorization({ user, password }: Login): string {
  return `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`;
}

/**
 * Parses `host:port` or `rdb://user:password@host:port`; undefined if it is neither. `rdbs://` means TLS.
 * Special characters of a password must be percent-encoded.
 */
export function parseTarget(text: string): Target | undefined {
  const match = /^rdb(s?):\/\/(?:([^@/]*)@)?([^@/]+)\/?$/.exec(text);
  const address = parseAddress(match?.[3] ?? text);
  if (address === undefined) return undefined;
  const usesTls = match?.[1] === 's';
  const [user = '', ...rest] = (match?.[2] ?? '').split(':');
  if (!match?.[2]) return { address, usesTls, login: undefined };
  try {
    const [name, password] = [user, rest.join(':')].map(decodeURIComponent) as [string, string];
    if (rest.length === 0) return { address, usesTls, login: { user: name } };
    return { address, usesTls, login: { user: name === '' ? defaultUser : name, password } };
  } catch {
    // A percent sign without two digits.
    return undefined;
  }
}
