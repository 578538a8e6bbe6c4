/**
 * Returns how many random cases a test checks, or for how many milliseconds: a quarter of `all`, or
 * `all` with the environment variable `ALL_RUNS=1`. The weekly run of CI sets it.
 */
export function randomRuns(all: number): number {
  return process.env['ALL_RUNS'] === '1' ? all : Math.ceil(all / 4);
}
