/** Reads the certificates of a node, in the layout of cert-manager. */
import { X509Certificate } from 'node:crypto';
import {
  findAuthoritiesProblem,
  findKeyPairProblem,
  findValidityProblem,
  type KeyPair,
} from '@r-db/tls/tls-secret.ts';
import { readDirectory } from '../config/configuration-directory.ts';
import { ConfigurationError } from '../config/errors.ts';
import type { Settings } from '../config/schema.ts';
import type { Certificates } from '../sockets/tls-acceptor.ts';

type TlsSettings = Pick<Settings, 'tlsDirectory' | 'tlsClientCertificates' | 'tlsPlainConnections'>;

/** Returns undefined if TLS is off. Throws ConfigurationError if a file is missing or invalid. */
export function readCertificates(settings: TlsSettings): Certificates | undefined {
  if (settings.tlsDirectory === undefined) return undefined;
  const directory = new TlsDirectory(settings.tlsDirectory);
  const rules = rulesOf(settings);
  return { ...directory.readKeyPair(), authorities: directory.readAuthorities(rules), ...rules };
}

/**
 * Returns the certificates for a running node, and a message for each invalid part, which keeps its last content.
 * Settings always apply. So an invalid file can't admit clients that the settings exclude.
 */
export function reloadCertificates(
  current: Certificates,
  settings: TlsSettings,
  nowMs: number,
): { readonly certificates: Certificates; readonly problems: readonly string[] } {
  const directory = new TlsDirectory(settings.tlsDirectory ?? '');
  const problems = new Set<string>();
  let certificates = { ...current, ...rulesOf(settings) };
  const readers = [
    () => directory.readKeyPair(nowMs),
    () => ({ authorities: directory.readAuthorities(certificates) }),
  ];
  for (const readPart of readers) {
    try {
      certificates = { ...certificates, ...readPart() };
    } catch (error) {
      problems.add((error as Error).message);
    }
  }
  return { certificates, problems: [...problems] };
}

/** Milliseconds since 1970. */
export function expiryOf({ certificate }: Certificates): number {
  return Date.parse(new X509Certificate(certificate).validTo);
}

function rulesOf({ tlsClientCertificates, tlsPlainConnections }: TlsSettings) {
  return { clients: tlsClientCertificates, acceptsPlain: tlsPlainConnections === 'Accepted' };
}

/** Its methods throw ConfigurationError. */
class TlsDirectory {
  readonly #path: string;
  #files: ReadonlyMap<string, string> | undefined;

  constructor(path: string) {
    this.#path = path;
  }

  /** With `nowMs`, the certificate must be valid at that time. */
  readKeyPair(nowMs?: number): KeyPair {
    const pair = { certificate: this.#requireFile('tls.crt'), key: this.#requireFile('tls.key') };
    this.#throwProblem(findKeyPairProblem(pair));
    if (nowMs !== undefined) this.#throwProblem(findValidityProblem(pair, nowMs));
    return pair;
  }

  readAuthorities({ clients }: Pick<Certificates, 'clients'>): string | undefined {
    if (clients === 'None') return this.#findFile('ca.crt');
    const authorities = this.#requireFile('ca.crt');
    this.#throwProblem(findAuthoritiesProblem(authorities));
    return authorities;
  }

  #findFile(name: string): string | undefined {
    this.#files ??= readDirectory(this.#path);
    return this.#files.get(name) || undefined;
  }

  #requireFile(name: string): string {
    const text = this.#findFile(name);
    if (text !== undefined) return text;
    throw new ConfigurationError(`${this.#path} has no file ${name}, which TLS needs`);
  }

  #throwProblem(problem: string | undefined): void {
    if (problem !== undefined) throw new ConfigurationError(`${this.#path} ${problem}`);
  }
}
