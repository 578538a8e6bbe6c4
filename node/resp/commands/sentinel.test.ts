import { expect } from 'chai';
import { describe, it } from 'mocha';
import { expectReplies, runCommand, withClient } from '../../server/testing/expect-replies.ts';
import { serviceAddress } from './sentinel.ts';

describe('SENTINEL', () => {
  it('names the same address for every master', () =>
    withClient(async (client) => {
      const address = await runCommand(client, 'SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'anything');
      expect(address).to.have.length(2);
      const [host, port] = address as [string, string];
      const ask = async (...words: string[]) =>
        (await runCommand(client, 'SENTINEL', ...words)) as readonly Map<string, string>[];
      await runCommand(client, 'HELLO', '3');
      const masters = await ask('MASTERS');
      expect(masters.map((one) => one.get('name'))).to.include('mymaster');
      const replicas = await ask('REPLICAS', 'anything');
      expect(replicas.map((one) => one.get('flags'))).to.deep.equal(['slave']);
      const master = (await runCommand(client, 'SENTINEL', 'MASTER', 'anything')) as Map<
        string,
        string
      >;
      expect(master.get('name')).to.equal('anything');
      expect(await ask('PRIMARY', 'anything')).to.deep.equal(master);
      expect(await ask('PRIMARIES')).to.deep.equal(masters);
      expect(await ask('GET-PRIMARY-ADDR-BY-NAME', 'anything')).to.deep.equal(address);
      for (const one of [master, ...masters, ...replicas]) {
        expect([one.get('ip'), one.get('port')]).to.deep.equal([host, port]);
      }
    }));

  it('lists no replica for Predis, which would read there and refuse its ROLE', () =>
    expectReplies([['SENTINEL SLAVES x', '*0\r\n']]));

  it('has no other Sentinels, and refuses as Redis does', () =>
    expectReplies([
      ['SENTINEL SENTINELS x', '*0\r\n'],
      [
        'SENTINEL CKQUORUM x',
        '+OK 1 usable Sentinels. Quorum and failover authorization can be reached\r\n',
      ],
      ['SENTINEL FOO', "-ERR unknown subcommand 'FOO'. Try SENTINEL HELP.\r\n"],
      ['SENTINEL MASTER', "-ERR wrong number of arguments for 'sentinel|master' command\r\n"],
    ]));

  it('names the Service on Kubernetes', () => {
    const address = { host: 'demo-0.demo-nodes.shop.svc', port: 6379 };
    const identity = {
      cluster: 'demo',
      addresses: { resp: address, grpc: address, peer: address },
    };
    const settings = { leases: 'kubernetes', namespace: 'shop', anyPort: 6380 };
    expect(serviceAddress(identity, settings)).to.deep.equal({ host: 'demo.shop.svc', port: 6379 });
    expect(serviceAddress(identity, { ...settings, leases: 'socket:/x' }).port).to.equal(6380);
  });
});
