/** Builds the Secrets and the ConfigMap with the certificates of `tls.mode: Managed`. */
import type { ExternalAddresses } from '@r-db/proto/external-addresses.ts';
import type { CertificateAndKey } from '../certificates/issue-certificate.ts';
import type { KubernetesObject } from '../kubernetes-objects.ts';
import { objectNames } from '../object-names.ts';
import type { RDbCluster } from '../rdbcluster.ts';
import { buildOwnedObject } from './owned-object.ts';

export interface CertificateFiles extends CertificateAndKey {
  /** Certificates of all authorities that clients and nodes trust. */
  readonly trusted: string;
}

/** The keys are those of cert-manager. */
export function buildCertificateSecret(
  cluster: RDbCluster,
  name: string,
  { certificate, key, trusted }: CertificateFiles,
): KubernetesObject {
  const { metadata, ...parts } = buildOwnedObject(cluster, {
    ...{ apiVersion: 'v1', kind: 'Secret', name, component: 'tls', body: {} },
  });
  // No other object may reveal anything about a key, not even its hash.
  const { annotations: _, ...named } = metadata;
  const encode = (text: string) => Buffer.from(text).toString('base64');
  return {
    ...parts,
    metadata: named,
    data: { 'ca.crt': encode(trusted), 'tls.crt': encode(certificate), 'tls.key': encode(key) },
  };
}

export function readCertificateSecret(
  secret: KubernetesObject | undefined,
): CertificateFiles | undefined {
  if (secret === undefined) return undefined;
  const read = (key: string) => Buffer.from(secret.data?.[key] ?? '', 'base64').toString();
  return { certificate: read('tls.crt'), key: read('tls.key'), trusted: read('ca.crt') };
}

/** `trusted`: certificates of all authorities that clients should trust. */
export function buildAuthorityConfigMap(cluster: RDbCluster, trusted: string): KubernetesObject {
  return buildOwnedObject(cluster, {
    ...{ apiVersion: 'v1', kind: 'ConfigMap', component: 'tls' },
    name: objectNames(cluster.metadata.name).authorityConfigMap,
    body: { data: { 'ca.crt': trusted } },
  });
}

/**
 * Returns all names and addresses with which clients connect. The operator doesn't know the domain
 * of the Kubernetes cluster, and assumes the usual one. The external addresses of single nodes come last.
 */
export function certificateHosts(
  { metadata: { name, namespace }, spec }: RDbCluster,
  external: ExternalAddresses | undefined,
): string[] {
  const { clientService, nodeService } = objectNames(name);
  const domains = [namespace, `${namespace}.svc`, `${namespace}.svc.cluster.local`];
  return [
    ...[clientService, nodeService].flatMap((host) => [
      host,
      ...domains.map((domain) => `${host}.${domain}`),
    ]),
    ...domains.map((domain) => `*.${nodeService}.${domain}`),
    ...['localhost', '127.0.0.1', '::1'],
    ...(spec.tls?.hosts ?? []),
    ...new Set(
      [external?.cluster, ...(external?.nodes.values() ?? [])].flatMap((one) => one?.host ?? []),
    ),
  ];
}
