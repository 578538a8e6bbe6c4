import { crc32 } from 'node:zlib';
import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { epoch, generation, incarnation } from './core/identity.ts';
import type { MessageBody } from './core/replica-messages.ts';
import { encodeSplit } from './core/split-entry.ts';
import { checkAnswer, checkHeartbeat, checkMessage } from './message-checks.ts';
import { BrokenFrame } from './peers/frame-reader.ts';
import { readFrame, writeHeartbeat, writeHeartbeatAnswer } from './peers/peer-frames.ts';
import { type MessageContext, writeShardMessage } from './peers/shard-messages.ts';
import { WireWriter } from './peers/wire-writer.ts';

const sender = incarnation('demo-1/b');
const shards = 4;
const context: MessageContext = {
  self: sender,
  write: () => Buffer.from('a Lease'),
  read: () => undefined,
  freeBytes: () => 9,
};
/** A batch without an effect. */
const content = Buffer.from([1, 0, 0, 0, 0, 0, 0, 0, 9, 0, 0, 0, 0, 0, 0, 0]);
const cut = Buffer.concat([Buffer.from([2]), Buffer.alloc(39)]);
const at = (sequence: number) => ({ epoch: epoch(1), sequence });
const entry = (sequence: number, bytes = content) => ({
  ...at(sequence),
  content: bytes,
  checksum: crc32(bytes),
});
const split = { child: 9, generation: generation(1), firstSlot: 8_192 };
const good: readonly MessageBody[] = [
  { kind: 'entries', previous: at(7), entries: [entry(8), entry(9)], committed: 8 },
  { kind: 'acknowledgement', incarnation: sender, held: at(9), applied: at(8) },
  { kind: 'commit', committed: 9 },
  { kind: 'snapshot-begin', snapshot: 1, from: at(9), splits: [{ ...split, at: at(8) }] },
  {
    kind: 'entries',
    previous: at(7),
    entries: [entry(8, Buffer.from(encodeSplit(split)))],
    committed: 7,
  },
  { kind: 'snapshot-cut', snapshot: 1, index: 1, after: 0, asOf: 9, cut },
  { kind: 'snapshot-end', snapshot: 1, cuts: 1, sessions: Buffer.alloc(12) },
  { kind: 'refusal' },
];

function frameOf(body: MessageBody, shard = 3): Buffer {
  const writer = new WireWriter(256);
  const start = writer.open(4);
  writeShardMessage(writer, shard, { epoch: epoch(1), generation: generation(1), body }, context);
  writer.close(start);
  return writer.buffer.subarray(0, writer.end);
}

/** Reads a frame like a node. */
function readAsNode(frame: Buffer): void {
  const recipient = { shards, nowMs: 1_000 };
  readFrame(frame, sender, context, {
    heartbeat: (beat) => checkHeartbeat(beat, recipient),
    heartbeatAnswer: (answer) => checkAnswer(answer, recipient),
    message: (read) => checkMessage(read, sender, shards),
    leave: (id) => void incarnation(`demo-1/${id}`),
    refusal: () => {},
    request: () => {},
    answer: () => {},
    publication: () => {},
    piece: () => {},
    receipt: () => {},
  });
}

describe('messages of a peer', () => {
  for (const body of good) {
    it(`are accepted if they are valid: ${body.kind}`, () => readAsNode(frameOf(body)));
  }

  const bad: readonly [string, MessageBody, RegExp][] = [
    [
      'an acknowledgement for another node',
      {
        kind: 'acknowledgement',
        incarnation: incarnation('demo-2/c'),
        held: at(9),
        applied: at(8),
      },
      /acknowledges for demo-2\/c/,
    ],
    [
      'entries with a gap',
      { kind: 'entries', previous: at(7), entries: [entry(8), entry(10)], committed: 8 },
      /entry 10 is in the place of entry 9/,
    ],
    [
      'an entry that no engine can apply',
      { kind: 'entries', previous: at(7), entries: [entry(8, Buffer.from('x'))], committed: 8 },
      /a batch can't be applied/,
    ],
    [
      'a split inside of a cell',
      {
        kind: 'entries',
        previous: at(7),
        entries: [entry(8, Buffer.from(encodeSplit({ ...split, firstSlot: 8_193 })))],
        committed: 7,
      },
      /can't begin at slot 8193/,
    ],
    [
      'a part of a snapshot that no engine can install',
      { kind: 'snapshot-cut', snapshot: 1, index: 1, after: 0, asOf: 9, cut: content },
      /a cut can't be applied/,
    ],
    [
      'sessions that are cut off',
      { kind: 'snapshot-end', snapshot: 1, cuts: 1, sessions: Buffer.alloc(11) },
      /too soon/,
    ],
  ];
  for (const [what, body, message] of bad) {
    it(`must not contain ${what}`, () => {
      expect(() => readAsNode(frameOf(body))).to.throw(message);
    });
  }

  it('must name an existing shard', () => {
    expect(() => readAsNode(frameOf({ kind: 'refusal' }, shards))).to.throw(/there is no shard 4/);
  });

  it('must not contain endless promises or marks of the future', () => {
    const beat = { number: 1, promiseMs: 1_000, tableVersion: 1, led: [] };
    const recipient = { shards, nowMs: 1_000 };
    expect(() => checkHeartbeat({ ...beat, promiseMs: 4e9 }, recipient)).to.throw(BrokenFrame);
    expect(() => checkHeartbeat({ ...beat, echoedMark: 1_001 }, recipient)).to.throw(BrokenFrame);
    checkHeartbeat({ ...beat, echoedMark: 1_000 }, recipient);
  });

  it('are rejected with a reason after any change, and never end the process', async () => {
    const writer = new WireWriter(256);
    const led = [{ shard: 1, epoch: epoch(1), generation: generation(1) }];
    writeHeartbeat(writer, { number: 1, promiseMs: 9, tableVersion: 1, led, echoedMark: 3 }, 5);
    writeHeartbeatAnswer(writer, { number: 1, promiseMs: 9, tableVersion: 1, refused: [] });
    const frames = [...good.map((body) => frameOf(body)), writer.buffer.subarray(0, writer.end)];
    const change = fc.tuple(fc.nat({ max: 200 }), fc.nat({ max: 255 }));
    const changed = fc
      .tuple(fc.constantFrom(...frames), fc.array(change, { maxLength: 6 }), fc.nat({ max: 200 }))
      .map(([frame, changes, length]) => {
        const copy = Buffer.from(frame);
        for (const [index, value] of changes) if (index < copy.length) copy[index] = value;
        return length % 3 === 0 ? copy.subarray(0, length) : copy;
      });
    const random = fc.uint8Array({ maxLength: 300 }).map((bytes) => Buffer.from(bytes));
    await fc.assert(
      fc.property(fc.oneof(changed, random), (frame) => {
        try {
          readAsNode(frame);
        } catch (error) {
          if (!(error instanceof BrokenFrame) && !(error instanceof RangeError)) throw error;
        }
      }),
      { numRuns: randomRuns(30_000) },
    );
  });
});
