import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { Client } from '../rdb-client.ts';
import { watchGenerations } from './generation-watch.ts';

describe('the watch of generations', () => {
  it('ends its wait for a leader at an interruption', async () => {
    const topology = { shards: [{ shard: 0 }], nodes: [] };
    const client = { topology: () => topology } as unknown as Client;
    const interrupt = new AbortController();
    const watching = watchGenerations(client, interrupt.signal);
    interrupt.abort(new Error('interrupted'));
    expect(await watching.catch(String)).to.equal('Error: interrupted');
  });
});
