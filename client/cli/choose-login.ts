/** Finds the user, the password and the certificates for `rdb`. */
import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { defaultUser, parseUsers, userNamePattern } from '@r-db/proto/users.ts';
import type { TlsOptions } from '../login.ts';
import type { ConnectOptions } from '../rdb-client.ts';
import { RdbError } from '../rdb-error.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/** The extended key usage that a certificate of a client needs, if it lists any. */
const clientAuthUsage = '1.3.6.1.5.5.7.3.2';

/**
 * Returns the user of RDB_USER and RDB_PASSWORD. In a pod of a cluster, the passwords are also in
 * files. There the default is the first user who can do everything.
 */
export async function chooseLogin(
  environment: Environment,
): Promise<Pick<ConnectOptions, 'user' | 'password'>> {
  const {
    RDB_USER: given,
    RDB_PASSWORD: password,
    RDB_PASSWORDS_DIRECTORY: directory,
  } = environment;
  if (password || !directory) {
    return { ...(given ? { user: given } : {}), ...(password ? { password } : {}) };
  }
  const user = given || (await findAdmin(environment, directory));
  if (!userNamePattern.test(user)) return {};
  const found = await readPassword(directory, user);
  return found === '' ? { user } : { user, password: found };
}

/**
 * Returns the certificates for TLS: the files in RDB_CA, RDB_CERTIFICATE and RDB_KEY, or those of the pod.
 * Undefined: the addresses decide whether to use TLS. Throws an RdbError if a file is missing.
 */
export async function chooseCertificates(
  environment: Environment,
): Promise<Pick<ConnectOptions, 'tls'>> {
  const ca = await readNamedFile(environment, 'RDB_CA');
  const certificate = await readNamedFile(environment, 'RDB_CERTIFICATE');
  const key = await readNamedFile(environment, 'RDB_KEY');
  const found = ca === undefined ? await readPodCertificates(environment) : { tls: { ca } };
  if (certificate === undefined && key === undefined) return found;
  if (certificate === undefined || key === undefined) {
    throw new RdbError('INVALID', 'a client certificate needs both RDB_CERTIFICATE and RDB_KEY');
  }
  return { tls: { ...found.tls, certificate, key } };
}

async function readNamedFile(
  environment: Environment,
  variable: string,
): Promise<string | undefined> {
  const path = environment[variable];
  if (!path) return undefined;
  return await readFile(path, 'utf8').catch(({ message }: Error) => {
    throw new RdbError('INVALID', `can't read the file in ${variable}: ${message}`);
  });
}

async function readPodCertificates(environment: Environment): Promise<{ tls?: TlsOptions }> {
  const { RDB_TLS_DIRECTORY: directory } = environment;
  if (!directory) return {};
  const [authorities = '', certificate = '', key = ''] = await Promise.all(
    ['ca.crt', 'tls.crt', 'tls.key'].map((name) => readText(join(directory, name))),
  );
  const own = parseCertificate(certificate);
  // The nodes have this certificate, which can lack their names in Kubernetes. Any label matches a wildcard.
  const name = /(?:^|, )DNS:([^,]+)/.exec(own?.subjectAltName ?? '')?.[1]?.replace('*', 'node');
  // ca.crt can be missing, or have only the issuers of clients.
  const trust = {
    ca: `${authorities}\n${certificate}`,
    ...(name ? { alternativeName: name } : {}),
  };
  const demand = await readSetting(environment, 'RDB_TLS_CLIENT_CERTIFICATES');
  // Nodes accept a client without a certificate then, but not one with an unsuitable certificate.
  if (demand === 'Optional') return { tls: trust };
  if (demand === 'Required' && own?.keyUsage?.includes(clientAuthUsage) === false) {
    throw new RdbError(
      'INVALID',
      'the nodes require a certificate of each client, and their own tls.crt is only for servers: issue it with the usage "client auth", too',
    );
  }
  return { tls: { ...trust, certificate, key } };
}

function parseCertificate(text: string): X509Certificate | undefined {
  try {
    return new X509Certificate(text);
  } catch {
    return undefined;
  }
}

async function readSetting(environment: Environment, name: string): Promise<string> {
  const { [name]: given, RDB_CONFIG_DIRECTORY: directory = '' } = environment;
  return given ?? (await readText(join(directory, name))).trim();
}

/** Prefers a user who can do everything, then any other one. Only users with a password count. */
async function findAdmin(
  { RDB_CONFIG_DIRECTORY: settings = '' }: Environment,
  passwords: string,
): Promise<string> {
  const users = parseUsers((await readText(join(settings, 'RDB_USERS'))).trim());
  if (typeof users === 'string') return defaultUser;
  const admins = users.filter(
    ({ access, keys, database }) =>
      access === 'Admin' && keys.includes('*') && database === undefined,
  );
  for (const { name } of [...admins, ...users]) {
    if ((await readPassword(passwords, name)) !== '') return name;
  }
  return users[0]?.name ?? defaultUser;
}

/** Returns the first line, because nodes might not yet know a password that was added below it. */
async function readPassword(directory: string, user: string): Promise<string> {
  return (await readText(join(directory, user))).trim().split(/\r?\n/)[0] ?? '';
}

async function readText(path: string): Promise<string> {
  return await readFile(path, 'utf8').catch(() => '');
}
