import { defaultUser } from '@r-db/proto/users.ts';
import { accessLimits } from '../../access/limits.ts';
import type { Call, ServerCommand } from './command.ts';

const wrongPassword = 'WRONGPASS invalid username-password pair or user is disabled.';
const tooMany = `ERR too many wrong passwords from this address: try again in ${Math.ceil(1 / accessLimits.failuresPerSecond)} s`;

/** Makes a user the user of this connection. Returns the error if the password is wrong. */
export function logIn(
  { connection, services }: Call,
  name: Buffer,
  password: Buffer,
): string | undefined {
  const { client } = connection;
  const { users, clock } = services;
  const result = users.logIn({
    name: name.toString('latin1'),
    password,
    address: client.address.slice(0, client.address.lastIndexOf(':')),
    nowMs: clock.monotonicMs(),
  });
  if (typeof result !== 'string') {
    client.endLoginWait?.();
    if (client.isSentinel) return undefined;
    client.user = result;
    if (result.database !== undefined) connection.settings.setDatabase(result.database);
    return undefined;
  }
  return result === 'too-many' ? tooMany : wrongPassword;
}

/** AUTH [username] password */
export const auth: ServerCommand = {
  name: 'AUTH',
  arity: -2,
  run: (call) => {
    const { arguments: given, services, reply } = call;
    if (given.length > 3) return reply.error('ERR syntax error');
    const { isRequired, knowsDefaultUser } = services.users;
    if (given.length === 2 && !isRequired && !knowsDefaultUser) {
      return reply.error(
        'ERR AUTH <password> called without any password configured for the default user. ' +
          'Are you sure your configuration is correct?',
      );
    }
    const name = given.length === 2 ? Buffer.from(defaultUser) : (given[1] as Buffer);
    const problem = logIn(call, name, given.at(-1) as Buffer);
    return problem === undefined ? reply.ok() : reply.error(problem);
  },
};
