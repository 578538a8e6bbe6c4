/**
 * Checks the entries of a TLS Secret. The operator and the nodes share these rules, so they accept the same Secrets.
 * OpenSSL alone ignores several faults with which no client can connect.
 *
 * Each function returns the end of a sentence about the Secret, or undefined if it finds no problem.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { certificateEarlyMsMax, certificateFileBytesMax } from './limits.ts';

/** The entries `tls.crt` and `tls.key`, in the format PEM. */
export interface KeyPair {
  readonly certificate: string;
  readonly key: string;
}

export function findKeyPairProblem({ certificate, key }: KeyPair): string | undefined {
  try {
    const [own] = parseCertificates(certificate);
    if (!own.checkPrivateKey(createPrivateKey(key))) {
      return 'has a tls.key that does not belong to tls.crt';
    }
    createSecureContext({ cert: certificate, key });
    return undefined;
  } catch (error) {
    return `has no valid certificate: ${(error as Error).message}`;
  }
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

/** Throws if there is no certificate, or a damaged one. */
function parseCertificates(text: string): [X509Certificate, ...X509Certificate[]] {
  if (text.length > certificateFileBytesMax) {
    throw new Error(`expected at most ${certificateFileBytesMax} bytes`);
  }
  // OpenSSL reads up to the end of a certificate at a time. So it fails here where it would stop in the whole file.
  const parts = text.trim().split(/(?<=^-----END (?:\w+ )?CERTIFICATE-----[ \t\r]*\n)/m);
  const [first, ...others] = parts.flatMap(parsePart);
  if (first === undefined) throw new Error('expected certificates in the format PEM');
  return [first, ...others];
}

/** Returns no certificate if the part has only comments or other blocks. */
function parsePart(part: string): X509Certificate[] {
  const [begin, second] = part
    .split('\n')
    .filter((line) => /^[^#]*-BEGIN (?:\w+ )?CERTIFICATE-/.test(line));
  if (begin === undefined && !/^-----END (?:\w+ )?CERTIFICATE-/m.test(part)) return [];
  if (second !== undefined || !begin?.startsWith('-----BEGIN')) {
    throw new Error('expected the BEGIN and the END of each certificate at the start of a line');
  }
  return [new X509Certificate(part)];
}
