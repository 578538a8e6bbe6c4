/**
 * Checks a client's chain of certificates (RFC 5280, section 4.1) before OpenSSL parses it. OpenSSL can need half a
 * second for one short certificate, long before it looks for a known issuer. Node.js has no option against that.
 */
import { checkCertificate, type Extension } from './certificate-cost.ts';
import { ensure } from './ensure.ts';
import {
  chainCertificatesMax,
  constrainedBytePairsMax,
  rsaExponentBytesMax,
  rsaModulusBytesMax,
} from './limits.ts';

const alternativeNames = '551d11';
const nameConstraints = '551d1e';

/** Throws unless the body of the message Certificate has only a few ordinary certificates. */
export function checkChain(body: Buffer, isTls13: boolean): void {
  // TLS 1.3 adds a context, and extensions after each certificate. Both are empty, because the server requests none.
  let at = isTls13 ? 4 : 3;
  ensure(body.readUIntBE(0, at) === body.length - at);
  const extensions: Extension[] = [];
  for (let count = 1; at < body.length; count++) {
    const end = at + 3 + body.readUIntBE(at, 3);
    ensure(count <= chainCertificatesMax && end <= body.length);
    ensure(!isTls13 || body.readUInt16BE(end) === 0);
    const { rsa, extensions: own } = checkCertificate(body.subarray(at + 3, end));
    ensure((rsa?.modulus.length ?? 0) <= rsaModulusBytesMax);
    ensure((rsa?.exponent.length ?? 0) <= rsaExponentBytesMax);
    extensions.push(...own);
    at = isTls13 ? end + 2 : end;
  }
  checkExtensions(extensions);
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
