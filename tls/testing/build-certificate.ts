/** Builds certificates without a valid signature, as harmless examples of the kinds that can be costly. */
import { generateKeyPairSync, type KeyObject, X509Certificate } from 'node:crypto';
import { der } from './encode-der.ts';

export const hex = (text: string): Buffer => Buffer.from(text, 'hex');
export const list = (...members: Buffer[]) => der(0x30, ...members);
const integer = (bytes: number) => der(2, Buffer.alloc(bytes, 1));
export const keyOf = (pair: { readonly publicKey: KeyObject }): Buffer =>
  pair.publicKey.export({ type: 'spki', format: 'der' });
export const curveKey = (namedCurve: string, paramEncoding: 'named' | 'explicit' = 'named') =>
  keyOf(generateKeyPairSync('ec', { namedCurve, paramEncoding }));
export const rsaKey = ({ modulus = 1025, exponent = 3 }) =>
  list(
    hex('300d06092a864886f70d0101010500'),
    der(3, hex('00'), list(integer(modulus), integer(exponent))),
  );

/** Returns the format DER. `points`: the number of CRL distribution points. `more`: a further extension. */
export function buildCertificate({
  key = curveKey('P-256'),
  issuer = list(),
  points = 1,
  more = hex(''),
} = {}): Buffer {
  const algorithm = hex('300506032b6570');
  const time = der(23, Buffer.from('200101000000Z'));
  const extension = list(hex('0603551d1f'), der(4, list(hex('3004a002a100'.repeat(points)))));
  const fields = [hex('a003020102'), integer(1), algorithm, issuer, list(time, time), list(), key];
  return list(list(...fields, der(0xa3, list(extension, more))), algorithm, hex('030100'));
}

export const toPem = (certificate: Buffer): string => new X509Certificate(certificate).toString();
