/**
 * The addresses of a cluster for clients outside of Kubernetes, as the operator passes them to the
 * nodes (`RDB_EXTERNAL_ADDRESSES`): `203.0.113.7:6379`, perhaps followed by addresses of single nodes,
 * such as `,demo-0=203.0.113.8:6379`.
 */
import { isValidPort } from './ports.ts';

export interface ExternalAddress {
  /** DNS name or IP address. */
  readonly host: string;
  readonly port: number;
}

export interface ExternalAddresses {
  /** Leads to any node. */
  readonly cluster: ExternalAddress;
  /** Each leads to one node. By name; empty if nodes have no address of their own. */
  readonly nodes: ReadonlyMap<string, ExternalAddress>;
}

const entryPattern =
  /^(?:([a-z0-9-]{1,63})=)?(?:\[([0-9a-fA-F:.]{2,45})\]|([A-Za-z0-9.-]{1,253})):(\d{1,5})$/;

/** Returns undefined if the text is invalid. */
export function parseExternalAddresses(text: string): ExternalAddresses | undefined {
  let cluster: ExternalAddress | undefined;
  const nodes = new Map<string, ExternalAddress>();
  for (const entry of text.split(',')) {
    const [, node, address, name, digits] = entryPattern.exec(entry) ?? [];
    const host = address ?? name;
    const port = Number(digits);
    if (host === undefined || !isValidPort(port)) return undefined;
    if (node !== undefined) nodes.set(node, { host, port });
    else if (cluster === undefined) cluster = { host, port };
    else return undefined;
  }
  return cluster === undefined ? undefined : { cluster, nodes };
}

export function formatExternalAddresses({ cluster, nodes }: ExternalAddresses): string {
  const own = [...nodes].map(([node, address]) => `${node}=${formatAddress(address)}`);
  return [formatAddress(cluster), ...own].join(',');
}

/** IPv6 addresses get brackets. */
export function formatAddress({ host, port }: ExternalAddress): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`;
}

/** The ID under which the whole cluster appears as one node: 40 hexadecimal digits, as in Redis. */
export function clusterNodeId(clusterId: string): string {
  return Buffer.from(clusterId).toString('hex').slice(0, 40).padEnd(40, '0');
}
