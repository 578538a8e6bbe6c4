/**
 * Node.js 24.24 calls the callback of a running write when its HTTP/2 stream is destroyed. But a full socket keeps
 * these bytes until the client reads them. Only the private state of the stream knows when they are free.
 */
import type { Duplex } from 'node:stream';

type Destroy = Duplex['_destroy'];

/** Makes the callback of a write wait until Node.js has sent or dropped its bytes. */
export function delayWriteCallback(stream: Duplex): void {
  stream._destroy = destroyWithoutCallback;
}

let stateKey: symbol | undefined;

function destroyWithoutCallback(this: Duplex, ...given: Parameters<Destroy>): void {
  stateKey ??= Object.getOwnPropertySymbols(this).find((key) => key.description === 'state');
  const state: { writeCb?: unknown } = (stateKey && Reflect.get(this, stateKey)) ?? {};
  const { writeCb } = state;
  if (writeCb) state.writeCb = null;
  (Object.getPrototypeOf(this) as Duplex)._destroy.apply(this, given);
  if (writeCb) state.writeCb = writeCb;
}
