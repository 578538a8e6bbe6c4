/** The limits of a script that RDB_SCRIPT_LIMIT_FACTOR multiplies, with their errors. */
import { scriptLimits } from './limits.ts';

export type ScriptBounds = ReturnType<typeof makeScriptBounds>;

const advice = 'do less in one script, or raise scriptLimitFactor and the memory limit';

export function makeScriptBounds(factor: number) {
  const cpuMicrosecondsMax = scriptLimits.cpuMicrosecondsMax * factor;
  const bytesMax = scriptLimits.bytesMax * factor;
  const mebibytes = bytesMax / 2 ** 20;
  return {
    ...{ factor, cpuMicrosecondsMax, bytesMax },
    replyBytesMax: Math.max(scriptLimits.replyBytesMax, bytesMax),
    tooLarge: `ERR the script made more than ${mebibytes} MiB of strings and tables and was undone: ${advice}`,
    longArguments: `ERR the arguments of a script may have at most ${mebibytes} MiB`,
  } as const;
}

/** Returns the processor time of a script that writes, outside of a transaction. */
export function findWritingMicroseconds(
  { cpuMicrosecondsMax }: ScriptBounds,
  promiseMs: number,
): number {
  const { writingMicrosecondsMax, writingPromisesMax } = scriptLimits;
  const harmless = Math.floor(promiseMs * writingPromisesMax) * 1000;
  return Math.max(cpuMicrosecondsMax, Math.min(writingMicrosecondsMax, harmless));
}

export const tooSlowError = (microseconds: number): string =>
  `ERR the script took more than ${microseconds / 1000} ms of processor time and was undone: ${advice}`;
