/**
 * The TCP handle below a Node.js socket: the part of the private interface that r_db uses. A
 * Node.js release may change it, so this file checks every part before its first use. If it returns
 * `undefined`, use the public streams.
 */
import type { Socket } from 'node:net';
import { limits } from './limits.ts';

/** A call that the operating system finishes later. `status` is 0, or a negative error number. */
export interface HandleRequest {
  oncomplete: ((status: number) => void) | undefined;
  /** Keeps the bytes from being collected while the kernel reads them. */
  bytes?: Uint8Array;
}

export interface TcpHandle {
  onread: (() => void) | undefined;
  readonly writeQueueSize: number;
  /** Makes this handle read into `buffer`, which several handles may share. */
  useUserBuffer(buffer: Uint8Array): void;
  readStart(): number;
  readStop(): number;
  writeBuffer(request: HandleRequest, bytes: Uint8Array): number;
  shutdown(request: HandleRequest): number;
  close(done: () => void): void;
  /** Like `close`, but the kernel drops unsent bytes and resets the connection. */
  reset?(done: () => void): void;
  /** The file descriptor. It is negative on Windows. */
  readonly fd?: number;
}

export interface StreamBinding {
  readonly WriteWrap: new () => HandleRequest;
  readonly ShutdownWrap: new () => HandleRequest;
  /** The result of the last call of any handle, at the two indices below. */
  readonly streamBaseState: Int32Array;
  readonly kReadBytesOrError: number;
  readonly kLastWriteWasAsync: number;
}

const methods = ['useUserBuffer', 'readStart', 'readStop', 'writeBuffer', 'shutdown', 'close'];

function bindingOf(owner: { binding?: (name: string) => unknown }): StreamBinding | undefined {
  let found: Partial<StreamBinding> | undefined;
  try {
    found = owner.binding?.('stream_wrap') as Partial<StreamBinding> | undefined;
  } catch {
    return undefined;
  }
  const isWhole =
    typeof found?.WriteWrap === 'function' &&
    typeof found.ShutdownWrap === 'function' &&
    found.streamBaseState instanceof Int32Array &&
    typeof found.kReadBytesOrError === 'number' &&
    typeof found.kLastWriteWasAsync === 'number';
  return isWhole ? (found as StreamBinding) : undefined;
}

/** Undefined: this version of Node.js has no binding of the known shape. */
export const streamBinding = bindingOf(process as { binding?: (name: string) => unknown });

/**
 * Removes the handle from a paused socket, which can't be used any more. Returns undefined if the
 * handle has another shape.
 */
export function takeHandle(socket: Socket): TcpHandle | undefined {
  const handle = peekHandle(socket);
  if (handle !== undefined) Reflect.set(socket, '_handle', null);
  return handle;
}

/** Like `takeHandle`, but the socket keeps its handle. */
export function peekHandle(socket: Socket): TcpHandle | undefined {
  const handle: (TcpHandle & Record<string, unknown>) | null = Reflect.get(socket, '_handle');
  if (handle === null || typeof handle !== 'object') return undefined;
  const isKnown =
    methods.every((method) => typeof handle[method] === 'function') &&
    typeof handle.writeQueueSize === 'number';
  return isKnown ? handle : undefined;
}

/** The part of a TCP handle that shows the state of its connection. It stays valid below TLS. */
export interface ProbedHandle {
  getpeername?(address: object): number;
  setKeepAlive?(isOn: boolean, idleSeconds: number): number;
}

/** Call this before anything else takes over the accepted socket. */
export const probedHandleOf = (socket: Socket): ProbedHandle =>
  Reflect.get(socket, '_handle') ?? {};

/**
 * Returns whether the kernel has ended a connection, even if unread input remains. From now on, the kernel
 * asks a silent peer sooner whether it is still there.
 */
export function probeForBreak(handle: ProbedHandle): boolean {
  handle.setKeepAlive?.(true, limits.probedKeepAliveSeconds);
  return (handle.getpeername?.({}) ?? 0) !== 0;
}
