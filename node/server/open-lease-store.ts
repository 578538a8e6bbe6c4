/** Opens the LeaseStore that `RDB_LEASES` names, and gives data threads access to it. */
import type { MessagePort } from 'node:worker_threads';
import { portChannel, serveLeases as serveChannel } from '@r-db/leases/channel-store.ts';
import type { LeaseStore } from '@r-db/leases/lease-store.ts';
import { channelFrameBytesMax, leaseBytesMax } from '@r-db/leases/limits.ts';
import type { Settings } from '../config/schema.ts';
import type { Histograms } from '../runtime/histograms.ts';
import type { Logger } from '../runtime/log.ts';

const socketPrefix = 'socket:';

/**
 * Opens the store. Throws if the store is in Kubernetes, but this process doesn't run in a pod.
 * Loads only the code that is needed, because it takes time.
 */
export async function openLeaseStore(
  settings: Pick<Settings, 'leases' | 'namespace'>,
  options: {
    readonly environment: Readonly<Record<string, string | undefined>>;
    readonly log: Logger;
    /** Counts the requests to the API server. Labels: verb, code. */
    readonly kubernetesRequests: Histograms;
  },
): Promise<LeaseStore> {
  const onError = (error: Error) => options.log.warn({ err: error }, 'the LeaseStore has trouble');
  if (settings.leases.startsWith(socketPrefix)) {
    const { socketStore } = await import('@r-db/leases/channel-socket.ts');
    return socketStore(settings.leases.slice(socketPrefix.length), { onError });
  }
  const [{ inClusterConnection }, { KubernetesClient }, { KubernetesLeases }] = await Promise.all([
    import('@r-db/kubernetes/in-cluster.ts'),
    import('@r-db/kubernetes/kubernetes-client.ts'),
    import('@r-db/leases/kubernetes-leases.ts'),
  ]);
  const client = new KubernetesClient({
    connection: inClusterConnection(options.environment),
    answerBytesMax: { list: channelFrameBytesMax, object: leaseBytesMax },
    onRequest: ({ verb, code, durationSeconds }) =>
      options.kubernetesRequests.observe({ verb, code }, durationSeconds),
  });
  return new KubernetesLeases({ client, namespace: settings.namespace, onError });
}

/** Gives a data thread access to the store over a port. */
export function serveLeases(port: MessagePort, store: LeaseStore): AsyncDisposable {
  return serveChannel({ channel: portChannel(port), store });
}
