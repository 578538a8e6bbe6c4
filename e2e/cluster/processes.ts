/**
 * Manages the servers of the cluster, which keep running after the command that starts them. Each
 * is identified by its process ID *and* its start time. So a signal never reaches another process
 * that got the same ID later.
 */
import { spawn } from 'node:child_process';
import { openSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { inState, inside, type Layout } from './layout.ts';
import { processEndMs, shownLogLinesMax } from './limits.ts';
import { waitUntil } from './run-command.ts';

export interface KnownProcess {
  readonly pid: number;
  /** Clock ticks since the start of the machine: field 22 of /proc/PID/stat. */
  readonly startTime: string;
}

/**
 * Starts a server in a namespace. It keeps running after this process. Its output goes to
 * `log/<name>.log`.
 */
export function startServer(
  layout: Layout,
  name: string,
  namespace: string,
  command: readonly string[],
): void {
  const [file, ...args] = [...inside(namespace), ...command];
  if (file === undefined) throw new RangeError('a command has at least one word');
  const log = openSync(inState.log(layout, name), 'a');
  const child = spawn(file, args, { detached: true, stdio: ['ignore', log, log], cwd: '/' });
  // If the tool is missing, the server does not run. The name of its log file shows which one it
  // is.
  child.on('error', (error) => writeFileSync(inState.log(layout, name), `${error.message}\n`));
  if (child.pid === undefined) return;
  child.unref();
  const known: KnownProcess = { pid: child.pid, startTime: startTimeOf(child.pid) ?? '' };
  writeFileSync(inState.process(layout, name), JSON.stringify(known));
}

/** Returns the process of the server, or undefined if it does not run. */
export function serverProcess(layout: Layout, name: string): KnownProcess | undefined {
  let known: KnownProcess;
  try {
    known = JSON.parse(readFileSync(inState.process(layout, name), 'utf8')) as KnownProcess;
  } catch {
    return undefined;
  }
  return isAlive(known) ? known : undefined;
}

export function serverNames(layout: Layout): readonly string[] {
  try {
    return readdirSync(join(layout.state, 'pids')).map((file) => file.replace(/\.json$/, ''));
  } catch {
    return [];
  }
}

/** Returns a text for each server that has ended, with the end of its log. */
export function describeEndedServers(layout: Layout): readonly string[] {
  return serverNames(layout)
    .filter((name) => serverProcess(layout, name) === undefined)
    .map((name) => {
      const lines = readFileSync(inState.log(layout, name), 'utf8').trimEnd().split('\n');
      return [`${name} has ended:`, ...lines.slice(-shownLogLinesMax)].join('\n');
    });
}

/** Sends a signal to a server. Returns false if it does not run. */
export function signalServer(layout: Layout, name: string, signal: NodeJS.Signals): boolean {
  const known = serverProcess(layout, name);
  if (known === undefined) return false;
  process.kill(known.pid, signal);
  return true;
}

/**
 * Kills servers. Their data is deleted with the cluster, and a normal end of the API server would
 * wait for its clients. Servers that have ended already are only removed from the list.
 */
export async function endServers(layout: Layout, names: readonly string[]): Promise<void> {
  await endProcesses(names.flatMap((name) => serverProcess(layout, name) ?? []));
  for (const name of names) rmSync(inState.process(layout, name), { force: true });
}

/** Kills processes and waits until they have ended. */
export async function endProcesses(processes: readonly KnownProcess[]): Promise<void> {
  for (const known of processes) {
    try {
      if (isAlive(known)) process.kill(known.pid, 'SIGKILL');
    } catch {
      // It has ended.
    }
  }
  await waitUntil('killed processes end', processEndMs, () => !processes.some(isAlive));
}

export function isAlive(known: KnownProcess): boolean {
  return known.startTime !== '' && startTimeOf(known.pid) === known.startTime;
}

/** Returns undefined if the process does not exist or is a zombie. */
export function startTimeOf(pid: number): string | undefined {
  let stat: string;
  try {
    stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  } catch {
    return undefined;
  }
  // The name can contain spaces and brackets. So the fields are counted after the last closing
  // bracket.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return fields[0] === 'Z' || fields[0] === 'X' ? undefined : fields[19];
}

/** Returns the processes whose command line contains `text`. */
export function processesWith(text: string): readonly KnownProcess[] {
  const found: KnownProcess[] = [];
  for (const entry of readdirSync('/proc')) {
    const pid = Number(entry);
    if (!Number.isInteger(pid) || pid === process.pid) continue;
    try {
      if (!readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(text)) continue;
    } catch {
      continue; // It has ended.
    }
    const startTime = startTimeOf(pid);
    if (startTime !== undefined) found.push({ pid, startTime });
  }
  return found;
}
