import { once } from 'node:events';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { realScheduler } from '@r-db/kubernetes/scheduler.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { collectGarbage } from '../../runtime/process-memory.ts';
import { TcpTransport } from './tcp-transport.ts';
import { identityOf, key } from './testing/test-peer.ts';

const inputs = {
  nothing: Buffer.alloc(0),
  'a part of a frame': Buffer.of(0, 0, 1, 0, 1),
  'a wrong proof': Buffer.of(0, 0, 0, 1, 1),
  'too long a frame': Buffer.alloc(60_000, 1),
};

// Only open connections have a bound, so closed ones must keep no memory.
describe('closed connections of strangers to the peer port', () => {
  for (const [name, bytes] of Object.entries(inputs)) {
    it(`are garbage at once after ${name}`, async () => {
      using transport = new TcpTransport({
        ...{ self: identityOf('demo-0', 'a'), keys: [key], scheduler: realScheduler },
        onRefused: () => {},
      });
      transport.accept(() => expect.fail('a stranger was accepted'));
      const { server } = transport;
      const accepted: WeakRef<Socket>[] = [];
      server.on('connection', (socket) => accepted.push(new WeakRef(socket)));
      await once(server.listen(0, '127.0.0.1'), 'listening');
      while (accepted.length < 20) {
        const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
        socket.on('error', () => {}).end(bytes);
        await new Promise((resolve) => socket.resume().once('close', resolve));
      }
      await nextTurn();
      collectGarbage();
      // Caches of V8 can keep single objects.
      expect(accepted.filter((one) => one.deref() !== undefined).length).to.be.below(5);
    });
  }
});
