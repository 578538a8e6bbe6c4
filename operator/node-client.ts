/**
 * Asks nodes on their metrics port for figures, and for the state of their replicas. Both sides
 * prove that they have the key of the cluster (proto/operator-questions.ts).
 */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { sharedLookup as lookup } from '@r-db/kubernetes/shared-lookup.ts';
import type { Address } from '@r-db/proto/leases.ts';
import { type NodeFigures, parseFigures } from '@r-db/proto/node-figures.ts';
import { type NodeReplicas, parseReplicas } from '@r-db/proto/node-replicas.ts';
import {
  askQuestion,
  channelOf,
  proofHeader,
  type Question,
} from '@r-db/proto/operator-questions.ts';
import { connectUntrusted } from '@r-db/tls/connect-untrusted.ts';
import { limits } from './limits.ts';
import { readBounded, sendRequest } from './pod-request.ts';

/** Address and expected identity of a node. */
export interface NodeTarget extends Omit<Question, 'path' | 'channel'> {
  readonly address: Address;
  /** The accepted keys of its cluster. */
  readonly keys: readonly Buffer[];
  /** Whether the node has certificates. */
  readonly usesTls: boolean;
}

interface Page {
  readonly path: string;
  readonly bytesMax: number;
}

const figuresPage: Page = { path: '/figures', bytesMax: limits.figuresBytesMax };
const replicasPage: Page = { path: '/replicas', bytesMax: limits.replicasBytesMax };

/** Returns undefined if the node does not answer in time, or does not prove its identity. */
export async function fetchFigures(
  node: NodeTarget,
  timeoutMs: number,
): Promise<NodeFigures | undefined> {
  const text = await requestPage(node, figuresPage, timeoutMs);
  return text === undefined ? undefined : parseFigures(text);
}

/** Returns undefined if the node does not answer in time, or does not prove its identity. */
export async function fetchReplicas(
  node: NodeTarget,
  timeoutMs: number,
): Promise<NodeReplicas | undefined> {
  const text = await requestPage(node, replicasPage, timeoutMs);
  return text === undefined ? undefined : parseReplicas(text);
}

async function requestPage(
  { address, keys, usesTls, ...target }: NodeTarget,
  { path, bytesMax }: Page,
  timeoutMs: number,
): Promise<string | undefined> {
  const signal = AbortSignal.timeout(timeoutMs);
  let socket: Socket | undefined;
  try {
    socket = await openConnection(address, usesTls, signal);
    const question = askQuestion(keys, { ...target, path, channel: channelOf(socket) });
    const headers = { [proofHeader]: question.header };
    const response = await sendRequest(socket, { path, headers, signal });
    const body = await readBounded(response, bytesMax);
    if (response.statusCode !== 200 || body === undefined) return undefined;
    const proof = response.headers[proofHeader];
    const isProven = question.isAnsweredBy(typeof proof === 'string' ? proof : undefined, body);
    return isProven ? body.toString('utf8') : undefined;
  } catch {
    return undefined;
  } finally {
    socket?.destroy();
  }
}

/** Nodes with certificates refuse questions without TLS, so nobody can make them answer openly. */
async function openConnection(
  address: Address,
  usesTls: boolean,
  signal: AbortSignal,
): Promise<Socket> {
  const socket = await waitUntilOpen(connect({ ...address, lookup }), 'connect', signal);
  if (!usesTls) return socket;
  try {
    // The proofs cover the connection, whatever the certificate contains.
    const secure = connectUntrusted(socket, limits.nodeInputBytesMax);
    return await waitUntilOpen(secure, 'secureConnect', signal);
  } catch {
    signal.throwIfAborted();
    // A node of an older version knows no TLS.
    return await openConnection(address, false, signal);
  }
}

async function waitUntilOpen(socket: Socket, event: string, signal: AbortSignal): Promise<Socket> {
  try {
    await once(socket, event, { signal });
    return socket;
  } catch (error) {
    socket.destroy();
    throw error;
  }
}
