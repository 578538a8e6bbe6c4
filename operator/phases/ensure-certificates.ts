/**
 * Creates, renews and repairs the certificates of `tls.mode: Managed`. Clients find the authority in
 * the ConfigMap `<cluster>-ca`, because most of them can't read Secrets.
 */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { applyObject, checkOwnership, tryWrite } from '../apply-object.ts';
import {
  coversHost,
  type KnownCertificates,
  type ManagedCertificates,
  parseCertificate,
  renewCertificates,
} from '../certificates/renew-certificates.ts';
import { type KubernetesObject, keyOf } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import type { View } from '../object-api.ts';
import { objectNames } from '../object-names.ts';
import { listExternalHosts } from '../plan/external-addresses.ts';
import type { Context } from '../reconcile-context.ts';
import {
  buildAuthorityConfigMap,
  buildCertificateSecret,
  certificateHosts,
  readCertificateSecret,
} from '../specs/managed-certificates.ts';

type Secrets = Readonly<Record<'authority' | 'server' | 'client', KubernetesObject | undefined>>;

export async function ensureCertificates(context: Context, view: View): Promise<void> {
  const { cluster, nowMs } = context;
  const { tls } = cluster.spec;
  if (tls?.mode !== 'Managed') return;
  const { name, namespace } = cluster.metadata;
  const secrets = await readSecrets(context);
  if (secrets === undefined) return;
  const known: KnownCertificates = {
    authority: readCertificateSecret(secrets.authority),
    server: readCertificateSecret(secrets.server),
    client: readCertificateSecret(secrets.client),
    trusted: readCertificateSecret(secrets.server)?.trusted ?? '',
  };
  const wanted = {
    ...{ cluster: name, namespace, hosts: chooseHosts(context, known) },
    needsClient: tls.clientCertificates !== 'None',
  };
  const certificates = await renewCertificates(known, wanted, nowMs);
  if (!(await writeSecrets(context, certificates, secrets))) return;
  const published = buildAuthorityConfigMap(cluster, certificates.trusted);
  const configMap = await view.get(resourceTypes.ConfigMap, keyOf(published));
  await applyObject(context, resourceTypes.ConfigMap, published, configMap);
  const isFirstIssue = known.server === undefined && configMap === undefined;
  if (!isFirstIssue) await reportChanges(context, known, certificates);
}

/** Omits the hosts that don't fit. Nodes would refuse a longer certificate, and each reconcile would replace it. */
function chooseHosts(context: Context, known: KnownCertificates): string[] {
  const { cluster, resolved, findings } = context;
  const needed = certificateHosts(cluster, resolved.externalAddresses);
  const earlier = new Set(findEarlierHosts(context, known)).difference(new Set(needed));
  let bytes = 0;
  const fitting = [...needed, ...earlier].filter((host) => {
    // The tag and the length of a name take up to three bytes.
    bytes += host.length + 3;
    return bytes <= limits.certificateHostsBytesMax;
  });
  if (fitting.length < needed.length) {
    findings.certificateProblem =
      `Secret ${objectNames(cluster.metadata.name).serverSecret} lacks the addresses of ${needed.length - fitting.length} nodes, ` +
      'because its certificate would be too long: use fewer nodes, or turn off service.perNode';
  }
  return fitting;
}

/** Returns the external hosts of the current certificate that still lead to the cluster. Clients can have them in their settings. */
function findEarlierHosts({ observed, hosts }: Context, { server }: KnownCertificates): string[] {
  const external = listExternalHosts(observed, hosts);
  const certificate = external.length === 0 ? undefined : parseCertificate(server);
  return certificate === undefined ? [] : external.filter((host) => coversHost(certificate, host));
}

/** Returns undefined if one of them is unreadable or foreign. The operator may not watch Secrets. */
async function readSecrets(context: Context): Promise<Secrets | undefined> {
  const { cluster, tools } = context;
  const { namespace } = cluster.metadata;
  const { authoritySecret, serverSecret, clientSecret } = objectNames(cluster.metadata.name);
  const read = (name: string) =>
    tryWrite(context, { kind: 'Secret', metadata: { name } }, async () => ({
      secret: await tools.api.get(resourceTypes.Secret, { namespace, name }),
    }));
  const answers = await Promise.all([
    read(authoritySecret),
    read(serverSecret),
    read(clientSecret),
  ]);
  // A Secret that the operator can't read is not missing.
  if (answers.includes(undefined)) return undefined;
  const [authority, server, client] = answers.map((answer) => answer?.secret);
  const areOurs = [authority, server, client].map(
    (secret) => secret === undefined || checkOwnership(context, resourceTypes.Secret, secret),
  );
  return areOurs.every(Boolean) ? { authority, server, client } : undefined;
}

/**
 * The authority comes first. Without it, the next reconcile would replace the others. Returns false if
 * the API server refuses one of them.
 */
async function writeSecrets(
  context: Context,
  { authority, server, client, trusted }: ManagedCertificates,
  secrets: Secrets,
): Promise<boolean> {
  const { cluster } = context;
  const { authoritySecret, serverSecret, clientSecret } = objectNames(cluster.metadata.name);
  const put = (name: string, content: typeof server, known: KubernetesObject | undefined) =>
    applyObject(
      context,
      resourceTypes.Secret,
      buildCertificateSecret(cluster, name, { ...content, trusted }),
      known,
    );
  if ((await put(authoritySecret, authority, secrets.authority)) === undefined) return false;
  const isServed = (await put(serverSecret, server, secrets.server)) !== undefined;
  if (client === undefined) return isServed;
  return (await put(clientSecret, client, secrets.client)) !== undefined && isServed;
}

async function reportChanges(
  { cluster, tools }: Context,
  known: KnownCertificates,
  { authority, server }: ManagedCertificates,
): Promise<void> {
  const { authoritySecret, authorityConfigMap } = objectNames(cluster.metadata.name);
  const expires = parseCertificate(server)?.validToDate.toISOString() ?? '';
  if (known.server !== undefined && known.server.certificate !== server.certificate) {
    await tools.events.record(cluster, {
      reason: 'CertificateRenewed',
      type: 'Normal',
      message: `The certificate of the nodes was renewed, and is valid until ${expires}`,
      occasion: server.certificate,
    });
  }
  if (known.authority?.key !== authority.key) {
    await tools.events.record(cluster, {
      reason: 'AuthorityReplaced',
      type: 'Warning',
      message:
        `Secret ${authoritySecret} was deleted or damaged, so there is a new authority. Clients must load ca.crt of ` +
        `ConfigMap ${authorityConfigMap} again, before the certificate of the nodes changes`,
      occasion: authority.certificate,
    });
  }
}
