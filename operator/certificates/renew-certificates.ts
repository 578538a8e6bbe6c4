/**
 * Decides which certificates of `tls.mode: Managed` can stay, and issues the others.
 *
 * A new authority never breaks clients at once. While the certificate of the nodes is valid, it
 * stays in use, and `trusted` contains both authorities. So clients have time to load the new one.
 */
import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { findKeyPairProblem, parseCertificates } from '@r-db/tls/tls-secret.ts';
import { limits } from '../limits.ts';
import {
  type CertificateAndKey,
  type CertificateRequest,
  createAuthority,
  issueCertificate,
} from './issue-certificate.ts';

/** What the Secrets contain. Everything can be missing or damaged. */
export interface KnownCertificates {
  readonly authority: CertificateAndKey | undefined;
  readonly server: CertificateAndKey | undefined;
  readonly client: CertificateAndKey | undefined;
  /** Certificates of all authorities that clients and nodes trust. */
  readonly trusted: string;
}

export interface WantedCertificates {
  readonly cluster: string;
  readonly namespace: string;
  /** Names and addresses of the nodes. `*` is the first part of a name at most. */
  readonly hosts: readonly string[];
  /** Whether clients need a certificate of their own. */
  readonly needsClient: boolean;
}

export interface ManagedCertificates {
  readonly authority: CertificateAndKey;
  readonly server: CertificateAndKey;
  readonly client: CertificateAndKey | undefined;
  readonly trusted: string;
}

export async function renewCertificates(
  known: KnownCertificates,
  { cluster, namespace, hosts, needsClient }: WantedCertificates,
  nowMs: number,
): Promise<ManagedCertificates> {
  const subject = (name: string) => ({ name, organization: namespace });
  const authority = await renewAuthority(known.authority, subject(`${cluster} CA`), nowMs);
  const former = formerAuthorities(known.trusted, authority, nowMs);
  const renew = async (
    before: CertificateAndKey | undefined,
    request: CertificateRequest,
  ): Promise<CertificateAndKey> =>
    before !== undefined && canStay(before, { authority, former, request, nowMs })
      ? before
      : await issueCertificate(authority, request, nowMs);
  const server = { subject: subject(cluster), hosts, usage: 'ClientAndServer' } as const;
  const client = { subject: subject(`${cluster} client`), hosts: [], usage: 'Client' } as const;
  return {
    authority,
    server: await renew(known.server, server),
    client: needsClient ? await renew(known.client, client) : undefined,
    trusted: [authority.certificate, ...former.map(String)].join(''),
  };
}

/** Returns undefined if nodes would refuse the certificate or its key as damaged. */
export function parseCertificate(pair: CertificateAndKey | undefined): X509Certificate | undefined {
  if (pair === undefined || findKeyPairProblem(pair) !== undefined) return undefined;
  return new X509Certificate(pair.certificate);
}

async function renewAuthority(
  known: CertificateAndKey | undefined,
  subject: { readonly name: string; readonly organization: string },
  nowMs: number,
): Promise<CertificateAndKey> {
  const certificate = parseCertificate(known);
  if (known === undefined || certificate?.ca !== true || !isOurKind(certificate)) {
    return await createAuthority(subject, nowMs);
  }
  return isValid(certificate, nowMs + limits.authorityRenewBeforeMs, nowMs)
    ? known
    : await createAuthority(subject, nowMs, known.key);
}

/** Returns the earlier authorities whose certificates can still be in use. */
function formerAuthorities(
  trusted: string,
  { certificate: current }: CertificateAndKey,
  nowMs: number,
): X509Certificate[] {
  const beganMs = new X509Certificate(current).validFromDate.getTime();
  if (nowMs - beganMs > limits.certificateMs + limits.clockToleranceMs) return [];
  const texts = trusted.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  const others = texts.flatMap((text) => {
    try {
      const [certificate] = parseCertificates(text);
      const isKnown = certificate.toString() === new X509Certificate(current).toString();
      const isAuthority = certificate.ca && isOurKind(certificate);
      return isAuthority && !isKnown && isValid(certificate, nowMs, nowMs) ? [certificate] : [];
    } catch {
      return [];
    }
  });
  return others.slice(0, limits.formerAuthoritiesMax);
}

interface Judgement {
  readonly authority: CertificateAndKey;
  readonly former: readonly X509Certificate[];
  readonly request: CertificateRequest;
  readonly nowMs: number;
}

function canStay(
  pair: CertificateAndKey,
  { authority, former, request, nowMs }: Judgement,
): boolean {
  const certificate = parseCertificate(pair);
  if (certificate === undefined || !request.hosts.every((host) => coversHost(certificate, host))) {
    return false;
  }
  const isFrom = (issuer: X509Certificate) => certificate.verify(issuer.publicKey);
  if (isFrom(new X509Certificate(authority.certificate))) {
    return isValid(certificate, nowMs + limits.certificateRenewBeforeMs, nowMs);
  }
  return former.some(isFrom) && isValid(certificate, nowMs + limits.formerRenewBeforeMs, nowMs);
}

/** Whether clients accept the certificate for this name or IP address. */
export function coversHost(certificate: X509Certificate, host: string): boolean {
  // OpenSSL matches no name with some wildcards, such as `*.internal`. A new certificate would not help.
  if (certificate.subjectAltName?.split(', ').includes(`DNS:${host}`)) return true;
  const found =
    isIP(host) === 0
      ? certificate.checkHost(host.replace(/^\*/, 'any'), { subject: 'never' })
      : certificate.checkIP(host);
  return found !== undefined;
}

/** Whether this operator can sign with the key. Throws if the key is damaged. */
function isOurKind({ publicKey }: X509Certificate): boolean {
  return publicKey.asymmetricKeyDetails?.namedCurve === 'prime256v1';
}

function isValid(certificate: X509Certificate, untilMs: number, nowMs: number): boolean {
  return (
    certificate.validFromDate.getTime() <= nowMs && certificate.validToDate.getTime() > untilMs
  );
}
