/**
 * Plans the content of the ConfigMap. Old and new pods reload the same files, but each keeps the
 * Secrets of its template. So the settings about these Secrets must suit all pods. Pure.
 */
import type { JsonObject } from '../canonical-json.ts';
import type { RDbCluster } from '../rdbcluster.ts';
import type { Context } from '../reconcile-context.ts';
import {
  certificateSecretOf,
  clientCertificatesEntry,
  demandsCertificates,
  mountedCertificateSecret,
  plainConnectionsEntry,
} from '../specs/certificates.ts';
import { settingFiles } from '../specs/config-map.ts';
import { authenticationOf, mountedPasswords, usersEntry } from '../specs/passwords.ts';
import { podSpecsOf } from './earlier-nodes.ts';
import { planUsers } from './plan-users.ts';

/** Undefined: there is no such file. */
type Files = Readonly<Record<string, string | undefined>>;

export interface Rollout {
  readonly cluster: RDbCluster;
  /** Specs of all pods, and of those that the StatefulSet would create now. */
  readonly podSpecs: readonly JsonObject[];
  readonly current: Files;
  readonly wanted: Files;
}

export function planSettings(context: Context): Record<string, string> {
  const rollout = rolloutOf(context);
  const { wanted } = rollout;
  const files = {
    ...wanted,
    ...keepTls(rollout),
    [usersEntry]: planUsers(context, rollout).setting,
  };
  return Object.fromEntries(
    Object.entries(files).filter((file): file is [string, string] => file[1] !== undefined),
  );
}

export function rolloutOf({ cluster, resolved, observed }: Context): Rollout {
  const podSpecs = podSpecsOf(observed).filter((spec) => spec !== undefined);
  const wanted = settingFiles(cluster, resolved);
  return { cluster, podSpecs, wanted, current: observed.configMap?.data ?? {} };
}

/**
 * While passwords replace the certificates of clients, returns the TLS Secret of a pod that only
 * these certificates protect. Undefined: the wanted settings open no pod.
 */
export function findProtectingSecret(rollout: Rollout): string | undefined {
  const { cluster, podSpecs, current, wanted } = rollout;
  if (authenticationOf(cluster) === 'Disabled' || demandsCertificates(wanted)) return undefined;
  // If the ConfigMap was deleted, it may have demanded certificates.
  const isKnown = current[clientCertificatesEntry] !== undefined;
  if (isKnown && !demandsCertificates(current)) return undefined;
  return podSpecs
    .filter((spec) => mountedPasswords(spec).length === 0)
    .map(mountedCertificateSecret)
    .find((secret) => secret !== undefined);
}

function keepTls(rollout: Rollout): Files {
  if (findProtectingSecret(rollout) !== undefined) {
    return { [clientCertificatesEntry]: 'Required', [plainConnectionsEntry]: undefined };
  }
  const { cluster, podSpecs, current } = rollout;
  const hasTls = podSpecs.some((spec) => mountedCertificateSecret(spec) !== undefined);
  if (!hasTls || certificateSecretOf(cluster) !== undefined) return {};
  const { [clientCertificatesEntry]: clients, [plainConnectionsEntry]: plain } = current;
  const kept = { [clientCertificatesEntry]: clients, [plainConnectionsEntry]: plain };
  const acceptsPlain = cluster.spec.tls?.plainConnections === 'Accepted';
  return acceptsPlain ? { ...kept, [plainConnectionsEntry]: 'Accepted' } : kept;
}
