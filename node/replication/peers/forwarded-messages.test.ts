import { expect } from 'chai';
import { describe, it } from 'mocha';
import { readRequest, writeRequest } from './forwarded-messages.ts';
import { limits } from './limits.ts';
import { WireReader } from './wire-reader.ts';
import { WireWriter } from './wire-writer.ts';

describe('a forwarded request', () => {
  it('keeps its commands if their buffer in the arena is used again before they are sent', () => {
    const commands = new Uint8Array(new SharedArrayBuffer(limits.insertedBytesMin)).fill(1);
    const writer = new WireWriter(256);
    const place = { shard: 0, firstSlot: 0, lastSlot: 0, database: 0 };
    writeRequest(writer, 1, { ...place, commands, protocol: 2, id: undefined });
    commands.fill(2);
    const { request } = readRequest(new WireReader(Buffer.concat(writer.parts), true));
    expect(request.commands[0]).to.equal(1);
  });
});
