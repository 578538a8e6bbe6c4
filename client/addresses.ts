/** Addresses as people write them: `host:port`. */
import type { Address } from '@r-db/proto/generated/rdb/v1/common.ts';
import { isValidPort } from '@r-db/proto/ports.ts';

/** Default gRPC port of a node. */
export const grpcPort = 7379;

/**
 * Parses `host:port`; undefined if `text` is not an address. The default port is 7379. An IPv6
 * address with a port needs brackets: `[::1]:7379`.
 */
export function parseAddress(text: string): Address | undefined {
  const bracketed = /^\[([0-9a-fA-F:.%]+)\](?::(\d{1,5}))?$/.exec(text);
  const plain = /^([^\s:/[\]]+)(?::(\d{1,5}))?$/.exec(text);
  const bare = /^[0-9a-fA-F:]*::?[0-9a-fA-F:.]*$/.test(text) && text.split(':').length > 2;
  const host = bracketed?.[1] ?? plain?.[1] ?? (bare ? text : undefined);
  const port = Number(bracketed?.[2] ?? plain?.[2] ?? grpcPort);
  return host !== undefined && isValidPort(port) ? { host, port } : undefined;
}

/** `host:port`, with brackets around an IPv6 address. */
export function formatAddress({ host, port }: Address): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}
