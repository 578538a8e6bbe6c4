/**
 * Work is only an estimate, and a mistake in that of one command must not let clients block the thread. So calls and
 * transactions also read a clock between their commands.
 */
import {
  CALL_MS_MAX,
  CALL_WORK_MAX,
  CMD_SET,
  isFastCommand,
  UNTIMED_ARGUMENTS_MAX,
  UNTIMED_COMMANDS_MAX,
} from '../generated/constants';
import { Thread } from '../arena-layout';
import { readMonotonicMs } from '../env';

export function startCallClock(thread: Thread): void {
  thread.beganMs = readMonotonicMs();
  thread.untimedCommands = 0;
}

/** Whether the clock must be read after the current command. A reading takes a third of the time of INCR. */
export function mustReadClock(thread: Thread): bool {
  const isFast = thread.argc <= UNTIMED_ARGUMENTS_MAX && (thread.command == CMD_SET || isFastCommand(thread.command));
  if (isFast && ++thread.untimedCommands < UNTIMED_COMMANDS_MAX) return false;
  thread.untimedCommands = 0;
  return true;
}

/** A slow call counts as a full one: it ends, and JavaScript checks its own clock before it serves any connection. */
export function chargeSlowCall(thread: Thread): void {
  if (thread.next < thread.end && !mustReadClock(thread)) return;
  if (readMonotonicMs() - thread.beganMs > <f64>CALL_MS_MAX) thread.work = max(thread.work, CALL_WORK_MAX);
}
