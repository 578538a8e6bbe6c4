/**
 * Plain JSON in one canonical form, its hash, and a comparison of an actual with a wanted object.
 */
import { createHash } from 'node:crypto';
import { limits } from './limits.ts';
import { sameQuantity } from './quantity.ts';

export type Json = null | boolean | number | string | readonly Json[] | JsonObject;
export interface JsonObject {
  readonly [name: string]: Json | undefined;
}

/** Sorts the keys and omits undefined fields, so that equal content has equal bytes. */
export function canonicalJson(value: Json | undefined): string {
  if (Array.isArray(value)) return `[${value.map(canonicalJson).join(',')}]`;
  if (isObject(value)) {
    const fields = Object.keys(value)
      .filter((name) => value[name] !== undefined)
      .sort()
      .map((name) => `${JSON.stringify(name)}:${canonicalJson(value[name])}`);
    return `{${fields.join(',')}}`;
  }
  return JSON.stringify(value ?? null);
}

export interface HashedJson {
  readonly value: Json;
  /** 12 hexadecimal digits of SHA-256, which is short enough to type into an annotation. */
  readonly hash: string;
}

/** By text. Most reconciles build the same objects again. */
const hashed = new Map<string, HashedJson>();
let hashedCharacters = 0;

/** Returns what the API server would get, without undefined fields. The result must not change. */
export function hashedJson(value: unknown): HashedJson {
  const text = JSON.stringify(value);
  const known = hashed.get(text);
  if (known !== undefined) return known;
  const parsed = JSON.parse(text) as Json;
  const hash = createHash('sha256').update(canonicalJson(parsed)).digest('hex').slice(0, 12);
  hashedCharacters += text.length;
  if (hashed.size >= limits.hashedObjectsMax || hashedCharacters > limits.hashedCharactersMax) {
    hashed.clear();
    hashedCharacters = text.length;
  }
  const result = { value: parsed, hash };
  hashed.set(text, result);
  return result;
}

export const hashOf = (value: Json): string => hashedJson(value).hash;

/**
 * True if `actual` contains everything in `wanted`. Ignores fields that the API server adds, its
 * notation of quantities, and empty fields that it omits.
 */
export function containsJson(actual: Json | undefined, wanted: Json | undefined): boolean {
  if (actual === undefined || actual === null) return isEmpty(wanted);
  if (Array.isArray(wanted)) {
    return (
      Array.isArray(actual) &&
      actual.length === wanted.length &&
      wanted.every((item, index) => containsJson(actual[index], item))
    );
  }
  if (isObject(wanted)) {
    return (
      isObject(actual) &&
      Object.keys(wanted).every((name) => containsJson(actual[name], wanted[name]))
    );
  }
  return wanted === undefined || actual === wanted || sameQuantity(actual, wanted);
}

export function isObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function isEmpty(value: Json | undefined): boolean {
  if (value === undefined || value === null || value === '' || value === 0 || value === false) {
    return true;
  }
  return typeof value === 'object' && Object.keys(value).length === 0;
}
