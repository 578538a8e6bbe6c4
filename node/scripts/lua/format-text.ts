/** `string.format` of Lua. */
import type { LuaArguments } from './lua-arguments.ts';
import { replaceEach, spendBytes, spendCopy, throwArgument, throwError } from './lua-state.ts';
import {
  formatExponent,
  formatGeneral,
  formatSpecial,
  roundToEven,
  splitDecimal,
  withPoint,
} from './lua-values.ts';

const directive = /%([-+ #0]*)(\d*)(?:\.(\d*))?(.?)/gs;

interface Layout {
  readonly flags: string;
  readonly width: number;
  /** -1: none. */
  readonly precision: number;
}

export function formatText(given: LuaArguments): string {
  let position = 1;
  const format = given.text(1);
  spendCopy(format);
  return replaceEach(format, directive, ([whole, flags = '', width = '', precision, kind = '']) => {
    if (whole === '%%') return '%';
    if (width.length > 2 || (precision ?? '').length > 2 || flags.length > 5) {
      throwError('invalid format (width or precision too long)');
    }
    const layout = { flags, width: Number(width), precision: Number(precision ?? -1) };
    const part = formatOne(given, ++position, kind, layout);
    spendBytes(part.length);
    return part;
  });
}

function formatOne(given: LuaArguments, position: number, kind: string, layout: Layout): string {
  if (position > given.count) throwArgument(position, 'format', 'no value');
  switch (kind) {
    case 'c':
      return pad(String.fromCharCode(given.integer(position) & 255), layout);
    case 'd':
    case 'i':
      return formatSigned(given.bigInteger(position), layout);
    case 'u':
    case 'o':
    case 'x':
    case 'X':
      return formatUnsigned(BigInt.asUintN(64, given.bigInteger(position)), kind, layout);
    case 'e':
    case 'E':
    case 'f':
    case 'g':
    case 'G':
      return formatDecimal(given.number(position), kind, layout);
    case 'q':
      return quote(given.text(position));
    case 's': {
      const text = given.text(position);
      return pad(layout.precision < 0 ? text : text.slice(0, layout.precision), layout);
    }
    default:
      return throwError(`invalid option '%${kind}' to 'format'`);
  }
}

function formatSigned(value: bigint, layout: Layout): string {
  const digits = integerDigits(value < 0n ? -value : value, 10, layout);
  return padNumber({ prefix: signOf(value < 0n, layout), digits }, layout, layout.precision < 0);
}

function formatUnsigned(value: bigint, kind: string, layout: Layout): string {
  const base = kind === 'u' ? 10 : kind === 'o' ? 8 : 16;
  const isMarked = layout.flags.includes('#');
  const plain = integerDigits(value, base, layout);
  const digits = isMarked && base === 8 && !plain.startsWith('0') ? `0${plain}` : plain;
  const prefix = isMarked && base === 16 && value !== 0n ? '0x' : '';
  const text = padNumber({ prefix, digits }, layout, layout.precision < 0);
  return kind === 'X' ? text.toUpperCase() : text;
}

/** The precision of an integer is its lowest number of digits. */
function integerDigits(size: bigint, base: number, { precision }: Layout): string {
  return size === 0n && precision === 0 ? '' : size.toString(base).padStart(precision, '0');
}

function formatDecimal(value: number, kind: string, layout: Layout): string {
  const size = Math.abs(value);
  const isNumber = Number.isFinite(value);
  const digits = isNumber ? decimalDigits(size, kind, layout) : formatSpecial(size);
  const prefix = signOf(value < 0 || Object.is(value, -0), layout);
  const text = padNumber({ prefix, digits }, layout, isNumber);
  return kind < 'a' ? text.toUpperCase() : text;
}

function decimalDigits(size: number, kind: string, { flags, precision }: Layout): string {
  const decimals = precision < 0 ? 6 : precision;
  const keepsPoint = flags.includes('#');
  const finish = (text: string): string => (keepsPoint ? withPoint(text) : text);
  switch (kind.toLowerCase()) {
    case 'f':
      return finish(fixedDigits(size, decimals));
    case 'g':
      return formatGeneral(size, decimals, keepsPoint);
    default: {
      const { mantissa, exponent } = splitDecimal(size, decimals);
      return `${finish(mantissa)}e${formatExponent(exponent)}`;
    }
  }
}

/** `toFixed` uses an exponent for large numbers. */
function fixedDigits(size: number, decimals: number): string {
  if (size < 1e21) return roundToEven(size.toFixed(decimals), size, decimals);
  return `${BigInt(size)}${decimals > 0 ? `.${'0'.repeat(decimals)}` : ''}`;
}

function signOf(isNegative: boolean, { flags }: Layout): string {
  if (isNegative) return '-';
  return flags.includes('+') ? '+' : flags.includes(' ') ? ' ' : '';
}

/** The flag `0` puts zeros between the prefix and the digits. C ignores it for `inf`, and for integers with a precision. */
function padNumber(
  { prefix, digits }: { readonly prefix: string; readonly digits: string },
  layout: Layout,
  allowsZeros: boolean,
): string {
  const { flags, width } = layout;
  const hasZeros = allowsZeros && flags.includes('0') && !flags.includes('-');
  return hasZeros
    ? prefix + digits.padStart(width - prefix.length, '0')
    : pad(prefix + digits, layout);
}

function pad(text: string, { flags, width }: Layout): string {
  return flags.includes('-') ? text.padEnd(width) : text.padStart(width);
}

function quote(text: string): string {
  const quoted = replaceEach(text, /["\\\n\r\0]/g, ([character]) => {
    if (character === '\r') return '\\r';
    return character === '\0' ? '\\000' : `\\${character}`;
  });
  return `"${quoted}"`;
}
