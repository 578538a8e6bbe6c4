/** A user, and what it can do. All connections of a user share one object, so changes apply at once. */
import type { AccessLevel, UserRights } from '@r-db/proto/users.ts';
import { type CommandRow, canWrite } from '../engine/command-table/command-row.ts';
import { KeyPatterns } from './key-patterns.ts';

/** Commands that concern keys which they don't name. */
const wholeDatabase: ReadonlySet<string> = new Set(['FLUSHALL', 'FLUSHDB', 'MONITOR']);
/** Commands that concern other databases than the selected one. */
const allDatabases: ReadonlySet<string> = new Set(['FLUSHALL', 'MONITOR', 'MOVE']);

/** Counts the changes of the rights of all users. */
let revisions = 0;

export class User {
  readonly name: string;
  /** This is final. If the name returns, it belongs to another object. */
  isRemoved = false;
  #access: AccessLevel = 'ReadOnly';
  #keys: readonly string[] = [];
  #database: number | undefined;
  #patterns = new KeyPatterns([]);
  #hasAllKeys = false;
  #isLoggedIn = false;
  #isUnlimited = false;
  #fingerprint = '';
  #revision = 0;

  constructor(name: string) {
    this.name = name;
  }

  /** False: the client has not logged in, or the user was removed. */
  get isLoggedIn(): boolean {
    return this.#isLoggedIn;
  }

  /** True: the user can run all commands with all keys, so nothing is checked. */
  get isUnlimited(): boolean {
    return this.#isUnlimited;
  }

  get isAdmin(): boolean {
    return this.#isLoggedIn && this.#access === 'Admin';
  }

  get hasAllKeys(): boolean {
    return this.#hasAllKeys;
  }

  /** The patterns of its keys. Undefined: it can access all keys. */
  get limitedKeys(): readonly string[] | undefined {
    return this.#hasAllKeys ? undefined : this.#keys;
  }

  /** The only database of the user. A login selects it. Undefined: the user can choose any. */
  get database(): number | undefined {
    return this.#database;
  }

  /** Changes if the rights change. It never repeats, even if earlier rights return. */
  get revision(): number {
    return this.#revision;
  }

  /** Undefined: the user can do nothing. */
  setRights(rights: Omit<UserRights, 'name'> | undefined): void {
    const { access, keys } = rights ?? { access: 'ReadOnly', keys: [] };
    this.#access = access;
    this.#keys = keys;
    this.#database = rights?.database;
    this.#patterns = new KeyPatterns(keys);
    this.#hasAllKeys = keys.includes('*');
    this.#isLoggedIn = rights !== undefined;
    this.#isUnlimited = this.isAdmin && this.#hasAllKeys && this.#database === undefined;
    const fingerprint = JSON.stringify([this.#isLoggedIn, access, keys, this.#database]);
    if (fingerprint !== this.#fingerprint) this.#revision = ++revisions;
    this.#fingerprint = fingerprint;
  }

  /** `subcommand`: the second word in upper case, for commands that have subcommands. */
  mayRun(row: CommandRow, subcommand: string): boolean {
    if (!this.#hasAllKeys && wholeDatabase.has(row.name)) return false;
    if (this.#database !== undefined && allDatabases.has(row.name)) return false;
    if (this.#access === 'Admin') return true;
    if (isAdminCommand(row, subcommand)) return false;
    return this.#access === 'ReadWrite' || !canWrite(row);
  }

  get mayWrite(): boolean {
    return this.#isLoggedIn && this.#access !== 'ReadOnly';
  }

  mayUseDatabase(database: number | undefined): boolean {
    return this.#database === undefined || this.#database === database;
  }

  mayAccess(key: Uint8Array): boolean {
    return this.#hasAllKeys || this.#patterns.matches(key);
  }

  /** The rights in the syntax of `ACL SETUSER`. */
  get commandRules(): string {
    const denied = {
      Admin: '',
      ReadWrite: ' -@admin',
      ReadOnly: ' -@admin -@write -eval -evalsha',
    }[this.#access];
    const commands = new Set([
      ...(this.#hasAllKeys ? [] : wholeDatabase),
      ...(this.#database === undefined ? [] : allDatabases),
    ]);
    // The category @admin contains it.
    if (this.#access !== 'Admin') commands.delete('MONITOR');
    return `+@all${denied}${[...commands].map((name) => ` -${name.toLowerCase()}`).join('')}`;
  }

  get keyRules(): string {
    return this.#keys.map((pattern) => `~${pattern}`).join(' ');
  }
}

/** Whether a command is in the category `@admin`. */
export function isAdminCommand(row: CommandRow, subcommand: string): boolean {
  if (row.flags.includes('admin')) return true;
  return row.adminSubcommands === 'all'
    ? subcommand !== 'HELP'
    : row.adminSubcommands.includes(subcommand);
}
