/**
 * Defines who can log in to a cluster, and how the passwords get into the pods. The kubelet mounts the
 * Secrets, so changed passwords need no restart, and the operator puts them nowhere.
 */
import type { V1PodTemplateSpec, V1Volume } from '@kubernetes/client-node';
import { defaultUser, type UserRights } from '@r-db/proto/users.ts';
import type { JsonObject } from '../canonical-json.ts';
import type { KubernetesObject } from '../kubernetes-objects.ts';
import { objectNames, passwordsDirectory } from '../object-names.ts';
import type { Observed } from '../observe-cluster.ts';
import type { Authentication, RDbCluster, SpecUser } from '../rdbcluster.ts';
import type { Delivery } from './settings-mounts.ts';

/** Key of the generated password in its Secret. */
export const passwordEntry = 'password';
export const usersEntry = 'RDB_USERS';
const volumeName = 'passwords';

/** The parts of a cluster that determine who can log in. */
type Settled = Pick<RDbCluster, 'spec' | 'status'>;

/**
 * Returns the effective value. Without users and without the field, a cluster keeps what it has
 * (`keepAuthentication`).
 */
export function authenticationOf({ spec, status }: Settled): Authentication {
  if (spec.authentication !== undefined) return spec.authentication;
  return (spec.users ?? []).length > 0 ? 'Password' : (status?.authentication ?? 'Disabled');
}

/**
 * Completes the status of a cluster whose operator hasn't written it yet. A new cluster requires
 * passwords. One that an older operator has created continues without them, because its clients have
 * none.
 */
export function keepAuthentication(
  cluster: RDbCluster,
  { statefulSet, nodes }: Pick<Observed, 'statefulSet' | 'nodes'>,
): RDbCluster {
  const { status } = cluster;
  if (status?.authentication !== undefined) return cluster;
  // The StatefulSet can be missing for a moment. Then only a status without the field shows the older operator.
  const isOld =
    statefulSet === undefined ? status?.conditions !== undefined : !mountsPasswords(statefulSet);
  // After a downgrade of the operator, only the pods still show that the cluster had passwords.
  const hadPasswords = nodes.some(({ pod }) => mountedPasswords(pod?.spec ?? {}).length > 0);
  const authentication = isOld && !hadPasswords ? 'Disabled' : 'Password';
  return { ...cluster, status: { ...status, authentication } };
}

function mountsPasswords({ spec }: KubernetesObject): boolean {
  const template = spec?.['template'] as V1PodTemplateSpec | undefined;
  return template?.spec?.volumes?.some(({ name }) => name === volumeName) === true;
}

/** A user, with the name and the key of the Secret that has the password. */
export interface PasswordSource {
  readonly user: string;
  readonly name: string;
  readonly key: string;
}

/** Returns the name and the key of the Secret of each user, in pods with this spec. */
export function mountedPasswords(podSpec: JsonObject): readonly PasswordSource[] {
  const volumes = (podSpec['volumes'] ?? []) as unknown as readonly V1Volume[];
  const sources = volumes.find(({ name }) => name === volumeName)?.projected?.sources ?? [];
  return sources.flatMap(({ secret }) =>
    (secret?.items ?? []).map(({ key, path }) => ({ user: path, name: secret?.name ?? '', key })),
  );
}

/** True if the operator generates the password of the only user. */
export function hasGeneratedPassword(cluster: RDbCluster): boolean {
  return authenticationOf(cluster) === 'Password' && (cluster.spec.users ?? []).length === 0;
}

/** Returns everybody who can log in. */
export function usersOf(cluster: RDbCluster): readonly SpecUser[] {
  const { metadata, spec } = cluster;
  if (authenticationOf(cluster) === 'Disabled') return [];
  if (!hasGeneratedPassword(cluster)) return spec.users ?? [];
  const passwordSecret = { name: objectNames(metadata.name).authSecret, key: passwordEntry };
  return [{ name: defaultUser, access: 'Admin', keys: ['*'], passwordSecret }];
}

/**
 * Returns the setting with the rights of all users. Nodes whose pods don't require passwords have it,
 * too. They accept logins of these users, so clients can use both kinds of pods during a change.
 */
export function userSetting(cluster: Settled): Record<string, string> {
  const { authentication, users } = cluster.spec;
  const isChosen = authentication !== undefined || users !== undefined;
  if (!isChosen && authenticationOf(cluster) === 'Disabled') return {};
  const known: readonly UserRights[] =
    users === undefined || users.length === 0
      ? [{ name: defaultUser, access: 'Admin', keys: ['*'] }]
      : users.map(({ name, access, keys, database }) => ({
          ...{ name, access, keys },
          ...(database === undefined ? {} : { database }),
        }));
  return { [usersEntry]: JSON.stringify(known) };
}

export function wantedPasswords(cluster: RDbCluster): readonly PasswordSource[] {
  // Another order in the spec must not replace the pods.
  const users = usersOf(cluster).toSorted((one, other) => (one.name < other.name ? -1 : 1));
  return users.map(({ name: user, passwordSecret }) => ({ user, ...passwordSecret }));
}

/** Adds the passwords to a pod template. Without them, the template stays as it is. */
export function addPasswords(delivery: Delivery, passwords: readonly PasswordSource[]): Delivery {
  if (passwords.length === 0) return delivery;
  const volume: V1Volume = {
    name: volumeName,
    projected: {
      // The files are readable by the group of the pod, as those of the other Secret.
      defaultMode: 0o440,
      sources: passwords.map(({ user: path, name, key }) => ({
        // Without a Secret, only its user can't log in. The pod still starts.
        secret: { name, items: [{ key, path }], optional: true },
      })),
    },
  };
  return {
    ...delivery,
    moreVariables: [
      ...(delivery.moreVariables ?? []),
      { name: 'RDB_PASSWORDS_DIRECTORY', value: passwordsDirectory },
    ],
    volumes: [...delivery.volumes, volume],
    volumeMounts: [
      ...delivery.volumeMounts,
      { name: volumeName, mountPath: passwordsDirectory, readOnly: true },
    ],
  };
}
