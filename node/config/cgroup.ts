/** Reads the memory and CPU limits of the container from its control groups, version 1 or 2. */

export interface ContainerLimits {
  /** Bytes; undefined: unlimited. */
  readonly memoryBytes: number | undefined;
  /** CPU cores, possibly a fraction; undefined: unlimited. */
  readonly cpus: number | undefined;
}

/** Returns the text of a file, or undefined if it can't be read. */
export type ReadFile = (path: string) => string | undefined;

const root = '/sys/fs/cgroup';

/**
 * Returns the smallest limit of the process' own group and of all groups above it, because each of
 * them limits the process. Inside a container, the path of the group is often `/`, or a path that
 * is not mounted.
 */
export function containerLimits(read: ReadFile): ContainerLimits {
  const groups = parseGroups(read('/proc/self/cgroup') ?? '');
  const unified = read(`${root}/cgroup.controllers`) !== undefined;
  if (unified) {
    const up = listAncestors(groups.get('') ?? '/').map((path) => `${root}${path}`);
    return {
      memoryBytes: smallestOf(up.map((path) => memoryOf(read(`${path}/memory.max`)))),
      cpus: smallestOf(up.map((path) => cpuOfPair(read(`${path}/cpu.max`)))),
    };
  }
  const memory = listAncestors(groups.get('memory') ?? '/').map((path) => `${root}/memory${path}`);
  const cpu = listAncestors(groups.get('cpu') ?? '/').flatMap((path) => [
    `${root}/cpu${path}`,
    `${root}/cpu,cpuacct${path}`,
  ]);
  return {
    memoryBytes: smallestOf(memory.map((path) => memoryOf(read(`${path}/memory.limit_in_bytes`)))),
    cpus: smallestOf(
      cpu.map((path) =>
        cpuOfPair(
          [
            read(`${path}/cpu.cfs_quota_us`)?.trim(),
            read(`${path}/cpu.cfs_period_us`)?.trim(),
          ].join(' '),
        ),
      ),
    ),
  };
}

/**
 * Returns the file `memory.stat` of the group of version 2 that enforces this limit. Undefined: there is none,
 * or a larger group also contains other programs.
 */
export function findMemoryStatistics(read: ReadFile, limitBytes: number): string | undefined {
  const own = parseGroups(read('/proc/self/cgroup') ?? '').get('') ?? '/';
  const group = listAncestors(own).find(
    (path) => (memoryOf(read(`${root}${path}/memory.max`)) ?? Infinity) <= limitBytes,
  );
  return group === undefined ? undefined : `${root}${group}/memory.stat`;
}

/**
 * Parses lines like `4:memory:/a/b`. Returns the path for each controller; the controller of
 * version 2 is empty.
 */
function parseGroups(text: string): ReadonlyMap<string, string> {
  const groups = new Map<string, string>();
  for (const line of text.split('\n')) {
    const match = /^\d+:([^:]*):(\/.*)$/.exec(line);
    for (const controller of match?.[1]?.split(',') ?? []) {
      groups.set(controller, match?.[2] ?? '/');
    }
  }
  return groups;
}

/** Returns the path and all paths above it: `/a/b`, `/a` and the empty root. */
function listAncestors(path: string): string[] {
  const parts = path.split('/').filter((part) => part !== '' && part !== '..');
  const paths: string[] = [];
  for (let count = parts.length; count >= 0; count--) {
    paths.push(count === 0 ? '' : `/${parts.slice(0, count).join('/')}`);
  }
  return paths;
}

function memoryOf(text: string | undefined): number | undefined {
  const value = Number(text?.trim() || Number.NaN);
  // Version 1 uses a number near 2^63 for "unlimited", version 2 uses `max`.
  return Number.isFinite(value) && value > 0 && value < 2 ** 60 ? value : undefined;
}

function cpuOfPair(text: string | undefined): number | undefined {
  const [quota, period] = (text ?? '').trim().split(/\s+/).map(Number);
  return quota !== undefined && period !== undefined && quota > 0 && period > 0
    ? quota / period
    : undefined;
}

function smallestOf(values: readonly (number | undefined)[]): number | undefined {
  const present = values.filter((value) => value !== undefined);
  return present.length === 0 ? undefined : Math.min(...present);
}
