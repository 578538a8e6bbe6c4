import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { KernelQueue } from '../sockets/socket-table.ts';
import { SocketMemory } from './socket-memory.ts';

const mebibyte = 2 ** 20;

/** A node whose sockets have a room of 100 MiB at first. */
class Host {
  queues: KernelQueue[] = [];
  foreignMebibytes = 0;
  freeMebibytes = 200;
  nowMs = 0;
  scans = 0;
  resetsOnClose = false;
  readonly disconnected: number[] = [];
  readonly memory = new SocketMemory({
    kernel: this,
    sockets: this,
    freeBytes: () => this.freeMebibytes * mebibyte,
    clock: { monotonicMs: () => this.nowMs },
    onCutOff: () => undefined,
  });

  addQueue({ inode = 0, mebibytes = 0, isStalled = false }): void {
    this.queues.push({ inode, bytes: mebibytes * mebibyte, isStalled });
    this.memory.checkSockets();
  }

  readTotalBytes(): number {
    return this.queues.reduce((sum, { bytes }) => sum + bytes, this.foreignMebibytes * mebibyte);
  }

  listQueues(): KernelQueue[] {
    this.scans++;
    return this.queues;
  }

  disconnectSocket(inode: number): boolean {
    this.disconnected.push(inode);
    this.queues = this.queues.filter((queue) => queue.inode !== inode);
    return true;
  }
}

describe('the memory of sockets', () => {
  it('needs no scan on a quiet host, and one in a second on a busy host', () => {
    const host = new Host();
    host.addQueue({ inode: 1, mebibytes: 20 });
    expect(host.scans).to.equal(0);
    host.foreignMebibytes = 1000;
    for (; host.nowMs < 3000; host.nowMs += 50) host.memory.checkSockets();
    expect(host).to.deep.include({ scans: 3, resetsOnClose: false, disconnected: [] });
  });

  it('is freed at once, first at stalled clients and then at the largest', () => {
    const host = new Host();
    host.foreignMebibytes = 1000;
    host.addQueue({ inode: 1, mebibytes: 30 });
    host.addQueue({ inode: 2, mebibytes: 40 });
    host.addQueue({ inode: 3, mebibytes: 10, isStalled: true });
    expect(host).to.deep.include({ resetsOnClose: true, disconnected: [] });
    host.addQueue({ inode: 4, mebibytes: 30 });
    expect(host.disconnected).to.deep.equal([3, 2]);
  });

  it('gives way if the process grows, and allows ordinary closes afterwards', () => {
    const host = new Host();
    host.addQueue({ inode: 1, mebibytes: 90 });
    host.freeMebibytes = 150;
    host.memory.checkSockets();
    host.memory.checkSockets();
    expect(host).to.deep.include({ resetsOnClose: false, disconnected: [1] });
  });

  it('causes neither constant scans nor resets of ordinary clients, if closed sockets hold it', () => {
    const host = new Host();
    host.addQueue({ inode: 1, mebibytes: 10 });
    host.addQueue({ inode: 0, mebibytes: 300 });
    host.memory.checkSockets();
    expect(host).to.deep.include({ scans: 1, disconnected: [] });
  });
});
