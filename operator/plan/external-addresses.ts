/** Finds the addresses at which clients outside of Kubernetes reach the cluster. Pure. */
import {
  type ExternalAddress,
  type ExternalAddresses,
  parseExternalAddresses,
} from '@r-db/proto/external-addresses.ts';
import type { Host } from '../hosts.ts';
import type { KubernetesObject, Pod } from '../kubernetes-objects.ts';
import { nodeExternalService, objectNames, ports } from '../object-names.ts';
import type { Observed } from '../observe-cluster.ts';
import { externalAddressEntry, settingIn } from '../specs/config-map.ts';

/** Returns undefined if the cluster has no external address, or none yet. */
export function findExternalAddresses(
  observed: Observed,
  hosts: ReadonlyMap<string, Host>,
): ExternalAddresses | undefined {
  const { cluster, externalServices, nodes } = observed;
  const { service } = cluster.spec;
  if (service.type === 'ClusterIP') return undefined;
  const { externalService } = objectNames(cluster.metadata.name);
  const addressOf = (name: string, host: () => string | undefined) => {
    const found = externalServices.get(name);
    if (found?.spec?.['type'] !== service.type) return undefined;
    return service.type === 'NodePort' ? addressOnHost(found, host()) : balancerAddress(found);
  };
  const common = addressOf(
    externalService,
    () => service.externalHost ?? chooseHost(observed, hosts),
  );
  if (common === undefined) return undefined;
  const own = new Map<string, ExternalAddress>();
  for (const { name, pod } of service.perNode ? nodes : []) {
    const address = addressOf(nodeExternalService(name), () => {
      return service.externalHost ?? hostAddress(pod, hosts);
    });
    if (address !== undefined) own.set(name, address);
  }
  return { cluster: { ...common, host: service.externalHost ?? common.host }, nodes: own };
}

/** Returns all names and IP addresses that lead to an external Service, also those that clients don't get now. */
export function listExternalHosts(observed: Observed, hosts: ReadonlyMap<string, Host>): string[] {
  const { cluster, externalServices, nodes } = observed;
  if (cluster.spec.service.type !== 'NodePort') {
    return [...externalServices.values()].flatMap((one) => balancerAddress(one)?.host ?? []);
  }
  return [
    ...[...hosts.values()].flatMap(({ address }) => address ?? []),
    ...nodes.flatMap(({ pod }) => hostAddress(pod, hosts) ?? []),
  ];
}

/**
 * Chooses the Kubernetes node whose address clients get. Keeps the current one as long as it works, so
 * that clients don't reconnect. Avoids cordoned hosts, because they will probably be shut down.
 */
function chooseHost(
  { cluster, configMap, nodes }: Observed,
  hosts: ReadonlyMap<string, Host>,
): string | undefined {
  const current = parseExternalAddresses(settingIn(configMap, externalAddressEntry) ?? '');
  const withPods = nodes.flatMap(({ pod }) => hostAddress(pod, hosts) ?? []);
  const others = [...hosts.values()].filter(({ isLost }) => !isLost).map(({ address }) => address);
  const usable =
    cluster.spec.service.externalTrafficPolicy === 'Local' ? withPods : [...withPods, ...others];
  const known = current?.cluster.host;
  const choices = known !== undefined && usable.includes(known) ? [known, ...withPods] : withPods;
  const cordoned = [...hosts.values()].filter(({ isCordoned }) => isCordoned);
  return choices.find((one) => !cordoned.some(({ address }) => address === one)) ?? choices[0];
}

/** Returns undefined if the host is lost. The operator may lack the permission to read hosts. */
function hostAddress(pod: Pod | undefined, hosts: ReadonlyMap<string, Host>): string | undefined {
  const host = hosts.get(pod?.spec?.nodeName ?? '');
  return host?.isLost === true ? undefined : (host?.address ?? pod?.status?.hostIP);
}

function addressOnHost(
  { spec }: KubernetesObject,
  host: string | undefined,
): ExternalAddress | undefined {
  const [first] = (spec?.['ports'] ?? []) as readonly { readonly nodePort?: number }[];
  const port = first?.nodePort;
  return host === undefined || port === undefined ? undefined : { host, port };
}

function balancerAddress({ status }: KubernetesObject): ExternalAddress | undefined {
  const { ingress = [] } = (status?.['loadBalancer'] ?? {}) as {
    readonly ingress?: readonly { readonly ip?: string; readonly hostname?: string }[];
  };
  const host = ingress[0]?.ip ?? ingress[0]?.hostname;
  return host === undefined ? undefined : { host, port: ports.resp };
}
