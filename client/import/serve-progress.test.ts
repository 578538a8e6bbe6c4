import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { ImportReport } from './import-report.ts';
import { readOrders, serveProgress } from './serve-progress.ts';

describe('the progress of an import', () => {
  it('is served without the names of servers', async () => {
    const report = new ImportReport();
    await using server = await serveProgress(report, 0);
    const read = async () => (await fetch(`http://127.0.0.1:${server.port}/`)).json();
    expect(await read()).to.deep.equal({ phase: 'Copying', keys: 0, missing: 0, comparedKeys: 0 });
    report.keys = 5;
    for (const lagBytes of [3, 4]) {
      Object.assign(report.addSource('old-redis:6379'), { phase: 'following', lagBytes });
    }
    const expected = { phase: 'Following', keys: 5, missing: 0, lagBytes: 7, comparedKeys: 0 };
    expect(await read()).to.deep.equal(expected);
    report.addSource('silent:6379').phase = 'following';
    expect(await read()).to.not.have.property('lagBytes');
  });

  it('is sent once for a pipeline of requests', async () => {
    await using server = await serveProgress(new ImportReport(), 0);
    const socket = connect(server.port, '127.0.0.1');
    socket.end('GET / HTTP/1.1\r\nHost: a\r\n\r\n'.repeat(10));
    expect((await text(socket)).match(/200 OK/g)).to.have.length(1);
  });

  it('goes on when a file has the order', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'rdb-order-'));
    const file = join(folder, 'cut-over');
    const ended = new AbortController();
    const orders = readOrders(file, ended.signal);
    expect((await orders.next()).value).to.equal('');
    writeFileSync(file, 'true');
    expect((await orders.next()).value).to.equal('true');
    ended.abort();
    expect((await orders.next()).done).to.equal(true);
    rmSync(folder, { recursive: true });
  });
});
