/**
 * The state of the script that this thread runs. A thread runs one script at a time, and always to its
 * end.
 */
import { LuaError, type LuaFunction, type LuaValue, toNumber } from './lua-values.ts';

/** Steps between two looks at the clock. They take about 25 µs. */
export const stepsBetweenChecks = 2048;
/** Calls of Lua functions inside of each other. Each needs up to some KiB of the stack. */
const depthMax = 160;

export const luaState = {
  /** The compiler also reads tables between scripts. No bounds apply then. */
  isRunning: false,
  /** The globals KEYS and ARGV. */
  keys: undefined as LuaValue,
  argv: undefined as LuaValue,
  /** The chunks of `loadstring` and `load`, by their sources. They count towards `bytes`. */
  chunks: undefined as Map<string, LuaFunction> | undefined,
  /** The line that is being executed. */
  line: 0,
  /** Steps until the next look at the clock. Compiled code subtracts them. */
  steps: stepsBetweenChecks,
  /** Steps before the last look at the clock. */
  earlierSteps: 0,
  /** Bytes that the script can still allocate. */
  bytes: 0,
  /** Number of Lua functions that are being executed. */
  depth: 0,
  /** Functions called from this depth can have many arguments on the stack. More than `depthMax`: there are none. */
  wideDepth: depthMax + 1,
  /** Throws an error that the script can't catch if its time is over. */
  checkTime: (): void => {},
  /** Throws an error that the script can't catch. */
  endForMemory: (): never => {
    throw new LuaError('not enough memory');
  },
};

export interface LuaBounds {
  readonly bytes: number;
  readonly checkTime: () => void;
  readonly endForMemory: () => never;
}

/** Called before each script. */
export function beginScript({ bytes, checkTime, endForMemory }: LuaBounds): void {
  luaState.isRunning = true;
  luaState.line = 0;
  luaState.steps = stepsBetweenChecks;
  luaState.earlierSteps = 0;
  luaState.bytes = bytes;
  luaState.depth = 0;
  luaState.wideDepth = depthMax + 1;
  luaState.checkTime = checkTime;
  luaState.endForMemory = endForMemory;
}

/** Called when `steps` is used up. */
export function checkBounds(): void {
  if (!luaState.isRunning) return;
  luaState.earlierSteps = usedSteps();
  luaState.steps = stepsBetweenChecks;
  if (luaState.bytes < 0) luaState.endForMemory();
  luaState.checkTime();
}

/** Called before a call with many arguments. */
export function enterWideCall(): void {
  luaState.wideDepth = Math.min(luaState.wideDepth, luaState.depth);
}

/** Whether the script can have used up much of the stack. Called before each command. */
export function needsStackCheck(): boolean {
  const { depth, wideDepth } = luaState;
  // A call with many arguments from this depth is the current one, or it has ended.
  if (depth <= wideDepth) luaState.wideDepth = depthMax + 1;
  return depth >= wideDepth || depth > 20;
}

/** Returns how many steps the script has taken. */
export function usedSteps(): number {
  return luaState.earlierSteps + stepsBetweenChecks - luaState.steps;
}

/** Counts work that takes longer than a step. */
export function spendSteps(steps: number): void {
  luaState.steps -= steps;
  if (luaState.steps < 0) checkBounds();
}

/** As `toNumber`. It counts the steps to parse a string. */
export function convertToNumber(value: LuaValue): number | undefined {
  if (typeof value === 'string') spendSteps(4 + (value.length >> 3));
  return toNumber(value);
}

/**
 * As `text.replace(pattern, change)`. But it counts steps, so a script can't hold up its thread with many matches.
 * `pattern` is global, and never matches an empty text.
 */
export function replaceEach(
  text: string,
  pattern: RegExp,
  change: (match: RegExpExecArray) => string,
): string {
  let changed = '';
  let copied = 0;
  pattern.lastIndex = 0;
  for (let match = pattern.exec(text); match !== null; match = pattern.exec(text)) {
    spendSteps(8);
    const end = pattern.lastIndex;
    changed += text.slice(copied, match.index) + change(match);
    copied = end;
    // `change` can use the same pattern.
    pattern.lastIndex = end;
  }
  return copied === 0 ? text : changed + text.slice(copied);
}

/** Called before a string of this length is made. */
export function spendBytes(bytes: number): void {
  luaState.bytes -= bytes;
  if (luaState.bytes < 0) luaState.endForMemory();
  if (bytes > 256) spendSteps(bytes >> 6);
}

/** Called for a string that is made of another one. The steps of a script limit how many short ones it makes. */
export function spendCopy({ length }: string): void {
  if (length > 256) spendBytes(length);
}

/** The lines from which the current functions were called. */
const callerLines = new Int32Array(depthMax + 1);

export function enterFunction(): void {
  const depth = ++luaState.depth;
  if (depth > depthMax) throwError('stack overflow');
  callerLines[depth] = luaState.line;
  if (--luaState.steps < 0) checkBounds();
}

/** Returns the line from which the current function was called; 0: a library has called it. */
export function callerLine(): number {
  return callerLines[luaState.depth] ?? 0;
}

/** Returns the start of an error message. A library function that `pcall` calls has the line 0. */
export function linePrefix(line: number): string {
  return line === 0 ? '' : `user_script:${line}: `;
}

/** Throws an error with the position of the current line. */
export function throwError(message: string): never {
  throw new LuaError(linePrefix(luaState.line) + message);
}

export function throwArgument(index: number, name: string, problem: string): never {
  throwError(`bad argument #${index} to '${name}' (${problem})`);
}

/** V8 reports a full stack as a SyntaxError if it notices that while it compiles a regular expression. */
export function isStackOverflow(error: unknown): boolean {
  if (error instanceof SyntaxError) return error.message.endsWith(': Stack overflow');
  return error instanceof RangeError && error.message.includes('call stack');
}
