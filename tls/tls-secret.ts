/**
 * Checks the entries of a TLS Secret. The operator and the nodes share these rules, so they accept the same Secrets.
 * OpenSSL alone ignores several faults with which no client can connect.
 *
 * Each function returns the end of a sentence about the Secret, or undefined if it finds no problem.
 */
import { createPrivateKey, type KeyObject, sign, verify, X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { checkCertificateBlock, RefusedKeyError } from './certificate-cost.ts';
import { checkChain } from './check-chain.ts';
import {
  certificateEarlyMsMax,
  certificateFileBytesMax,
  chainBytesMax,
  chainCertificatesMax,
  commentedBeginBytesMax,
  keyBlocksMax,
  rsaKeyBytesMax,
  shortKeyBytesMax,
} from './limits.ts';
import { hasConsistentFactors } from './rsa-factors.ts';

/** The entries `tls.crt` and `tls.key`, in the format PEM. */
export interface KeyPair {
  readonly certificate: string;
  readonly key: string;
}

/** A block in the format PEM after its `BEGIN`. It has no header, and no empty line that would end one. */
const pemContent = /^[A-Z0-9 ]+-----[ \t\r]*\n((?:[A-Za-z0-9+/=]+[ \t\r]*\n)+)-----END /;
/** The start of an RSA key in hex: a version, and then the modulus (PKCS #1) or the algorithm (PKCS #8). */
const rsaStart = /^3082.{4}02010[01](?:0282|30[0-7].06092a864886f70d0101(?:01|0a))/;

export function findKeyPairProblem({ certificate, key }: KeyPair): string | undefined {
  try {
    const chain = parseCertificates(certificate);
    const [own] = chain;
    const problem = findKeyKindProblem(key) ?? findChainProblem(chain);
    if (problem !== undefined) return problem;
    if (!isKeyOf(own, createPrivateKey(key))) {
      return 'has a tls.key that does not belong to tls.crt';
    }
    createSecureContext({ cert: certificate, key });
    return undefined;
  } catch (error) {
    return `has no valid certificate: ${(error as Error).message}`;
  }
}

/** OpenSSL only compares the public part of a key. It never checks the private part against that. */
function isKeyOf(certificate: X509Certificate, key: KeyObject): boolean {
  if (!certificate.checkPrivateKey(key)) return false;
  const kind = key.asymmetricKeyType;
  if (kind === 'rsa' || kind === 'rsa-pss') return hasConsistentFactors(key);
  if (kind !== 'ec') return true;
  const data = Buffer.alloc(0);
  return verify('sha256', data, certificate.publicKey, sign('sha256', data, key));
}

/** The operator would not talk to a node that presents such a chain. */
function findChainProblem(chain: readonly X509Certificate[]): string | undefined {
  try {
    checkChain(chain.map(({ raw }) => raw));
    return undefined;
  } catch {
    return `has an unusual chain in tls.crt: expected at most ${chainCertificatesMax} certificates with ${chainBytesMax / 1024} KiB in total, RSA keys of at most 8,192 bits, and few name constraints (docs/security.md#tls)`;
  }
}

/**
 * Call it before OpenSSL reads a key. For all kinds but RSA, OpenSSL then computes the public key.
 * With a long key that takes minutes, during which the operator serves no tenant.
 */
export function findKeyKindProblem(key: string): string | undefined {
  if (Buffer.byteLength(key) > certificateFileBytesMax) {
    return `has no valid tls.key: expected at most ${certificateFileBytesMax} bytes`;
  }
  // OpenSSL also finds keys under other labels, such as `DSA PARAMETERS`.
  const [, ...blocks] = key.split('-----BEGIN ');
  const others = blocks.filter((block) => !block.startsWith('CERTIFICATE-----'));
  const isValid = others.length > 0 && others.length <= keyBlocksMax && others.every(isCheapBlock);
  return isValid
    ? undefined
    : 'has no valid tls.key: expected one RSA, ECDSA or EdDSA key in the format PEM, without a password';
}

function isCheapBlock(block: string): boolean {
  const content = pemContent.exec(block)?.[1];
  if (content === undefined) return false;
  const der = Buffer.from(content, 'base64');
  const isRsa = rsaStart.test(der.toString('hex', 0, 32));
  return der.length <= (isRsa ? rsaKeyBytesMax : shortKeyBytesMax);
}

/**
 * Checks the times of a pair that `findKeyPairProblem` has accepted. `nowMs`: milliseconds since 1970.
 * Only the direct issuer counts, because clients can replace an expired one above it by a root of their own.
 */
export function findValidityProblem({ certificate }: KeyPair, nowMs: number): string | undefined {
  const [own, ...chain] = parseCertificates(certificate);
  const fault = describeInvalidTime(own, nowMs);
  if (fault !== undefined) return `has a certificate that ${fault}`;
  const faults = chain
    .filter((issuer) => own.checkIssued(issuer))
    .map((issuer) => describeInvalidTime(issuer, nowMs));
  if (faults.length === 0 || faults.includes(undefined)) return undefined;
  return `has an issuer in tls.crt that ${faults[0]}`;
}

/** Checks the entry `ca.crt`. */
export function findAuthoritiesProblem(authorities: string): string | undefined {
  try {
    parseCertificates(authorities);
    return undefined;
  } catch (error) {
    return `has no valid ca.crt: ${(error as Error).message}`;
  }
}

function describeInvalidTime(certificate: X509Certificate, nowMs: number): string | undefined {
  const { validFromDate: from, validToDate: to } = certificate;
  if (to.getTime() <= nowMs) return `has expired at ${to.toISOString()}: renew it`;
  if (from.getTime() <= nowMs + certificateEarlyMsMax) return undefined;
  return `is not valid before ${from.toISOString()}`;
}

/** Throws if there is no certificate, or a damaged one. OpenSSL must get no certificate of a Secret before this check. */
export function parseCertificates(text: string): [X509Certificate, ...X509Certificate[]] {
  if (Buffer.byteLength(text) > certificateFileBytesMax) {
    throw new Error(`expected at most ${certificateFileBytesMax} bytes`);
  }
  // For OpenSSL, a zero byte ends a label.
  if (text.includes('\0')) throw new Error('expected text without zero bytes');
  // OpenSSL reads up to the end of a certificate at a time. So it fails here where it would stop in the whole file.
  const parts = text.trim().split(/(?<=^-----END (?:\w+ )?CERTIFICATE-----[ \t\r]*\n)/m);
  const [first, ...others] = parts.flatMap(parsePart);
  if (first === undefined) throw new Error('expected certificates in the format PEM');
  return [first, ...others];
}

/** Returns no certificate if the part has only comments or other blocks. */
function parsePart(part: string, index: number): X509Certificate[] {
  const [begin, second] = part.split('\n').filter(beginsCertificate);
  if (begin === undefined && !/^-----END (?:\w+ )?CERTIFICATE-/m.test(part)) return [];
  if (second !== undefined || !begin?.startsWith('-----BEGIN')) {
    throw new Error('expected the BEGIN and the END of each certificate at the start of a line');
  }
  checkBlock(part.slice(`\n${part}`.indexOf(`\n${begin}`)), index + 1);
  return [new X509Certificate(part)];
}

/** The end of a long comment is a line of its own for OpenSSL. */
function beginsCertificate(line: string): boolean {
  const at = line.search(/-BEGIN (?:\w+ )?CERTIFICATE-/);
  if (at < 0) return false;
  return !line.slice(0, at).includes('#') || Buffer.byteLength(line) > commentedBeginBytesMax;
}

/** A crafted certificate can take the time or the memory with which the operator serves all tenants. */
function checkBlock(block: string, place: number): void {
  const content = pemContent.exec(block.slice('-----BEGIN '.length))?.[1] ?? '';
  try {
    checkCertificateBlock(Buffer.from(content, 'base64'));
  } catch (error) {
    const fault = error instanceof RefusedKeyError ? error.message : 'is damaged or unusual';
    const text = `expected undamaged certificates with usual names, and keys such as RSA or P-256, but certificate ${place} ${fault} (docs/security.md#tls)`;
    throw new Error(text, { cause: error });
  }
}
