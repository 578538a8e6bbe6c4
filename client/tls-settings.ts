/** Translates the TLS options of this library into those of Node.js, for gRPC and the Redis protocol. */
import { isIP } from 'node:net';
import {
  type ConnectionOptions,
  checkServerIdentity,
  createSecureContext,
  type PeerCertificate,
  type SecureContextOptions,
} from 'node:tls';
import type { TlsOptions } from './login.ts';

/** Returns why no connection could use the certificate and the key, or undefined if they are valid. */
export function findTlsProblem(tls: TlsOptions): string | undefined {
  try {
    createSecureContext(secureContextOptionsOf(tls));
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

export function connectionOptionsOf(host: string, tls: TlsOptions): ConnectionOptions {
  return {
    host,
    servername: isIP(host) > 0 ? '' : host,
    ...secureContextOptionsOf(tls),
    checkServerIdentity: nameCheckOf(tls),
  };
}

export function secureContextOptionsOf({ ca, certificate, key }: TlsOptions): SecureContextOptions {
  return {
    // Each given certificate is trusted, also one of an intermediate authority or of a node.
    ...(ca === undefined ? {} : { ca: Buffer.from(ca), allowPartialTrustChain: true }),
    ...(certificate === undefined ? {} : { cert: Buffer.from(certificate) }),
    ...(key === undefined ? {} : { key: Buffer.from(key) }),
  };
}

/** Returns the check of the names in a certificate. Node.js calls it after it has verified the issuer. */
export function nameCheckOf({ alternativeName }: TlsOptions) {
  return (host: string, certificate: PeerCertificate): Error | undefined => {
    const error = checkServerIdentity(host, certificate);
    if (error === undefined || alternativeName === undefined) return error;
    const isValid = (name: string) => checkServerIdentity(name, certificate) === undefined;
    return [alternativeName].flat().some(isValid) ? undefined : error;
  };
}

/** Whether a connection has failed because no trusted authority has issued the server's certificate. */
export const isUnknownIssuer = (error: unknown): boolean =>
  error instanceof Error &&
  'code' in error &&
  /SELF_SIGNED_CERT|UNABLE_TO_GET_ISSUER|UNABLE_TO_VERIFY_LEAF/.test(String(error.code));
