import { createPublicKey, generatePrimeSync } from 'node:crypto';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { buildCertificate, hex, list, toPem } from './testing/build-certificate.ts';
import { der } from './testing/encode-der.ts';
import { findKeyPairProblem } from './tls-secret.ts';

const algorithms = {
  RSA: hex('300d06092a864886f70d0101010500'),
  'RSA-PSS': hex('300b06092a864886f70d01010a'),
};
const exponent = 65_537n;
/** OpenSSL refuses a modulus below 2,048 bits. The remainder ensures that the exponent has an inverse. */
const newPrime = () => generatePrimeSync(1032, { bigint: true, add: 2n * exponent, rem: 3n });
const [first, second, third] = [newPrime(), newPrime(), newPrime()];

function invert(value: bigint, modulus: bigint): bigint {
  const rest = value % modulus;
  return rest === 1n ? 1n : (1n + modulus * (rest - invert(modulus, rest))) / rest;
}

function encodeInteger(value: bigint): Buffer {
  const bytes = Math.floor(value.toString(2).length / 8) + 1;
  return der(2, hex(value.toString(16).padStart(2 * bytes, '0')));
}

/** Returns the numbers with which a key signs, in the order of RFC 8017. */
function listFactors(primes: number): bigint[] {
  const exponentOf = (prime: bigint) => invert(exponent, prime - 1n);
  const more = primes === 3 ? [third, exponentOf(third), invert(first * second, third)] : [];
  return [first, second, exponentOf(first), exponentOf(second), invert(second, first), ...more];
}

/** Node.js can't generate a key with three primes. */
function buildKey(algorithm: Buffer, primes: number, factors: readonly bigint[]): string {
  const used = [first, second, third].slice(0, primes);
  const modulus = used.reduce((product, prime) => product * prime);
  const totient = used.reduce((product, prime) => product * (prime - 1n), 1n);
  const version = BigInt(primes - 2);
  const numbers = [version, modulus, exponent, invert(exponent, totient), ...factors];
  const fields = numbers.map(encodeInteger);
  if (primes === 3) fields.push(list(list(...fields.splice(-3))));
  const text = list(encodeInteger(0n), algorithm, der(4, list(...fields))).toString('base64');
  return `-----BEGIN PRIVATE KEY-----\n${text.replace(/.{1,64}/g, '$&\n')}-----END PRIVATE KEY-----\n`;
}

for (const [name, algorithm] of Object.entries(algorithms)) {
  describe(`a key for ${name}`, () => {
    for (const primes of [2, 3]) {
      it(`with ${primes} primes is refused if a number with which it signs is damaged`, () => {
        const factors = listFactors(primes);
        const key = buildKey(algorithm, primes, factors);
        const publicKey = createPublicKey(key).export({ type: 'spki', format: 'der' });
        const certificate = toPem(buildCertificate({ key: publicKey }));
        expect(findKeyPairProblem({ certificate, key }), key).to.equal(undefined);
        for (const [index, number] of factors.entries()) {
          for (const wrong of [number ^ 1n, 0n, 1n]) {
            const damaged = buildKey(algorithm, primes, factors.with(index, wrong));
            const problem = findKeyPairProblem({ certificate, key: damaged });
            expect(problem ?? 'accepted', damaged).to.contain('does not belong to tls.crt');
          }
        }
      });
    }
  });
}
