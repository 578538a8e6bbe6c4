/**
 * Makes the certificates of `tls.mode: Managed`: an authority of its own for each cluster, and what
 * it signs. Certificates and keys are in the format PEM.
 */
import { createPrivateKey, KeyObject, type webcrypto, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { limits } from '../limits.ts';

export interface CertificateAndKey {
  readonly certificate: string;
  readonly key: string;
}

export interface Subject {
  readonly name: string;
  readonly organization: string;
}

export interface CertificateRequest {
  readonly subject: Subject;
  /** DNS names and IP addresses. Empty for clients. */
  readonly hosts: readonly string[];
  /** Nodes are also clients of each other. */
  readonly usage: 'Client' | 'ClientAndServer';
}

const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' } as const;

/** With `key`, clients that trust an earlier certificate of this key trust the new one as well. */
export async function createAuthority(
  subject: Subject,
  nowMs: number,
  key?: string,
): Promise<CertificateAndKey> {
  const x509 = await loadLibrary();
  const keys = key === undefined ? await generateKeys() : await importKeys(key);
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    keys,
    name: nameOf(subject),
    signingAlgorithm: algorithm,
    ...validity(nowMs, limits.authorityMs),
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(
        x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign,
        true,
      ),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return { certificate: asText(certificate), key: exportKey(keys.privateKey) };
}

export async function issueCertificate(
  authority: CertificateAndKey,
  { subject, hosts, usage }: CertificateRequest,
  nowMs: number,
): Promise<CertificateAndKey> {
  const x509 = await loadLibrary();
  const keys = await generateKeys();
  const issuer = new x509.X509Certificate(authority.certificate);
  const { clientAuth, serverAuth } = x509.ExtendedKeyUsage;
  const names = hosts.map((host) => ({
    type: isIP(host) === 0 ? ('dns' as const) : ('ip' as const),
    // The library misreads an IPv6 address that ends like an IPv4 address. A URL has only hex digits.
    value: URL.parse(`http://[${host}]`)?.hostname.slice(1, -1) ?? host,
  }));
  const certificate = await x509.X509CertificateGenerator.create({
    publicKey: keys.publicKey,
    signingKey: (await importKeys(authority.key)).privateKey,
    signingAlgorithm: algorithm,
    subject: nameOf(subject),
    issuer: issuer.subjectName.toJSON(),
    ...validity(nowMs, limits.certificateMs),
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension(
        usage === 'Client' ? [clientAuth] : [serverAuth, clientAuth],
      ),
      ...(names.length === 0 ? [] : [new x509.SubjectAlternativeNameExtension(names)]),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
      await x509.AuthorityKeyIdentifierExtension.create(issuer.publicKey),
    ],
  });
  return { certificate: asText(certificate), key: exportKey(keys.privateKey) };
}

/** Loading takes time and 25 MB, and most operators never issue a certificate. */
async function loadLibrary(): Promise<typeof import('@peculiar/x509')> {
  await import('reflect-metadata');
  return await import('@peculiar/x509');
}

function nameOf({ name, organization }: Subject) {
  return [{ O: [organization] }, { CN: [name] }];
}

/** The certificate is also valid for clients whose clock is slow. */
function validity(nowMs: number, forMs: number) {
  // Certificates have whole seconds.
  const beginMs = Math.floor(nowMs / 1000) * 1000;
  return {
    notBefore: new Date(beginMs - limits.clockToleranceMs),
    notAfter: new Date(beginMs + forMs),
  };
}

async function generateKeys(): Promise<webcrypto.CryptoKeyPair> {
  return (await crypto.subtle.generateKey(algorithm, true, [
    'sign',
    'verify',
  ])) as webcrypto.CryptoKeyPair;
}

async function importKeys(text: string): Promise<webcrypto.CryptoKeyPair> {
  const key = createPrivateKey(text).export({ type: 'pkcs8', format: 'der' });
  const privateKey = await crypto.subtle.importKey('pkcs8', key, algorithm, true, ['sign']);
  const { kty, crv, x, y } = await crypto.subtle.exportKey('jwk', privateKey);
  const publicPart = { kty, crv, x, y } as webcrypto.JsonWebKey;
  const publicKey = await crypto.subtle.importKey('jwk', publicPart, algorithm, true, ['verify']);
  return { privateKey, publicKey };
}

function exportKey(key: webcrypto.CryptoKey): string {
  return KeyObject.from(key).export({ type: 'pkcs8', format: 'pem' }).toString();
}

function asText(certificate: { readonly rawData: ArrayBuffer }): string {
  return new X509Certificate(Buffer.from(certificate.rawData)).toString();
}
