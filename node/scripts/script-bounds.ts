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
    tooSlow: `ERR the script took more than ${cpuMicrosecondsMax / 1000} ms of processor time and was undone: ${advice}`,
    tooLarge: `ERR the script made more than ${mebibytes} MiB of strings and tables and was undone: ${advice}`,
    longArguments: `ERR the arguments of a script may have at most ${mebibytes} MiB`,
  } as const;
}
