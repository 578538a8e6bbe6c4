/**
 * Checks a chain of certificates before OpenSSL gets it. OpenSSL checks all signatures and names of a chain, long before
 * it looks for a known issuer. Node.js has no option against that.
 */
import { checkCertificate, type Extension } from './certificate-cost.ts';
import { ensure } from './ensure.ts';
import {
  chainBytesMax,
  chainCertificatesMax,
  constrainedBytePairsMax,
  rsaExponentBytesMax,
  rsaModulusBytesMax,
} from './limits.ts';

const alternativeNames = '551d11';
const nameConstraints = '551d1e';

/** Throws RangeError unless the chain has only a few ordinary certificates in the format DER. */
export function checkChain(chain: readonly Buffer[]): void {
  ensure(chain.length <= chainCertificatesMax);
  ensure(chain.reduce((bytes, { length }) => bytes + length, 0) <= chainBytesMax);
  const certificates = chain.map(checkCertificate);
  for (const { rsa } of certificates) {
    ensure((rsa?.modulus.length ?? 0) <= rsaModulusBytesMax);
    ensure((rsa?.exponent.length ?? 0) <= rsaExponentBytesMax);
  }
  checkExtensions(certificates.flatMap(({ extensions }) => extensions));
}

/** Returns the certificates in the body of the message Certificate. Throws RangeError if it is invalid. */
export function readChain(body: Buffer, isTls13: boolean): Buffer[] {
  // TLS 1.3 adds a context, and extensions after each certificate. Both are empty, because r_db requests none.
  let at = isTls13 ? 4 : 3;
  ensure(body.readUIntBE(0, at) === body.length - at);
  const chain: Buffer[] = [];
  while (at < body.length) {
    const end = at + 3 + body.readUIntBE(at, 3);
    ensure(chain.length < chainCertificatesMax && end <= body.length);
    ensure(!isTls13 || body.readUInt16BE(end) === 0);
    chain.push(body.subarray(at + 3, end));
    at = isTls13 ? end + 2 : end;
  }
  return chain;
}

function checkExtensions(extensions: Extension[]): void {
  let nameBytes = 0;
  let constraintBytes = 0;
  for (const { id, value } of extensions) {
    if (id === alternativeNames) nameBytes += value.length;
    if (id === nameConstraints) constraintBytes += value.length;
  }
  ensure(nameBytes * constraintBytes <= constrainedBytePairsMax);
}
