/**
 * Labels and annotations that the spec gives to pods and Services. Other controllers add their own ones. So an annotation
 * of the object lists the names from the spec, and the operator removes only those.
 */
import { parseLimitedJson } from '@r-db/proto/parse-limited-json.ts';
import { isObject, type JsonObject } from './canonical-json.ts';
import { limits } from './limits.ts';
import type { Texts } from './rdbcluster.ts';

export interface GivenMetadata {
  readonly labels?: Texts | undefined;
  readonly annotations?: Texts | undefined;
}

/** Returns the text of that annotation. */
export function formatMetadataNames({ labels = {}, annotations = {} }: GivenMetadata = {}): string {
  return JSON.stringify({
    labels: Object.keys(labels).sort(),
    annotations: Object.keys(annotations).sort(),
  });
}

/**
 * Returns undefined if nothing changes. Removes names that an earlier spec has set and the new one
 * has not.
 */
export function mergeTexts(
  actual: Readonly<Record<string, string>> = {},
  before: readonly string[],
  wanted: Readonly<Record<string, string>>,
): Record<string, string> | undefined {
  const gone = before.filter((name) => name in actual && !(name in wanted));
  const same = Object.entries(wanted).every(([name, value]) => actual[name] === value);
  if (same && gone.length === 0) return undefined;
  const kept = Object.entries(actual).filter(([name]) => !gone.includes(name));
  return { ...Object.fromEntries(kept), ...wanted };
}

export function parseMetadataNames(text: string | undefined): {
  labels: string[];
  annotations: string[];
} {
  const parsed = parseLimitedJson(text ?? '{}', limits.metadataNamesJsonBound);
  // If somebody has damaged the annotation, remove nothing, because we don't know which names are ours.
  const names: JsonObject = isObject(parsed) ? parsed : {};
  const of = (value: unknown): string[] =>
    Array.isArray(value) ? value.filter((name): name is string => typeof name === 'string') : [];
  return { labels: of(names['labels']), annotations: of(names['annotations']) };
}
