/** Defines how the TLS certificates of a cluster get into its pods. */
import { unreachable } from '@r-db/proto/unreachable.ts';
import type { JsonObject } from '../canonical-json.ts';
import { objectNames, tlsDirectory } from '../object-names.ts';
import type { RDbCluster, RDbClusterSpec } from '../rdbcluster.ts';
import type { Delivery } from './settings-mounts.ts';

export const clientCertificatesEntry = 'RDB_TLS_CLIENT_CERTIFICATES';
export const plainConnectionsEntry = 'RDB_TLS_PLAIN_CONNECTIONS';
const volumeName = 'tls';

/** Returns the name of the Secret with the certificates; undefined if clients use no TLS. */
export function certificateSecretOf({ metadata, spec }: RDbCluster): string | undefined {
  const mode = spec.tls?.mode ?? 'Disabled';
  switch (mode) {
    case 'Disabled':
      return undefined;
    case 'Managed':
      return objectNames(metadata.name).serverSecret;
    case 'Secret':
      return spec.tls?.secretName;
    default:
      return unreachable(mode);
  }
}

export function tlsSetting({ tls }: RDbClusterSpec): Record<string, string> {
  if (tls === undefined || tls.mode === 'Disabled') return {};
  return {
    [clientCertificatesEntry]: tls.clientCertificates,
    // Older nodes don't know this setting.
    ...(tls.plainConnections === 'Accepted' ? { [plainConnectionsEntry]: 'Accepted' } : {}),
  };
}

/** True if pods with TLS and these settings refuse all clients without a certificate. */
export function demandsCertificates(files: Readonly<Record<string, string | undefined>>): boolean {
  return (
    files[clientCertificatesEntry] === 'Required' && files[plainConnectionsEntry] !== 'Accepted'
  );
}

/** Returns the name of the Secret that pods with this spec mount. */
export function mountedCertificateSecret(podSpec: JsonObject | undefined): string | undefined {
  const volumes = (podSpec?.['volumes'] ?? []) as unknown as readonly {
    readonly name: string;
    readonly secret?: { readonly secretName?: string };
  }[];
  return volumes.find(({ name }) => name === volumeName)?.secret?.secretName;
}

/** Adds the certificates to a pod template. Without TLS, the template stays as it is. */
export function addCertificates(delivery: Delivery, secretName: string | undefined): Delivery {
  if (secretName === undefined) return delivery;
  return {
    ...delivery,
    moreVariables: [
      ...(delivery.moreVariables ?? []),
      { name: 'RDB_TLS_DIRECTORY', value: tlsDirectory },
    ],
    volumes: [
      ...delivery.volumes,
      { name: volumeName, secret: { secretName, defaultMode: 0o440 } },
    ],
    volumeMounts: [
      ...delivery.volumeMounts,
      { name: volumeName, mountPath: tlsDirectory, readOnly: true },
    ],
  };
}
