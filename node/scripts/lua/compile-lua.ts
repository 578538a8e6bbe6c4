/**
 * Compiles a Lua 5.1 script to a JavaScript function. docs/adr/0014 explains the choice, and why the generated
 * code is safe.
 */
import { scriptLimits } from '../limits.ts';
import { operators } from './lua-operators.ts';
import { isStackOverflow } from './lua-state.ts';
import { StatementCompiler } from './lua-statements.ts';
import type { LuaTable } from './lua-table.ts';
import { LuaError, type LuaResult, type LuaValue, SourceLimitError } from './lua-values.ts';

/** A compiled script. The first two arguments are its globals KEYS and ARGV. */
export type LuaChunk = (keys: LuaValue, argv: LuaValue, ...values: LuaValue[]) => LuaResult;

const operatorNames = Object.keys(operators).join(',');

/**
 * `source` has one character for each byte. `globals` must not change later. Throws `LuaError` with a message
 * if the source is wrong.
 */
export function compileLua(source: string, globals: LuaTable): LuaChunk {
  requireShortSource(source);
  try {
    const compiler = new StatementCompiler(source, globals);
    const chunk = compiler.compileChunk();
    const { constants } = compiler;
    const names = constants.map((_, at) => `k${at}`).join(',');
    const code = `'use strict';const {${operatorNames}}=operators;const [${names}]=constants;return ${chunk}`;
    return new Function('operators', 'constants', code)(operators, constants) as LuaChunk;
  } catch (error) {
    if (!isStackOverflow(error)) throw error;
    throw new LuaError('user_script:1: chunk has too many syntax levels');
  }
}

/** Throws `LuaError` if a source is too long. Compiling can't be interrupted. */
export function requireShortSource(source: string): void {
  const { sourceBytesMax } = scriptLimits;
  if (source.length > sourceBytesMax) {
    throw new SourceLimitError(1, `${sourceBytesMax} bytes`);
  }
}
