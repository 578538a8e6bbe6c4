/**
 * Ends the process with `process.exitCode`, once pipes have taken all output. A program can't wait
 * until nothing is open, because grpc-js never cancels an attempt to connect. If a host drops
 * packets, such an attempt takes two minutes.
 */
export async function exitAfterOutput(): Promise<never> {
  for (const stream of [process.stdout, process.stderr]) {
    if (stream.writableLength > 0) await new Promise((resolve) => stream.write('', resolve));
  }
  process.exit();
}

/** A reader such as `head` can close its pipe early. That must change neither the work nor the exit code. */
export function ignoreClosedOutput(): void {
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') throw error;
  });
  process.stderr.on('error', () => undefined);
}
