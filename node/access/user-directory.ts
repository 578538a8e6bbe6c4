/** The users that a data thread knows. It decides who a client is. */
import { createSecretKey } from 'node:crypto';
import { defaultUser, type UserRights } from '@r-db/proto/users.ts';
import { accessLimits } from './limits.ts';
import { LoginLimiter } from './login-limiter.ts';
import { digestPassword, includesDigest } from './passwords.ts';
import { User } from './user.ts';

export interface KnownUser extends UserRights {
  /** Digests of the valid passwords. Empty: nobody can log in. */
  readonly digests: readonly Uint8Array[];
}

/** The users of a node. The main thread copies them to all data threads. */
export interface UserTable {
  /** False: clients need no password, and can do everything. The users can log in with any password. */
  readonly isRequired: boolean;
  /** The key of the digests. */
  readonly key: Uint8Array;
  readonly users: readonly KnownUser[];
}

export const openToAll: UserTable = { isRequired: false, key: new Uint8Array(32), users: [] };

export interface Login {
  readonly name: string;
  readonly password: Uint8Array;
  /** The IP address of the client. */
  readonly address: string;
  /** Monotonic milliseconds. */
  readonly nowMs: number;
  /** The last login of the same connection was the one of this user. Then wrong passwords of other clients don't matter. */
  readonly isRepeated?: boolean;
}

/** Why a login failed. `too-many`: the address is above its limit of wrong passwords. */
export type LoginFailure = 'wrong' | 'too-many';

export class UserDirectory {
  /** The user of connections that have not logged in. */
  readonly guest = new User(defaultUser);
  readonly #users = new Map<string, User>();
  readonly #limiter = new LoginLimiter();
  readonly #onFailure: (failure: LoginFailure) => void;
  #table: UserTable = openToAll;
  #key = createSecretKey(openToAll.key);

  constructor(
    table: UserTable = openToAll,
    onFailure: (failure: LoginFailure) => void = () => undefined,
  ) {
    this.#onFailure = onFailure;
    this.update(table);
  }

  get isRequired(): boolean {
    return this.#table.isRequired;
  }

  /** Whether clients can send a password without a name. */
  get knowsDefaultUser(): boolean {
    return this.#find(defaultUser) !== undefined;
  }

  /** All users by name. Without passwords, this is only `default`. */
  get users(): readonly User[] {
    return this.isRequired ? [...this.#users.values()] : [this.guest];
  }

  /** False: the user has no password, so nobody can log in. */
  isEnabled(name: string): boolean {
    return !this.isRequired || (this.#find(name)?.digests.length ?? 0) > 0;
  }

  /** Applies the new rights to existing connections, too. Those of a removed user can do nothing. */
  update(table: UserTable): void {
    this.#table = table;
    this.#key = createSecretKey(table.key);
    this.guest.setRights(table.isRequired ? undefined : { access: 'Admin', keys: ['*'] });
    const names = new Set(table.isRequired ? table.users.map(({ name }) => name) : []);
    for (const [name, user] of this.#users) {
      if (names.has(name)) continue;
      user.setRights(undefined);
      user.isRemoved = true;
      this.#users.delete(name);
    }
    for (const rights of table.isRequired ? table.users : []) {
      const user = this.#users.get(rights.name) ?? new User(rights.name);
      user.setRights(rights);
      this.#users.set(rights.name, user);
    }
  }

  logIn(login: Login): User | LoginFailure {
    const result = this.#checkPassword(login);
    if (typeof result === 'string') this.#onFailure(result);
    return result;
  }

  /** Takes a few microseconds, whether the user exists or not. */
  #checkPassword({ name, password, address, nowMs, isRepeated }: Login): User | LoginFailure {
    if (!this.isRequired) {
      // As in Redis, a server without passwords accepts `default` with any one.
      return name === defaultUser || this.#find(name) !== undefined ? this.guest : 'wrong';
    }
    const mayTry = isRepeated === true || this.#limiter.mayTry(address, name, nowMs);
    // Long passwords are always checked. Otherwise a stranger could lock out all clients behind a load balancer.
    if (!mayTry && password.length < accessLimits.longPasswordBytes) return 'too-many';
    const digest = digestPassword(this.#key, password);
    const user = this.#users.get(name);
    if (includesDigest(this.#find(name)?.digests ?? [digest], digest) && user !== undefined) {
      return user;
    }
    if (!mayTry) return 'too-many';
    this.#limiter.addFailure(address, name, digest, nowMs);
    return 'wrong';
  }

  #find(name: string): KnownUser | undefined {
    return this.#table.users.find((user) => user.name === name);
  }
}
