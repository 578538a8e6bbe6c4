import { expect } from 'chai';
import { describe, it } from 'mocha';
import { sealPayload } from './testing/dump-payload.ts';
import {
  expectNoLeak,
  frame,
  type Harness,
  makeHarness,
  run,
  runBytes,
} from './testing/engine-harness.ts';

const long = 'long '.repeat(20);

/** Payloads of Redis 7.0, in each of its encodings. */
const payloads: readonly {
  readonly payload: string;
  readonly read: readonly string[];
  readonly elements: readonly string[];
}[] = [
  {
    payload:
      'EMM9QGgfaAAAAAwAgWECAQGBYgLxqOQDgWMChHRleHQFgWQC9BQDGpm+HCAiBQmBZQKyeOAoAAkzgWYC8kA50gT/CgCCM7VCXYxn2Q==',
    read: ['HGETALL', 'k'],
    elements: [
      ...['a', '1', 'b', '-7000', 'c', 'text', 'd', '123456789012', 'e', 'x'.repeat(50)],
      ...['f', '-3000000'],
    ],
  },
  {
    payload: 'BAPDDUBkBWxvbmcgbOBTBAFnIMMNQGQFbG9uZyBs4FMEAWcgAW7CcBEBAAFhwAEKAFSSkvaSeRnn',
    read: ['HGETALL', 'k'],
    elements: [long, long, 'n', '70000', 'a', '1'],
  },
  {
    payload: 'Cw4CAAAAAwAAANT+AQACAAoAvd0ARrON6B0=',
    read: ['SMEMBERS', 'k'],
    elements: ['-300', '1', '2'],
  },
  {
    payload: 'CxgIAAAAAgAAAAEAAAAAAAAAAPIFKgEAAAAKAFT1omrnB7X8',
    read: ['SMEMBERS', 'k'],
    elements: ['1', '5000000000'],
  },
  {
    payload: 'AgPDDUBkBWxvbmcgbOBTBAFnIMACAWEKAMQsVjbCJPpf',
    read: ['SMEMBERS', 'k'],
    elements: [long, '2', 'a'],
  },
  {
    payload: 'EcMuNxY3AAAACACBYgLf/QKEdGV4dAWTMC4xMOAFABExFIFhAoMxLjUEBwGDaW5mBP8KAI72puk4uc+O',
    read: ['ZRANGE', 'k', '0', '-1', 'WITHSCORES'],
    elements: ['b', '-3', 'text', '0.1', 'a', '1.5', '7', 'inf'],
  },
  {
    payload: 'BQPDDUBkBWxvbmcgbOBTBAFnIAAAAAAAAABAAWGamZmZmZm5P8AMAAAAAAAA8P8KAN34a6MB1mF7',
    read: ['ZRANGE', 'k', '0', '-1', 'WITHSCORES'],
    elements: ['12', '-inf', 'a', '0.1', long, '2'],
  },
];

/** A short list, and one with three nodes, of which one has only one element. */
const lists = [
  'EgECwzNAjRaNAAAACQCBYQICAd//AoAB4GRsb25nIOBWBAxmz/8C0AAC8v//fwT0IIEAgCADAgAJ/woAyeJuqBk3xQE=',
  'EgMCCgoAAAABAIFiAv8Cw0B6YzYHNiMAAAEA8CggBgB64P8A4P8A4P8A4P8A4P8A4P8A4P8A4P8A4P8A4P8A4P8A4P8A4P8A4P8A4P8A4P8A4P8A4P8A4P8A4P8A4P8A4P8A4P8A4P8A4P8A4P8A4P8A4P8A4P8A4P8A4P8A4P8A4P8A4P8A4A4AAkat/wIKCgAAAAEAgWMC/woAxILi+UeBrEw=',
];

const restore = (harness: Harness, key: string, payload: Buffer): string =>
  runBytes(harness, frame('RESTORE', key, '0', payload, 'REPLACE')).text;

/** The payload that DUMP returns. */
function dump(harness: Harness, key: string): Buffer {
  const reply = run(harness, ['DUMP', key]);
  return Buffer.from(reply.slice(reply.indexOf('\r\n') + 2, -2), 'latin1');
}

/** The same hash of Redis 8.6 (short and long) and of Valkey 9.1. Two of its fields expire. */
const expiring = [
  'GXs402C6AQAAPT0AAAAMAIFhAgEB9Hs402C6AQAACYFiAoR0ZXh0BfQAmLFcLwcAAAmBYwLxqOQDAAGEZ29uZQWBeAIAAf8NACy5L+u+YAip',
  'GHs402C6AQAABAAEZ29uZQF4AAFjwajkgQAABXT73l+GAWIEdGV4dAEBYcABDQD9ozXxrNbMMg==',
  'FgQBYcABezjTYLoBAAABYgR0ZXh0AJixXC8HAAABY8Go5P//////////BGdvbmUBeP//////////UAD2oLfYTfsDjA==',
];

