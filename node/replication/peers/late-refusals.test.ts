import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { ByteSocket, SocketListener } from '../../sockets/byte-socket.ts';
import { incarnation } from '../core/identity.ts';
import { helloOf } from './peer-hello.ts';
import type { DialOptions, OnPeer } from './peer-transport.ts';
import { Peers } from './peers.ts';
import { identityOf, key } from './testing/test-peer.ts';

const socket: ByteSocket = {
  unsentBytes: 0,
  isPaused: false,
  destroyed: false,
  write: () => true,
  pause: () => {},
  resume: () => {},
  end: () => {},
  destroy: () => {},
};

/** Node demo-0, whose connections and failures the test makes. It dials at once. */
function startPeers() {
  const events: string[] = [];
  const dials: DialOptions[] = [];
  let accept: OnPeer | undefined;
  const tasks: (() => void)[] = [];
  const peers = new Peers({
    self: incarnation('demo-0/a'),
    transport: {
      accept: (onPeer) => {
        accept = onPeer;
      },
      dial: (options) => {
        dials.push(options);
        return { close: () => {} };
      },
      setKeys: () => {},
      [Symbol.dispose]: () => {},
    },
    context: {
      self: incarnation('demo-0/a'),
      write: () => new Uint8Array(0),
      read: () => undefined,
      freeBytes: () => 0,
    },
    scheduler: {
      nowMs: () => 0,
      after: (_, task) => {
        tasks.push(task);
        return () => tasks.splice(tasks.indexOf(task), 1);
      },
    },
    promiseMs: () => 1_000,
    handlersOf: () => ({
      heartbeat: () => {},
      heartbeatAnswer: () => {},
      message: () => {},
      leave: () => {},
      request: () => {},
      answer: () => {},
      publication: () => {},
    }),
    unsentBytesMax: 1_000,
    onPeer: (peer, state) => events.push(`${peer} ${state}`),
    onRefused: () => {},
    onClosed: () => {},
  });
  const dial = (): DialOptions => {
    tasks.pop()?.();
    return dials.at(-1) as DialOptions;
  };
  const connect = (start: string): SocketListener =>
    (accept as OnPeer)({
      socket,
      hello: helloOf(identityOf('demo-1', start), ''),
      key,
      usesTls: false,
    });
  peers.setAddresses(new Map([['demo-1', { host: 'demo-1', port: 1 }]]));
  return { peers, events, dial, connect };
}

describe('a closed connection', () => {
  it('drops its messages, however often it is flushed', () => {
    const { peers, connect } = startPeers();
    const listener = connect('b');
    const connection = peers.connectionTo('demo-1');
    connection?.answerRequest(1, { outcome: 'not-executed', replies: new Uint8Array(0) });
    listener.closed(undefined);
    connection?.flush();
    connection?.flush();
    expect(connection?.bytes).to.equal(0);
  });
});

describe('a refused connection', () => {
  it('proves that the process has ended that was connected before', () => {
    const { events, dial, connect } = startPeers();
    connect('b').closed(undefined);
    dial().onFailed(true);
    expect(events).to.deep.equal(['demo-1/b up', 'demo-1/b down', 'demo-1/b refused']);
  });

  it('proves nothing about a process that has connected in the meantime', () => {
    const { events, dial, connect } = startPeers();
    connect('b').closed(undefined);
    const dialed = dial();
    const listener = connect('c');
    dialed.onFailed(true);
    expect(events.slice(2)).to.deep.equal(['demo-1/c up']);
    listener.closed(undefined);
    expect(events.slice(3)).to.deep.equal(['demo-1/c down']);
  });

  it('proves nothing about such a process after its connection has broken', () => {
    const { events, dial, connect } = startPeers();
    connect('b').closed(undefined);
    const dialed = dial();
    connect('c').closed(undefined);
    dialed.onFailed(true);
    expect(events.slice(2)).to.deep.equal(['demo-1/c up', 'demo-1/c down']);
  });
});
