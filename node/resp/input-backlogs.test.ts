import { Socket } from 'node:net';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { backlogEvent } from '../sockets/guard-tls.ts';
import { InputBacklogs } from './input-backlogs.ts';

describe('input that piles up in TLS connections', () => {
  it('causes one measurement of the memory for all records of a read', () => {
    let measurements = 0;
    const backlogs = new InputBacklogs({ add: () => undefined }, () => {
      measurements++;
      return false;
    });
    const makeSocket = () => Object.assign(new Socket(), { encrypted: true });
    const [first, second] = [makeSocket(), makeSocket()];
    for (const socket of [first, second]) backlogs.watchSocket(socket);
    for (const socket of [first, second, first]) {
      // So many records of one byte fit into 16 KiB.
      for (let record = 0; record < 712; record++) socket.emit(backlogEvent);
    }
    expect(measurements).to.equal(3);
  });
});
