/** Keeps built and installed programs between runs, each under a hash of its sources. */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';

/** Returns the first 12 hexadecimal digits of SHA-256 over the parts, in order. */
export function hashOf(...parts: readonly (string | Uint8Array)[]): string {
  const hash = createHash('sha256');
  for (const part of parts) hash.update(`${part.length}:`).update(part);
  return hash.digest('hex').slice(0, 12);
}

/** Fills `folder` unless it exists. A failed attempt leaves nothing behind. */
export async function once(
  folder: string,
  what: string,
  fill: (folder: string) => Promise<unknown>,
): Promise<void> {
  if (existsSync(folder)) return;
  process.stderr.write(`preparing ${what}\n`);
  mkdirSync(dirname(folder), { recursive: true });
  const attempt = mkdtempSync(`${folder}.`);
  try {
    await fill(attempt);
    if (existsSync(folder)) return; // Another process was faster.
    renameSync(attempt, folder);
  } finally {
    rmSync(attempt, { recursive: true, force: true });
  }
}
