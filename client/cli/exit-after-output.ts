import { setImmediate as nextTurn } from 'node:timers/promises';
import { exitCodes } from './exit-codes.ts';

let outputError: Error | undefined;

/**
 * Ends the process with `process.exitCode`, once pipes have taken all output. A program can't wait
 * until nothing is open, because grpc-js never cancels an attempt to connect. If a host drops
 * packets, such an attempt takes two minutes.
 */
export async function exitAfterOutput(): Promise<never> {
  for (const stream of [process.stdout, process.stderr]) {
    if (stream.writableLength > 0) await new Promise((resolve) => stream.write('', resolve));
  }
  // A stream emits its error in a later tick.
  await nextTurn();
  if (outputError !== undefined) {
    process.stderr.write(`rdb: standard output is incomplete: ${outputError.message}\n`);
    process.exitCode ||= exitCodes.failed;
  }
  process.exit();
}

/**
 * A reader such as `head` can close its pipe early. That must change neither the work nor the exit code.
 * After other errors, such as a full disk, the work also continues, but `exitAfterOutput` reports a failure.
 */
export function ignoreClosedOutput(): void {
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') outputError ??= error;
  });
  process.stderr.on('error', () => undefined);
}
