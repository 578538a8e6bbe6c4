import { expect } from 'chai';
import { describe, it } from 'mocha';
import { retiredBufferBytesMin, retiredConnectionMs } from './limits.ts';
import { TlsBuffers } from './tls-buffers.ts';

const unit = retiredBufferBytesMin;

function openBuffers(answersByName: Readonly<Record<string, readonly number[]>>) {
  const events: string[] = [];
  const room = { bytes: Number.POSITIVE_INFINITY };
  const buffers = new TlsBuffers({ canGrow: ({ bytes }) => bytes <= room.bytes });
  for (const [name, changes] of Object.entries(answersByName)) {
    const connection = {
      retire: () => events.push(`retire ${name}`),
      destroy: () => {
        events.push(`destroy ${name}`);
        buffers.removeConnection(connection);
      },
    };
    changes.forEach(buffers.addConnection(connection));
  }
  return { events, room, buffers };
}

describe('the TLS buffers of gRPC connections', () => {
  it('stay while memory is spare, and then end with their connections, the longest first', () => {
    const { events, room, buffers } = openBuffers({
      serial: [2 * unit, -2 * unit, 2 * unit, -2 * unit],
      parallel: [2 * unit, 2 * unit, -4 * unit],
      long: [3 * unit, -3 * unit],
    });
    buffers.reclaimMemory(0);
    expect(events).to.deep.equal([]);
    room.bytes = 2 * unit;
    buffers.reclaimMemory(0);
    buffers.reclaimMemory(retiredConnectionMs - 1);
    expect(events.splice(0)).to.deep.equal(['retire parallel', 'retire long']);
    buffers.reclaimMemory(retiredConnectionMs);
    expect(events).to.deep.equal(['destroy parallel', 'destroy long']);
  });

  it('never end a connection that had only short answers', () => {
    const { events, room, buffers } = openBuffers({ short: [unit - 1] });
    room.bytes = 0;
    buffers.reclaimMemory(0);
    expect(events).to.deep.equal([]);
  });
});
