import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { Engine } from '../engine/types.ts';
import { HeldInput } from './held-input.ts';
import type { InputAllowance } from './input-allowance.ts';
import { inputLimits } from './limits.ts';
import { ReceivedInput } from './received-input.ts';

const memory = new SharedArrayBuffer(2 ** 20);
let unused = 8;
const engine = {
  input: new Uint8Array(memory, 2 ** 19, 2 ** 18),
  allocateBuffer: (bytes: number) => {
    unused += bytes;
    return unused - bytes;
  },
  view: (address: number, length: number) => new Uint8Array(memory, address, length),
} as unknown as Engine;
const allowance = {
  engine,
  commandBytesMax: 2 ** 18,
  takeBytes: () => true,
  freeBuffer: () => undefined,
  endExemption: () => {},
  giveBack: () => undefined,
} as unknown as InputAllowance;

describe('received input', () => {
  const received = new ReceivedInput(engine);

  /** Receives `chunk` after the stored bytes `stored`. Returns both, and whether the chunk was copied. */
  function join(stored: string, chunk: string, isInArena = true): [string, boolean] {
    const held = new HeldInput(allowance, () => false);
    if (stored !== '') held.append(Buffer.from(stored));
    let bytes: Uint8Array = Buffer.from(chunk);
    if (isInArena) {
      received.buffer?.bytes.set(bytes);
      bytes = received.buffer?.firstBytes(bytes.length) ?? bytes;
    }
    const address = received.join(held, bytes);
    expect(held.length).to.equal(0);
    const joined = Buffer.from(engine.view(address, stored.length + chunk.length).slice());
    return [joined.toString(), address === engine.input.byteOffset];
  }

  it('stays where the socket has read it, and stored bytes move before it', () => {
    expect(join('', 'PING\r\n')).to.deep.equal(['PING\r\n', false]);
    expect(join('PI', 'NG\r\n')).to.deep.equal(['PING\r\n', false]);
  });

  it('is copied if it is outside of the arena, or if the stored bytes are too long', () => {
    expect(join('PI', 'NG\r\n', false)).to.deep.equal(['PING\r\n', true]);
    const long = 'x'.repeat(inputLimits.heldBeforeBytes + 1);
    expect(join(long, 'y')).to.deep.equal([`${long}y`, true]);
  });
});
