/**
 * Creates the Secret `<cluster>-auth` with a generated password, and finds users without a valid
 * password.
 */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { parsePasswords } from '@r-db/proto/passwords.ts';
import { userLimits } from '@r-db/proto/users.ts';
import { checkOwnership, tryWrite } from '../apply-object.ts';
import type { KubernetesObject } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import { eachBounded, isApiError } from '../object-api.ts';
import { objectNames } from '../object-names.ts';
import type { SpecUser } from '../rdbcluster.ts';
import type { Context } from '../reconcile-context.ts';
import { buildOwnedObject } from '../specs/owned-object.ts';
import { hasGeneratedPassword, passwordEntry, usersOf } from '../specs/passwords.ts';

export async function ensurePasswords(context: Context): Promise<void> {
  const { cluster, findings } = context;
  if (hasGeneratedPassword(cluster)) await ensureGeneratedPassword(context);
  const problems = new Map<string, string>();
  await eachBounded(usersOf(cluster), limits.requestsAtOnce, async (user) => {
    const problem = await findProblem(context, user);
    if (problem !== undefined) problems.set(user.name, problem);
  });
  // In the order of the spec, so that the condition doesn't change without need.
  findings.passwordProblems.push(
    ...usersOf(cluster).flatMap(({ name }) => problems.get(name) ?? []),
  );
}

/** The Secret is never changed. So a person can put another password into it. */
async function ensureGeneratedPassword(context: Context): Promise<void> {
  const { cluster, tools } = context;
  const { namespace } = cluster.metadata;
  const name = objectNames(cluster.metadata.name).authSecret;
  await tryWrite(context, { kind: 'Secret', metadata: { name } }, async () => {
    const known = await tools.api.get(resourceTypes.Secret, { namespace, name });
    if (known !== undefined) {
      checkOwnership(context, resourceTypes.Secret, known);
      return;
    }
    try {
      await tools.api.create(resourceTypes.Secret, buildSecret(context, name));
    } catch (error) {
      if (!isApiError(error, 'AlreadyExists')) throw error;
    }
  });
}

function buildSecret({ cluster, tools }: Context, name: string): KubernetesObject {
  const { metadata, ...parts } = buildOwnedObject(cluster, {
    ...{ apiVersion: 'v1', kind: 'Secret', name, component: 'auth', body: {} },
  });
  // A hash of the content would help to guess the password.
  const { annotations: _, ...named } = metadata;
  const password = Buffer.from(tools.randomHex(16)).toString('base64');
  return { ...parts, metadata: named, data: { [passwordEntry]: password } };
}

async function findProblem(
  { cluster, tools }: Context,
  { name: user, passwordSecret: { name, key } }: SpecUser,
): Promise<string | undefined> {
  const { namespace } = cluster.metadata;
  const secret = await tools.api.get(resourceTypes.Secret, { namespace, name });
  const place = `The password of user ${user} in Secret ${name}`;
  if (secret === undefined) return `${place} is missing: create the Secret with the key ${key}`;
  // The key can be a name such as `constructor`.
  const text = new Map(Object.entries(secret.data ?? {})).get(key);
  if (text === undefined) return `${place} is missing: the Secret has no key ${key}`;
  const passwords = parsePasswords(Buffer.from(text, 'base64').toString('utf8'));
  if (typeof passwords !== 'string') return undefined;
  const { passwordBytesMax, passwordsMax } = userLimits;
  return `${place} ${passwords}: key ${key} must contain 1 to ${passwordBytesMax} bytes of text on each of at most ${passwordsMax} lines`;
}
