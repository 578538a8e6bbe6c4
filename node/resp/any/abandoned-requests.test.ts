import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { VirtualLink } from '../../replication/peers/testing/virtual-link.ts';
import { AbandonedRequests } from './abandoned-requests.ts';
import { forwardingLimits } from './limits.ts';
import type { RoutedRequest } from './routed-request.ts';

const [read, write] = [1, 2];
const makeRequest = (writes: boolean) =>
  ({ request: { writes }, isGone: true, shard: 0, protocol: 2, database: 0 }) as RoutedRequest;

describe('abandoned requests', () => {
  for (const [protocol, expected] of [
    [2, [read]],
    [3, [read, write]],
  ] as const) {
    it(`get one notice, as far as version ${protocol} of the protocol knows it`, async () => {
      const numbers: number[] = [];
      const link = new VirtualLink({ request: (number) => numbers.push(number) }, protocol);
      const sent = new Map([read, write].map((number) => [number, makeRequest(number === write)]));
      new AbandonedRequests(new Map([[link.sender.connection, sent]]), undefined).watchRequests();
      for (let check = 0; check < 3; check++) await sleep(forwardingLimits.abandonedCheckMs);
      sent.clear();
      link.transmitAll(1_000);
      expect(numbers).to.deep.equal(expected);
    });
  }
});