describe('DUMP and RESTORE of collections', () => {
  for (const payload of expiring) {
    it(`keep the expiry of fields in ${payload.slice(0, 10)}`, () => {
      const harness = makeHarness();
      const times = ['HPEXPIRETIME', 'k', 'FIELDS', '4', 'a', 'b', 'c', 'gone'];
      const expected = '*4\r\n:1900000000123\r\n:7900000000000\r\n:-1\r\n:-1\r\n';
      expect(restore(harness, 'k', Buffer.from(payload, 'base64'))).to.equal('+OK\r\n');
      expect(run(harness, times)).to.equal(expected);
      const own = dump(harness, 'k');
      expect(restore(harness, 'k', own)).to.equal('+OK\r\n');
      expect(run(harness, times)).to.equal(expected);
      expect(run(harness, ['HMGET', 'k', 'a', 'b', 'c'])).to.equal(
        '*3\r\n$1\r\n1\r\n$4\r\ntext\r\n$5\r\n-7000\r\n',
      );
      // Later, one field has expired, and then the others are deleted.
      const laterMs = 2_000_000_000_000;
      const late = runBytes(harness, frame('RESTORE', 'k2', '0', own), laterMs).text;
      expect(late).to.equal('+OK\r\n');
      expect(run(harness, ['HLEN', 'k2'], laterMs)).to.equal(':3\r\n');
      expectNoLeak(harness);
    });
  }

  for (const { payload, read, elements } of payloads) {
    it(`read ${payload.slice(0, 20)} of Redis, and their own payload`, () => {
      const harness = makeHarness();
      const expected = elements.map((text) => `$${text.length}\r\n${text}\r\n`).join('');
      expect(restore(harness, 'k', Buffer.from(payload, 'base64'))).to.equal('+OK\r\n');
      expect(run(harness, read)).to.equal(`*${elements.length}\r\n${expected}`);
      expect(restore(harness, 'k', dump(harness, 'k'))).to.equal('+OK\r\n');
      expect(run(harness, read)).to.equal(`*${elements.length}\r\n${expected}`);
      expectNoLeak(harness);
    });
  }

  it('read lists', () => {
    const harness = makeHarness();
    for (const list of lists) {
      expect(restore(harness, 'k', Buffer.from(list, 'base64'))).to.equal('+OK\r\n');
      expect(run(harness, ['TYPE', 'k'])).to.equal('+list\r\n');
      const payload = dump(harness, 'k');
      expect(restore(harness, 'k2', payload)).to.equal('+OK\r\n');
      expect(dump(harness, 'k2').equals(payload)).to.equal(true);
    }
    expect(dump(harness, 'k').subarray(0, 5).toString('latin1')).to.equal('\x01\x03\x01b\x63');
    expectNoLeak(harness);
  });

  it('have long payloads, and reject damaged ones', () => {
    const harness = makeHarness();
    const fields = Array.from({ length: 4000 }, (_, index) => [`f${index}`, `${index * 977}`]);
    run(harness, ['HSET', 'k', ...fields.flat(), 'long', 'x'.repeat(400_000)]);
    const payload = dump(harness, 'k');
    expect(restore(harness, 'k2', payload)).to.equal('+OK\r\n');
    expect(run(harness, ['HGETALL', 'k2'])).to.equal(run(harness, ['HGETALL', 'k']));
    payload[1000] = (payload[1000] ?? 0) ^ 1;
    expect(restore(harness, 'k2', payload)).to.match(/^-ERR DUMP payload version or checksum/);
    expectNoLeak(harness);
  });
});

describe('RESTORE of a listpack with an element of 16,383 bytes', () => {
  const value = 'x'.repeat(16_378);
  const tails = { 'Redis 7.0': [0x00, 0xff, 0xff], 'Valkey 9.1': [0x7f, 0xff] };

  /** Returns a string of an RDB file. Each small integer is followed by its length. */
  function pack(before: readonly number[], tail: readonly number[], last: number): number[] {
    const element = [0xf0, 0xfa, 0x3f, 0, 0, ...Buffer.from(value), ...tail];
    const elements = [...before.flatMap((number) => [number, 1]), ...element, last, 1, 0xff];
    const [low, high] = [(elements.length + 6) & 255, (elements.length + 6) >> 8];
    return [0x80, 0, 0, high, low, low, high, 0, 0, before.length + 2, 0, ...elements];
  }

  function restore(payload: readonly number[]): Harness {
    const harness = makeHarness();
    const command = frame('RESTORE', 'k', '0', sealPayload(Buffer.from(payload)));
    expect(runBytes(harness, command).text).to.equal('+OK\r\n');
    return harness;
  }

  for (const [server, tail] of Object.entries(tails)) {
    it(`reads a list of ${server}`, () => {
      const harness = restore([18, 1, 2, ...pack([], tail, 7)]);
      const { text } = runBytes(harness, frame('LRANGE', 'k', '0', '-1'));
      expect(text).to.equal(`*2\r\n$16378\r\n${value}\r\n$1\r\n7\r\n`);
    });

    it(`reads a stream of ${server}`, () => {
      const firstId = [16, ...Buffer.alloc(15), 1];
      const entries = pack([1, 0, 1, 9, 0, 2, 0, 0], tail, 4);
      const harness = restore([15, 1, ...firstId, ...entries, 1, 0, 1, 0]);
      const { text } = runBytes(harness, frame('XRANGE', 'k', '-', '+'));
      expect(text).to.contain(`$1\r\n9\r\n$16378\r\n${value}\r\n`);
    });
  }
});
