import { spawn } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { CommandFailed } from './errors.ts';
import { outputBytesMax, pauseFactor, pollMs, pollMsMax } from './limits.ts';

export interface RunOptions {
  readonly input?: string | Uint8Array;
  readonly directory?: string;
  readonly environment?: NodeJS.ProcessEnv;
  readonly signal?: AbortSignal;
}

export interface Ran {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * Runs a tool to its end and returns its exit code and output. Rejects only if it can't be
 * started.
 */
export function tryCommand(command: readonly string[], options: RunOptions = {}): Promise<Ran> {
  const [file, ...args] = command;
  if (file === undefined) throw new RangeError('a command has at least one word');
  return new Promise((resolve, reject) => {
    const child = spawn(file, args, {
      cwd: options.directory,
      env: options.environment,
      signal: options.signal,
      stdio: ['pipe', 'pipe', 'pipe'],
    });
    const stdout = gather(child.stdout);
    const stderr = gather(child.stderr);
    child.on('error', reject);
    child.on('close', (code, signal) => {
      resolve({ code: code ?? (signal === null ? 1 : 128), stdout: stdout(), stderr: stderr() });
    });
    // A tool may end before it has read its input. Its exit code decides.
    child.stdin.on('error', () => {});
    child.stdin.end(options.input);
  });
}

/** Runs a tool and returns its output. Throws CommandFailed unless the exit code is 0. */
export async function runCommand(
  command: readonly string[],
  options: RunOptions = {},
): Promise<string> {
  const ran = await tryCommand(command, options);
  if (ran.code !== 0) throw new CommandFailed(command, ran.code, ran.stderr || ran.stdout);
  return ran.stdout;
}

/** Runs a tool on our own terminal and returns its exit code. */
export function runInTerminal(
  command: readonly string[],
  options: RunOptions = {},
): Promise<number> {
  const [file, ...args] = command;
  if (file === undefined) throw new RangeError('a command has at least one word');
  return new Promise((resolve, reject) => {
    const child = spawn(file, args, {
      cwd: options.directory,
      env: options.environment,
      stdio: 'inherit',
    });
    child.on('error', reject);
    child.on('close', (code, signal) => resolve(code ?? (signal === null ? 1 : 128)));
  });
}

/**
 * Checks `condition` repeatedly until it returns true. A text explains what is missing. Throws an
 * error with that text at the deadline. A slow check gets a longer pause, so that it leaves the
 * processors to the work that it awaits.
 */
export async function waitUntil(
  what: string,
  deadlineMs: number,
  condition: () => Promise<boolean | string> | boolean | string,
): Promise<void> {
  const end = performance.now() + deadlineMs;
  for (;;) {
    const begin = performance.now();
    const holds = await condition();
    if (holds === true) return;
    if (performance.now() > end) {
      const missing = typeof holds === 'string' ? ` (${holds})` : '';
      throw new Error(`${what}: not within ${deadlineMs / 1000} s${missing}`);
    }
    await sleep(Math.min(pollMs + pauseFactor * (performance.now() - begin), pollMsMax));
  }
}

function gather(stream: NodeJS.ReadableStream): () => string {
  const chunks: Buffer[] = [];
  let bytes = 0;
  stream.on('data', (chunk: Buffer) => {
    bytes += chunk.length;
    if (bytes <= outputBytesMax) chunks.push(chunk);
  });
  return () => Buffer.concat(chunks).toString('utf8');
}
