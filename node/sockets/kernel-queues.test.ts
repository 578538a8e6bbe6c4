import { expect } from 'chai';
import { describe, it } from 'mocha';
import { observeKernelQueues } from './kernel-queues.ts';
import { parseQueues } from './socket-table.ts';

const ipv6 = '0000000000000000FFFF00000100007F';
const table = `  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 0100007F:18EB 00000000:0000 0A 00000000:00000007 00:00000000 00000000     0        0 11 1
   1: 0100007F:18EB 0100007F:9C40 01 00000100:00000001 04:00000014 00000000     0        0 12 2
   2: 0100007F:9C40 0100007F:18EB 01 00000000:00010000 00:00000000 00000000     0        0 13 1
   3: 0100007F:18EB 0100007F:9C41 01 00000000:00000000 02:00000014 00000000     0        0 14 2
10000: ${ipv6}:18EB ${ipv6}:9C42 04 00000010:00000000 01:00000014 00000000 65532        0 0 2
`;

describe('the queues of the kernel', () => {
  it('omit listeners, idle connections and other ports', () => {
    expect(parseQueues(table, [0, 6379])).to.deep.equal([
      { inode: 12, bytes: 257, isStalled: true },
      { inode: 0, bytes: 16, isStalled: false },
    ]);
  });

  it('charge memory outside of all queues to idle connections, most to the address with the most', () => {
    const idle = ['0A', '0B', '0B'].map(
      (host, index) =>
        `0: 0100007F:18EB ${host}00007F:9C41 01 00000000:00000000 00:0 0 0 0 ${index + 1} 2`,
    );
    const bytesOf = (charged: number) =>
      parseQueues(idle.join('\n'), [6379], charged).map(({ bytes }) => bytes);
    expect(bytesOf(1e6)).to.deep.equal([]);
    expect(bytesOf(5e8)).to.deep.equal([1e8, 2e8, 2e8]);
  });

  const allBytes = 257 + 65_536 + 16;
  for (const [charged, totalBytes, factor] of [
    [3 * allBytes, 3 * allBytes, 3],
    [100 * allBytes, 100 * allBytes, 64],
    [0, 409_600_000, 1],
  ] as const) {
    it(`count up to ${factor} times if their control group has ${charged} bytes`, () => {
      const files = new Map([
        ['/proc/self/smaps', 'KernelPageSize: 4 kB'],
        ['/proc/self/net/sockstat', 'TCP: inuse 5 mem 100000'],
        ['/proc/self/net/tcp', table],
        ['group', `anon 1\nsock ${charged}\n`],
      ]);
      const read = (path: string) => files.get(path) ?? '';
      const kernel = observeKernelQueues([6379], { groupFile: 'group', read });
      expect(kernel.readTotalBytes()).to.equal(totalBytes);
      expect(kernel.listQueues().map(({ bytes }) => bytes)).to.deep.equal([
        257 * factor,
        16 * Math.min(factor, 4),
      ]);
    });
  }
});
