/** Running nodes keep the last valid content of their Secrets. New pods would not get it. */
import type { Context } from '../reconcile-context.ts';
import { certificateSecretOf, mountedCertificateSecret } from '../specs/certificates.ts';

/** Returns what must be true before the operator deletes a pod. Undefined: the Secrets are valid. */
export function awaitedSecretsText({ cluster, findings }: Context): string | undefined {
  if (findings.lostSecrets.length > 0) return 'the Secret of the nodes is repaired';
  if (findings.passwordProblems.length > 0) return 'all users have valid passwords';
  if (findings.lostCertificateSecret !== undefined) {
    return (
      `Secret ${findings.lostCertificateSecret} exists again, because new pods still mount it. ` +
      'If it is lost, undo the change, and first change only tls.secretName to a valid Secret'
    );
  }
  if (findings.certificateProblem === undefined) return undefined;
  const isMounted =
    mountedCertificateSecret(findings.template?.spec) === certificateSecretOf(cluster);
  return isMounted ? 'the TLS certificate is valid' : undefined;
}
