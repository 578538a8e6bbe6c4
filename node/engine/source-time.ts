/** Finds out whether the compiled engine belongs to its sources. */
import { existsSync, readdirSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const here = dirname(fileURLToPath(import.meta.url));

/** Files outside of `assembly/` from which the engine is compiled. */
const tables = [
  'constants',
  'limits',
  'redis-commands',
  'reply-texts',
  'operation-codes',
  'event-codes',
  'shared-words',
  'types',
  'build',
  'wide-addresses',
  'address-check',
  '../../proto/limits',
  '../../proto/eviction-policies',
];

/** Returns the paths of all sources of the engine. */
export function listSources(): string[] {
  const assembly = join(here, 'assembly');
  const files = readdirSync(assembly, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts') && !file.startsWith('generated'))
    .map((file) => join(assembly, file));
  for (const table of tables) files.push(join(here, `${table}.ts`));
  const rows = join(here, 'command-table');
  for (const file of readdirSync(rows)) files.push(join(rows, file));
  return files;
}

/** Time of the last change of any source file, in milliseconds. */
function newestSource(): number {
  return Math.max(...listSources().map((file) => statSync(file).mtimeMs));
}

/** Returns true if this compiled module exists and is newer than all sources of the engine. */
export function isCurrent(moduleFile: string): boolean {
  return existsSync(moduleFile) && statSync(moduleFile).mtimeMs > newestSource();
}

/** The compiled engine. `wide`: with 64-bit addresses. */
export function engineFile(wide: boolean): string {
  return join(here, 'build', wide ? 'engine-wide.wasm' : 'engine.wasm');
}
