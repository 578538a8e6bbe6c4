/** Turns off the parts of V8 whose memory for scripts has no bound. */
import { setFlagsFromString } from 'node:v8';

/** The name of all functions that are compiled from Lua. */
export const compiledName = 'compiledLua';

/** Applies to all threads. Call this only on the main thread, because V8 changes its flags without a lock. */
export function boundCompilerMemory(): void {
  // The optimising compilers needed 500 MiB for a script of 11 KB. The baseline compiler still makes machine code.
  setFlagsFromString(`--maglev-filter=-${compiledName}`);
  setFlagsFromString(`--turbo-filter=-${compiledName}`);
  // This cache keeps the code of dropped scripts through garbage collections, with up to 2 MiB for each.
  setFlagsFromString('--no-compilation-cache');
}
