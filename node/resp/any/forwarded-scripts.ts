/** The scripts that clients of the port `any` send to leaders. After a failover, only this node may still know them. */
import type { CommandRow } from '../../engine/command-table/command-row.ts';
import type { ForwardedScript, ScriptCache } from '../../scripts/script-cache.ts';
import type { CommandReader } from './command-reader.ts';
import { encodeCommand } from './encode-command.ts';

const shaLength = 40;

/** Remembers and returns the source if the command in the reader contains one. */
export function rememberScript(
  scripts: ScriptCache,
  row: CommandRow,
  reader: CommandReader,
): ForwardedScript | undefined {
  const hasSource = row.name === 'EVAL' || row.name === 'EVAL_RO';
  return hasSource ? scripts.rememberForwarded(reader.argument(1)) : undefined;
}

/** Returns the SHA-1 of the EVALSHA or EVALSHA_RO in the reader. A long argument is cut, but stays invalid. */
export function readSha(reader: CommandReader): string {
  return Buffer.from(reader.argument(1).subarray(0, shaLength + 1)).toString('latin1');
}

/** Turns the EVALSHA or EVALSHA_RO in the reader into the same command with the source. */
export function withSource(row: CommandRow, reader: CommandReader, source: string): Uint8Array {
  const rest = Array.from({ length: reader.count - 2 }, (_, index) => reader.argument(index + 2));
  return encodeCommand([row.name.replace('SHA', ''), Buffer.from(source, 'latin1'), ...rest]);
}
