/**
 * Checks the numbers with which an RSA key signs (RFC 8017, section 3.2). A trial signature would be
 * simpler, but a crafted key could make it take seconds.
 */
import type { KeyObject } from 'node:crypto';
import { contentOf, type Element, membersOf, readList, tags } from './read-der.ts';

/** `key`: a private key for RSA or RSA-PSS. */
export function hasConsistentFactors(key: KeyObject): boolean {
  // The format JWK has neither keys for RSA-PSS nor further primes.
  const [, , content] = readList(key.export({ type: 'pkcs8', format: 'der' }));
  const fields = readList(contentOf(content, tags.octets));
  const [, modulus, exponent, , first, second, firstExponent, secondExponent, inverse, more] =
    fields;
  // The first coefficient inverts the second prime. Each further one inverts all earlier primes.
  const factors = [
    [first, firstExponent, inverse],
    ...(more === undefined ? [] : membersOf(more).map(membersOf)),
  ];
  const isPrimeExponent = (prime: bigint, element: Element | undefined): boolean =>
    prime > 1n && (readNumber(exponent) * readNumber(element)) % (prime - 1n) === 1n;
  let product = readNumber(second);
  if (!isPrimeExponent(product, secondExponent)) return false;
  for (const [factor, factorExponent, coefficient] of factors) {
    const prime = readNumber(factor);
    if (!isPrimeExponent(prime, factorExponent)) return false;
    if ((product * readNumber(coefficient)) % prime !== 1n) return false;
    product *= prime;
  }
  return product === readNumber(modulus);
}

function readNumber(element: Element | undefined): bigint {
  return BigInt(`0x0${contentOf(element, tags.integer).toString('hex')}`);
}
