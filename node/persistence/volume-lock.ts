/**
 * Ensures that only one process uses a folder. Node.js has no function for file locks, but SQLite
 * uses them: an open exclusive transaction holds the lock, and the system releases it when the
 * process ends, however it ends.
 */

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as wait } from 'node:timers/promises';
import { VolumeError } from './errors.ts';
import { limits } from './limits.ts';

/** Waits a limited time for an earlier process to end. Throws VolumeError if it continues. */
export async function lockFolder(folder: string, waitMs: number = limits.lockMs) {
  mkdirSync(folder, { recursive: true });
  const untilMs = performance.now() + waitMs;
  for (;;) {
    const lock = tryToLock(join(folder, 'lock'));
    if (lock !== undefined) return { [Symbol.dispose]: () => lock.close() };
    if (performance.now() >= untilMs) {
      throw new VolumeError(`another process uses ${folder}: stop it, or choose another folder`);
    }
    await wait(limits.lockPollMs);
  }
}

function tryToLock(path: string): DatabaseSync | undefined {
  let database: DatabaseSync | undefined;
  try {
    database = new DatabaseSync(path, { timeout: 0 });
    // Without a journal, the lock needs no space. So a node with a full disk can start.
    database.exec('PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE');
    return database;
  } catch (error) {
    database?.close();
    const { errcode, message } = error as Error & { errcode?: number };
    if (errcode === sqliteBusy) return undefined;
    if (errcode !== sqliteNoDatabase) {
      throw new VolumeError(`${path} can't be locked: ${message}. Check the disk and this file`);
    }
    throw new VolumeError(`${path} is damaged. It holds no data: delete it while no node runs`);
  }
}

const sqliteBusy = 5;
const sqliteNoDatabase = 26;
