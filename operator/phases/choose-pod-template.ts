/** Chooses the pod template of a cluster, and keeps pods of version 0.1 working. */
import type { JsonObject } from '../canonical-json.ts';
import { annotationOf } from '../kubernetes-objects.ts';
import { annotations } from '../object-names.ts';
import type { Observed } from '../observe-cluster.ts';
import { isEarlierImage, podSpecsOf } from '../plan/earlier-nodes.ts';
import { findProtectingSecret, planSettings, rolloutOf } from '../plan/shared-settings.ts';
import { type Context, isBlocked } from '../reconcile-context.ts';
import {
  addCertificates,
  certificateSecretOf,
  demandsCertificates,
  mountedCertificateSecret,
  tlsSetting,
} from '../specs/certificates.ts';
import { seedOf } from '../specs/config-map.ts';
import { addPasswords, mountedPasswords, wantedPasswords } from '../specs/passwords.ts';
import { buildTemplate, type PodTemplate } from '../specs/pod-template.ts';
import {
  type Delivery,
  mountDirectories,
  mountFiles,
  needsSeedInConfigMap,
} from '../specs/settings-mounts.ts';
import { addVolume } from '../specs/volumes.ts';

export function templateOf(context: Context, image: string): PodTemplate {
  const { cluster, resolved } = context;
  const { name } = cluster.metadata;
  const delivery = isEarlierImage(context, image)
    ? mountFiles(name)
    : addVolume(addSecrets(context, mountDirectories(name)), resolved.persistence);
  return buildTemplate(cluster, {
    resolved,
    image,
    files: planSettings(context),
    delivery,
    restartedAt: restartedAt(context),
  });
}

function addSecrets(context: Context, delivery: Delivery): Delivery {
  const withPasswords = addPasswords(delivery, choosePasswords(context));
  return addCertificates(withPasswords, chooseCertificateSecret(context));
}

/** If certificates of clients replace the passwords, these stay until new pods can demand certificates. */
function choosePasswords({ cluster, findings, observed }: Context) {
  const wanted = wantedPasswords(cluster);
  if (wanted.length > 0 || !demandsCertificates(tlsSetting(cluster.spec))) return wanted;
  const waits = findings.certificateProblem !== undefined || isBlocked(findings);
  return waits ? mountedPasswords(currentSpecOf(observed) ?? {}) : wanted;
}

/** Running pods keep their certificates, or go on without TLS, until the wanted ones are valid. */
function chooseCertificateSecret(context: Context): string | undefined {
  const { cluster, findings, observed } = context;
  const wanted = certificateSecretOf(cluster);
  if (wanted === undefined) return undefined;
  const known = currentSpecOf(observed);
  const waits = findings.certificateProblem !== undefined && known !== undefined;
  if (waits) return mountedCertificateSecret(known);
  // New pods demand certificates as long as old ones do, and the wanted Secret may lack their issuer.
  return findProtectingSecret(rolloutOf(context)) ?? wanted;
}

/** `kubectl rollout restart statefulset/NAME` sets this annotation. */
function restartedAt({ observed }: Context): string | undefined {
  const template = observed.statefulSet?.spec?.['template'] as
    | { readonly metadata?: { readonly annotations?: Readonly<Record<string, string>> } }
    | undefined;
  if (template !== undefined) return template.metadata?.annotations?.[annotations.restartedAt];
  // The StatefulSet is being replaced.
  const times = observed.nodes.map(({ pod }) => pod && annotationOf(pod, annotations.restartedAt));
  return times
    .filter((time) => time !== undefined)
    .toSorted()
    .at(-1);
}

/**
 * True if the hash seed must stay in the ConfigMap, because containers of version 0.1 can't start
 * without it. The StatefulSet controller may still create such a pod until it has observed the new
 * template.
 */
export function isSeedNeeded(observed: Observed): boolean {
  if (podSpecsOf(observed).some(needsSeedInConfigMap)) return true;
  const { status, metadata } = observed.statefulSet ?? {};
  const isObserved = status?.['observedGeneration'] === metadata?.generation;
  return seedOf(observed.configMap) !== undefined && !isObserved;
}

/** While the StatefulSet is being replaced, only the pods show which Secrets are in use. */
function currentSpecOf(observed: Observed): JsonObject | undefined {
  return podSpecsOf(observed).find((spec) => spec !== undefined);
}
