/** The libraries `math` and `bit`. */
import { randomInt } from 'node:crypto';
import type { LuaArguments } from './lua-arguments.ts';
import { libraryFunctions, readOnlyTable, returnOne } from './lua-libraries.ts';
import { computePower } from './lua-operators.ts';
import { throwArgument } from './lua-state.ts';
import { noValues } from './lua-values.ts';

const degrees = 180 / Math.PI;

/** A generator of pseudo-random numbers (mulberry32). Each thread begins at another place. */
let seed = randomInt(2 ** 31);
/** The state of the generator before the script has set its own seed. */
let seedOfThread: number | undefined;

/** Called before each script, so that no user can choose the numbers of another one. */
export function resetRandomSeed(): void {
  seed = seedOfThread ?? seed;
  seedOfThread = undefined;
}

function nextRandom(): number {
  seed = (seed + 0x6d2b79f5) | 0;
  let bits = Math.imul(seed ^ (seed >>> 15), 1 | seed);
  bits = (bits + Math.imul(bits ^ (bits >>> 7), 61 | bits)) ^ bits;
  return ((bits ^ (bits >>> 14)) >>> 0) / 2 ** 32;
}

function random(given: LuaArguments): number {
  if (given.count === 0) return nextRandom();
  const low = given.count === 1 ? 1 : given.integer(1);
  const high = given.integer(given.count === 1 ? 1 : 2);
  if (low > high) throwArgument(given.count, 'random', 'interval is empty');
  return low + Math.floor(nextRandom() * (high - low + 1));
}

/** Returns the mantissa, from 0.5 on and below 1, and the exponent. */
function splitNumber(value: number): [number, number] {
  if (value === 0 || !Number.isFinite(value)) return [value, 0];
  let exponent = Math.max(-1023, Math.floor(Math.log2(Math.abs(value))) + 1);
  let mantissa = value * 2 ** -exponent;
  while (Math.abs(mantissa) < 0.5) {
    mantissa *= 2;
    exponent--;
  }
  while (Math.abs(mantissa) >= 1) {
    mantissa /= 2;
    exponent++;
  }
  return [mantissa, exponent];
}

/** Returns the highest (1) or lowest (-1) argument. As in Lua, NaN only wins as the first one. */
function findExtreme(given: LuaArguments, sign: 1 | -1): number {
  let found = given.number(1);
  for (let at = 2; at <= given.count; at++) {
    const value = given.number(at);
    if (sign * value > sign * found) found = value;
  }
  return found;
}

type Calculation = (value: number) => number;

const calculations: Readonly<Record<string, Calculation>> = {
  ...{ abs: Math.abs, acos: Math.acos, asin: Math.asin, atan: Math.atan, ceil: Math.ceil },
  ...{ cos: Math.cos, cosh: Math.cosh, exp: Math.exp, floor: Math.floor, log: Math.log },
  ...{ log10: Math.log10, sin: Math.sin, sinh: Math.sinh, sqrt: Math.sqrt, tan: Math.tan },
  ...{ tanh: Math.tanh, deg: (value) => value * degrees, rad: (value) => value / degrees },
};

const functions = returnOne(
  libraryFunctions({
    ...Object.fromEntries(
      Object.entries(calculations).map(([name, calculate]) => [
        name,
        (given: LuaArguments) => calculate(given.number(1)),
      ]),
    ),
    atan2: (given) => Math.atan2(given.number(1), given.number(2)),
    fmod: (given) => given.number(1) % given.number(2),
    mod: (given) => given.number(1) % given.number(2),
    pow: (given) => computePower(given.number(1), given.number(2)),
    ldexp: (given) => given.number(1) * 2 ** given.integer(2),
    max: (given) => findExtreme(given, 1),
    min: (given) => findExtreme(given, -1),
    random,
  }),
);

export const mathLibrary = readOnlyTable({
  ...functions,
  ...libraryFunctions({
    frexp: (given) => splitNumber(given.number(1)),
    modf: (given) => {
      const value = given.number(1);
      const whole = Math.trunc(value);
      return [whole, Number.isFinite(value) ? value - whole : 0];
    },
    randomseed: (given) => {
      seedOfThread ??= seed;
      seed = given.integer(1) | 0;
      return noValues;
    },
  }),
  pi: Math.PI,
  huge: Number.POSITIVE_INFINITY,
});

const doubleBits = new DataView(new ArrayBuffer(8));

/**
 * Converts a number to 32 bits as Lua BitOp does: the addition rounds it into the low bits of a double.
 * Above 2^51 that is no remainder. But hash functions reach such numbers, and their results must be those of Redis.
 */
function toBits(given: LuaArguments, position: number): number {
  doubleBits.setFloat64(0, given.number(position) + (2 ** 52 + 2 ** 51));
  return doubleBits.getInt32(4);
}

function combine(calculate: (a: number, b: number) => number) {
  return (given: LuaArguments): number => {
    let bits = toBits(given, 1);
    for (let at = 2; at <= given.count; at++) bits = calculate(bits, toBits(given, at));
    return bits;
  };
}

const rotateLeft = (bits: number, by: number): number => (bits << by) | (bits >>> (32 - by));

function toHex(given: LuaArguments): string {
  const bits = toBits(given, 1);
  const digits = given.count < 2 ? 8 : toBits(given, 2);
  const text = (bits >>> 0).toString(16).padStart(8, '0');
  const shown = text.slice(-Math.min(8, Math.abs(digits)) || 8);
  return digits < 0 ? shown.toUpperCase() : shown;
}

export const bitLibrary = readOnlyTable(
  returnOne(
    libraryFunctions({
      tobit: (given) => toBits(given, 1),
      bnot: (given) => ~toBits(given, 1),
      band: combine((a, b) => a & b),
      bor: combine((a, b) => a | b),
      bxor: combine((a, b) => a ^ b),
      lshift: (given) => toBits(given, 1) << (toBits(given, 2) & 31),
      rshift: (given) => (toBits(given, 1) >>> (toBits(given, 2) & 31)) | 0,
      arshift: (given) => toBits(given, 1) >> (toBits(given, 2) & 31),
      rol: (given) => rotateLeft(toBits(given, 1), toBits(given, 2) & 31) | 0,
      ror: (given) => rotateLeft(toBits(given, 1), -toBits(given, 2) & 31) | 0,
      bswap: (given) => {
        const bits = toBits(given, 1);
        return (bits << 24) | ((bits & 0xff00) << 8) | ((bits >>> 8) & 0xff00) | (bits >>> 24);
      },
      tohex: toHex,
    }),
  ),
);
