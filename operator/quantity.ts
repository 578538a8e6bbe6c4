/**
 * Exact arithmetic with Kubernetes quantities (`500m`, `1Gi`, `2`). Like Kubernetes, it counts in
 * billionths.
 */

const suffixFactors: Readonly<Record<string, bigint>> = {
  n: 1n,
  u: 1_000n,
  m: 1_000_000n,
  '': 1_000_000_000n,
  k: 10n ** 12n,
  M: 10n ** 15n,
  G: 10n ** 18n,
  T: 10n ** 21n,
  P: 10n ** 24n,
  E: 10n ** 27n,
  Ki: 1024n * 10n ** 9n,
  Mi: 1024n ** 2n * 10n ** 9n,
  Gi: 1024n ** 3n * 10n ** 9n,
  Ti: 1024n ** 4n * 10n ** 9n,
  Pi: 1024n ** 5n * 10n ** 9n,
  Ei: 1024n ** 6n * 10n ** 9n,
};
const quantityPattern = /^([+-]?)(\d*)(?:\.(\d*))?([numkMGTPE]|[KMGTPE]i|[eE][+-]?\d{1,2})?$/;
const binarySuffixes = ['Ei', 'Pi', 'Ti', 'Gi', 'Mi', 'Ki'] as const;
const decimalSuffixes = ['E', 'P', 'T', 'G', 'M', 'k', '', 'm', 'u', 'n'] as const;

/** Returns billionths, or undefined if this is not a quantity. Rounds smaller parts up. */
export function parseQuantity(value: string | number): bigint | undefined {
  const match = quantityPattern.exec(String(value));
  if (match === null) return undefined;
  const [, sign = '', whole = '', fraction = '', suffix = ''] = match;
  if (whole === '' && fraction === '') return undefined;
  const digits = BigInt(`${whole}${fraction}`);
  const unit = suffixFactors[suffix] ?? 10n ** 9n * 10n ** BigInt(Math.max(0, exponentOf(suffix)));
  const divisor = 10n ** BigInt(fraction.length + Math.max(0, -exponentOf(suffix)));
  const billionths = (digits * unit + divisor - 1n) / divisor;
  return sign === '-' ? -billionths : billionths;
}

/** Returns one notation for equal amounts, as the API server does. `1024Mi` becomes `1Gi`. */
export function canonicalQuantity(value: string | number): string {
  const amount = parseQuantity(value);
  if (amount === undefined) return String(value);
  if (amount === 0n) return '0';
  const binary = String(value).endsWith('i') && amount >= 1024n * 10n ** 9n;
  for (const suffix of binary ? [...binarySuffixes, ...decimalSuffixes] : decimalSuffixes) {
    const unit = suffixFactors[suffix] ?? 1n;
    if (amount % unit === 0n) return `${amount / unit}${suffix}`;
  }
  return String(value);
}

export function sameQuantity(left: unknown, right: unknown): boolean {
  if (!isText(left) || !isText(right)) return false;
  const amount = parseQuantity(left);
  return amount !== undefined && amount === parseQuantity(right);
}

/** Returns whole units, rounded up: bytes of memory, or cores of CPU. */
export function unitsRoundedUp(value: string | number): number | undefined {
  const amount = parseQuantity(value);
  return amount === undefined ? undefined : Number((amount + 999_999_999n) / 1_000_000_000n);
}

function exponentOf(suffix: string): number {
  return /^[eE][+-]?\d/.test(suffix) ? Number(suffix.slice(1)) : 0;
}

function isText(value: unknown): value is string | number {
  return typeof value === 'string' || typeof value === 'number';
}
