/**
 * Plans the rights of users while pods have passwords from different Secrets. No password gets more
 * rights than the last spec that named it gave. Pure.
 */
import { parseUsers, type UserRights, userLimits } from '@r-db/proto/users.ts';
import type { Context } from '../reconcile-context.ts';
import {
  authenticationOf,
  mountedPasswords,
  type PasswordSource,
  usersEntry,
  usersOf,
} from '../specs/passwords.ts';
import { intersectRights } from './intersect-rights.ts';
import type { Rollout } from './shared-settings.ts';

/** A password, and the most that it can allow. Without rights, it is revoked. */
export interface Grant extends PasswordSource {
  readonly rights: UserRights | undefined;
}

interface UserPlan {
  /** The content of `RDB_USERS`. */
  readonly setting: string | undefined;
  /** For the next plan, because the setting has only the common rights of a user's passwords. */
  readonly grants: readonly Grant[];
}

export function planUsers(context: Context, rollout: Rollout): UserPlan {
  const { cluster, podSpecs, wanted } = rollout;
  const users = authenticationOf(cluster) === 'Password' ? usersOf(cluster) : cluster.spec.users;
  const wantedRights = rightsIn(wanted);
  const named = (users ?? []).map(({ name: user, passwordSecret }) => ({
    user,
    ...passwordSecret,
    rights: wantedRights.find(({ name }) => name === user),
  }));
  const old = findOldGrants(context, rollout, named);
  if (old.length === 0) return { setting: wanted[usersEntry], grants: named };
  // Authentication is being turned off, but clients of the old pods must still log in.
  if (named.length === 0) {
    const isKnown = old.some(({ rights }) => rights !== undefined);
    const restored = isKnown ? formatCommonRights(old) : wanted[usersEntry];
    return { setting: rollout.current[usersEntry] ?? restored, grants: old };
  }
  const stays = ({ user }: PasswordSource) => named.some((one) => one.user === user);
  // An invalid password stops the rollout. Then nobody could log in to a pod whose users all go.
  const keepsRemoved =
    context.findings.passwordProblems.length > 0 &&
    podSpecs.map(mountedPasswords).some((mounted) => mounted.length > 0 && !mounted.some(stays));
  const kept = old.map((one) => (keepsRemoved || stays(one) ? one : { ...one, rights: undefined }));
  const grants = [...kept, ...named];
  return { setting: formatCommonRights(grants), grants };
}

/** Finds the mounted passwords that the spec no longer names. A new operator has only the ConfigMap. */
function findOldGrants(
  { tools }: Context,
  { cluster, podSpecs, current }: Rollout,
  named: readonly Grant[],
): Grant[] {
  const known = bySource(tools.history.knownGrants(cluster.metadata.uid));
  const currentRights = rightsIn(current);
  const mounted = bySource(podSpecs.flatMap(mountedPasswords));
  for (const id of bySource(named).keys()) mounted.delete(id);
  return [...mounted].map(
    ([id, source]) =>
      known.get(id) ?? {
        ...source,
        rights: currentRights.find(({ name }) => name === source.user),
      },
  );
}

function formatCommonRights(grants: readonly Grant[]): string {
  const common = [...Map.groupBy(grants, ({ user }) => user).values()].flatMap((own) => {
    const all = own.flatMap(({ rights }) => rights ?? []);
    if (all.length < own.length) return [];
    return all.reduce((before, after) => intersectRights({ before, after }));
  });
  return JSON.stringify(common.slice(0, userLimits.usersMax));
}

function bySource<T extends PasswordSource>(sources: readonly T[]): Map<string, T> {
  return new Map(sources.map((one) => [`${one.user}/${one.name}/${one.key}`, one]));
}

function rightsIn(files: Rollout['current']): readonly UserRights[] {
  const users = parseUsers(files[usersEntry] ?? '');
  return typeof users === 'string' ? [] : users;
}
