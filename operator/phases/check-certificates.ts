/** Checks the Secret with the certificate of the nodes. The operator may have created it or not. */
import { X509Certificate } from 'node:crypto';
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import {
  findAuthoritiesProblem,
  findKeyPairProblem,
  findValidityProblem,
} from '@r-db/tls/tls-secret.ts';
import type { KubernetesObject } from '../kubernetes-objects.ts';
import type { CertificateLifetime, Context } from '../reconcile-context.ts';
import { certificateSecretOf, mountedCertificateSecret } from '../specs/certificates.ts';

export async function checkCertificates(context: Context): Promise<void> {
  const { cluster, findings, tools } = context;
  const name = certificateSecretOf(cluster);
  if (name === undefined) return;
  const { namespace } = cluster.metadata;
  const secret = await tools.api.get(resourceTypes.Secret, { namespace, name });
  const result = checkSecret(context, secret);
  if (typeof result === 'string') findings.certificateProblem = `Secret ${name} ${result}`;
  else findings.certificate = result;
}

/** During a change, the template can keep a Secret that the spec no longer names. */
export async function checkKeptCertificates({ cluster, findings, tools }: Context): Promise<void> {
  const name = mountedCertificateSecret(findings.template?.spec);
  if (name === undefined || name === certificateSecretOf(cluster)) return;
  const { namespace } = cluster.metadata;
  const secret = await tools.api.get(resourceTypes.Secret, { namespace, name });
  if (secret === undefined) findings.lostCertificateSecret = name;
}

/** Returns the problem, or the lifetime of the valid certificate. */
function checkSecret(
  { cluster, tools, nowMs }: Context,
  secret: KubernetesObject | undefined,
): string | CertificateLifetime {
  const { tls } = cluster.spec;
  if (secret === undefined) return 'with the TLS certificate is missing: create it';
  const needed = ['tls.crt', 'tls.key', ...(tls?.clientCertificates === 'None' ? [] : ['ca.crt'])];
  const missing = needed.find((key) => (secret.data?.[key] ?? '') === '');
  if (missing !== undefined) return `has no key ${missing}, which TLS needs`;
  const read = (key: string) =>
    Buffer.from(secret.data?.[key] ?? '', 'base64')
      .toString()
      .trim();
  const pair = { certificate: read('tls.crt'), key: read('tls.key') };
  // Jobs trust the certificates in ca.crt, even if the nodes don't need it.
  const isUsed = needed.includes('ca.crt') || read('ca.crt').includes('CERTIFICATE-----');
  const { history } = tools;
  const problem =
    history.checkOnce(findKeyPairProblem, pair) ??
    findValidityProblem(pair, nowMs) ??
    (isUsed ? history.checkOnce(findAuthoritiesProblem, read('ca.crt')) : undefined);
  if (problem !== undefined) return problem;
  const { validFromDate, validToDate } = new X509Certificate(pair.certificate);
  return { beganMs: validFromDate.getTime(), expiresMs: validToDate.getTime() };
}
