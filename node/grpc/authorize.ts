/** Finds out who sends a gRPC call, and what this user may do. */
import type { Metadata } from '@grpc/grpc-js';
import type { OperationError } from '@r-db/proto/generated/rdb/v1/errors.ts';
import type { User } from '../access/user.ts';
import { CallError } from './calls.ts';
import type { GrpcContext } from './grpc-context.ts';
import { operationError } from './status.ts';

type LoginContext = Pick<GrpcContext, 'users' | 'clock'>;

interface Call {
  readonly metadata: Metadata;
  /** The connection of the call. */
  readonly connection?: object | undefined;
  getPeer(): string;
}

/** The users of the calls that have begun, so that each call logs in once. */
const callers = new WeakMap<Metadata, User>();
/** The user of the last login of each connection, if the password was right. */
const lastUsers = new WeakMap<object, User>();

/**
 * Returns the user of a call. Throws CallError if the metadata `authorization` has no valid name and
 * password, in the format of HTTP (`Basic …`).
 */
export function userOf(context: LoginContext, call: Call): User {
  if (!context.users.isRequired) return context.users.guest;
  const user = callers.get(call.metadata) ?? logIn(context, call);
  callers.set(call.metadata, user);
  return user;
}

/**
 * Each call has a password. So other clients with the same address and a wrong password must not stop a connection
 * that has logged in.
 */
function logIn({ users, clock }: LoginContext, call: Call): User {
  const [given = ''] = call.metadata.get('authorization');
  const encoded = /^basic +([A-Za-z0-9+/=]+)$/i.exec(given.toString())?.[1];
  if (encoded === undefined) {
    throw new CallError(
      operationError(
        'UNAUTHENTICATED',
        'the metadata "authorization" must have a name and a password',
      ),
    );
  }
  const login = Buffer.from(encoded, 'base64');
  const colon = login.indexOf(':');
  const peer = call.getPeer();
  const { connection = call } = call;
  const name = login.toString('latin1', 0, Math.max(0, colon));
  const isRepeated = lastUsers.get(connection)?.name === name;
  lastUsers.delete(connection);
  const user = users.logIn({
    ...{ name, isRepeated },
    password: login.subarray(colon + 1),
    address: peer.slice(0, peer.lastIndexOf(':')),
    nowMs: clock.monotonicMs(),
  });
  if (user === 'wrong') {
    throw new CallError(operationError('UNAUTHENTICATED', 'the name or the password is wrong'));
  }
  if (user === 'too-many') {
    const message = 'too many wrong passwords from this address: try again later';
    throw new CallError(operationError('UNAUTHENTICATED', message));
  }
  lastUsers.set(connection, user);
  return user;
}

/** Returns the error if a call has no valid login. */
export function findLoginProblem(context: LoginContext, call: Call): OperationError | undefined {
  try {
    userOf(context, call);
    return undefined;
  } catch (error) {
    if (error instanceof CallError) return error.error;
    throw error;
  }
}

/** Throws CallError unless the call has a valid login, and its user still exists. */
export function requireUser(context: LoginContext, call: Call): void {
  const user = userOf(context, call);
  if (!user.isLoggedIn) throw new CallError(removedUserError(user));
}

function removedUserError({ name }: User): OperationError {
  return operationError('UNAUTHENTICATED', `there is no user ${name}`);
}

/** Throws CallError unless the user may change the cluster. */
export function requireAdmin(context: GrpcContext, call: Call): void {
  const user = userOf(context, call);
  if (user.isAdmin) return;
  throw new CallError(
    operationError('PERMISSION_DENIED', `user ${user.name} needs the access level Admin`),
  );
}

/** Throws CallError unless the user may change the cluster and access all keys. */
export function requireAllRights(context: GrpcContext, call: Call): void {
  const user = userOf(context, call);
  if (user.isUnlimited) return;
  const message = `user ${user.name} needs the access level Admin and all keys of all databases`;
  throw new CallError(operationError('PERMISSION_DENIED', message));
}

/** Returns the error if the user may not run an operation. */
export function findRightsProblem(
  user: User,
  { key, writes }: { readonly key: Uint8Array; readonly writes: boolean },
): OperationError | undefined {
  if (user.isUnlimited) return undefined;
  const problem = findDatabaseProblem(user);
  if (problem !== undefined) return problem;
  if (writes && !user.mayWrite) {
    return operationError('PERMISSION_DENIED', `user ${user.name} may only read`);
  }
  return user.mayAccess(key)
    ? undefined
    : operationError('PERMISSION_DENIED', `user ${user.name} may not use this key`);
}

/** Returns the user of a call. Throws CallError unless it may use database 0. */
export function requireDatabase(context: GrpcContext, call: Call): User {
  const user = userOf(context, call);
  const problem = findDatabaseProblem(user);
  if (problem !== undefined) throw new CallError(problem);
  return user;
}

/** gRPC has only database 0. */
function findDatabaseProblem(user: User): OperationError | undefined {
  const { name, database } = user;
  if (!user.isLoggedIn) return removedUserError(user);
  if (user.mayUseDatabase(0)) return undefined;
  const message = `user ${name} may only use database ${database}, which needs the Redis protocol`;
  return operationError('PERMISSION_DENIED', message);
}
