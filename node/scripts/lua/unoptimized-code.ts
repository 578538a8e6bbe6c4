/**
 * Keeps the optimising compilers of V8 away from scripts. They work on other threads, and their time and memory
 * have no bound. For a script of 11 KB, they needed 500 MiB. The baseline compiler still makes machine code.
 */
import { setFlagsFromString } from 'node:v8';

/** The name of all functions that are compiled from Lua. */
export const compiledName = 'compiledLua';

/** Applies to all threads. Call this only on the main thread, because V8 changes its flags without a lock. */
export function forbidOptimizingScripts(): void {
  setFlagsFromString(`--maglev-filter=-${compiledName}`);
  setFlagsFromString(`--turbo-filter=-${compiledName}`);
}
