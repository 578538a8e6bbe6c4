import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import type { RDbClusterSpec } from '../rdbcluster.ts';
import { defaultSpec, World } from '../testing/world.ts';

type Service = RDbClusterSpec['service'];

const withService = (change: Partial<Service>) => ({
  service: { ...defaultSpec.service, ...change },
});

describe('access from outside of Kubernetes', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const start = async (change: Partial<Service>): Promise<void> => {
    world.create(withService(change));
    await world.settle();
  };
  const service = (name: string) => world.find(resourceTypes.Service, name);
  const addresses = () =>
    world.get(resourceTypes.ConfigMap, 'demo-config').data?.['RDB_EXTERNAL_ADDRESSES'];
  const assignNodePort = (name: string, nodePort: number) =>
    world.edit(resourceTypes.Service, name, ({ spec, ...object }) => {
      const [port] = (spec?.['ports'] ?? []) as unknown as object[];
      return { ...object, spec: { ...spec, ports: [{ ...port, nodePort }] } };
    });
  const assignBalancer = (name: string, ingress: object) =>
    world.edit(
      resourceTypes.Service,
      name,
      (object) => ({ ...object, status: { loadBalancer: { ingress: [ingress] } } }),
      'status',
    );

  it('does not exist by default', async () => {
    await start({});
    expect(service('demo-external')).to.equal(undefined);
    expect(addresses()).to.equal(undefined);
    expect(world.condition('ExternallyReachable')).to.equal(undefined);
  });

  it('has a Service of its own, and passes the address of the load balancer to the nodes', async () => {
    await start({ type: 'LoadBalancer', annotations: { size: 'small' } });
    expect(service('demo')?.spec?.['type']).to.equal('ClusterIP');
    expect(service('demo-external')?.spec).to.deep.include({
      type: 'LoadBalancer',
      ports: [
        { name: 'resp', port: 6379, targetPort: 6381, protocol: 'TCP' },
        { name: 'grpc', port: 7379, targetPort: 'grpc', protocol: 'TCP' },
      ],
    });
    expect(service('demo-external')?.metadata.annotations).to.include({ size: 'small' });
    expect(world.reasonOf('ExternallyReachable')).to.equal('AddressPending');
    expect(world.reasonOf('Ready')).to.equal('Ready');
    const pod = world.get(resourceTypes.Pod, 'demo-0').metadata.uid;

    assignBalancer('demo-external', { hostname: 'lb.example.com' });
    await world.settle();
    expect(addresses()).to.equal('lb.example.com:6379');
    expect(world.cluster.status?.externalAddress).to.equal('lb.example.com:6379');
    expect(world.reasonOf('ExternallyReachable')).to.equal('AddressAssigned');
    expect(world.eventReasons()).to.include('ExternalAddressAssigned');
    expect(world.get(resourceTypes.Pod, 'demo-0').metadata.uid).to.equal(pod);
  });

  it('reaches a node that is not ready at its own address, because it can lead shards', async () => {
    await start({ type: 'NodePort', perNode: true });
    const names = world
      .list(resourceTypes.Service)
      .filter(({ spec }) => spec?.['publishNotReadyAddresses'] === true)
      .map(({ metadata }) => metadata.name);
    expect(names).to.have.members([
      'demo-nodes',
      ...[0, 1, 2].map((one) => `demo-${one}-external`),
    ]);
  });

  it('reports a load balancer that gets no address', async () => {
    await start({ type: 'LoadBalancer' });
    const { recheckInMs = Number.POSITIVE_INFINITY } = await world.reconcile();
    expect(recheckInMs).to.be.at.most(300_000);
    world.offsetMs += 301_000;
    await world.settle();
    expect(world.reasonOf('ExternallyReachable')).to.equal('AddressMissing');
    expect(world.eventReasons()).to.include('ExternalAddressMissing');
  });

  it('uses the address of a host with NodePort, and another one if that host is lost', async () => {
    await start({ type: 'NodePort' });
    assignNodePort('demo-external', 30_379);
    await world.settle();
    expect(addresses()).to.equal('192.0.2.0:30379');
    world.kubernetes.lostHosts.set('host-0', world.nowMs());
    await world.settle();
    expect(addresses()).to.equal('192.0.2.1:30379');
    // Clients would have to reconnect for nothing.
    world.kubernetes.lostHosts.clear();
    await world.settle();
    expect(addresses()).to.equal('192.0.2.1:30379');
  });

  it('gives up a cordoned host, unless all hosts are cordoned', async () => {
    await start({ type: 'NodePort' });
    assignNodePort('demo-external', 30_379);
    await world.settle();
    world.kubernetes.cordonedHosts.add('host-0');
    await world.settle();
    expect(addresses()).to.equal('192.0.2.1:30379');
    world.kubernetes.cordonedHosts.add('host-1').add('host-2');
    await world.settle();
    expect(addresses()).to.equal('192.0.2.1:30379');
  });

  it('prefers the name in the spec', async () => {
    await start({ type: 'NodePort', externalHost: 'redis.example.com' });
    assignNodePort('demo-external', 30_379);
    await world.settle();
    expect(addresses()).to.equal('redis.example.com:30379');
  });

  it('has an address for each node with perNode', async () => {
    await start({ type: 'LoadBalancer', perNode: true });
    assignBalancer('demo-external', { ip: '203.0.113.9' });
    assignBalancer('demo-0-external', { ip: '203.0.113.10' });
    assignBalancer('demo-1-external', { ip: '203.0.113.11' });
    await world.settle();
    const { selector, ports } = service('demo-1-external')?.spec ?? {};
    expect(selector).to.include({ 'statefulset.kubernetes.io/pod-name': 'demo-1' });
    expect(ports).to.have.nested.property('[0].targetPort', 6382);
    expect(world.reasonOf('ExternallyReachable')).to.equal('NodeAddressesPending');
    expect(world.condition('ExternallyReachable')?.message).to.contain('demo-2-external');
    assignBalancer('demo-2-external', { ip: '203.0.113.12' });
    await world.settle();
    expect(world.reasonOf('ExternallyReachable')).to.equal('AddressAssigned');
    expect(addresses()).to.equal(
      '203.0.113.9:6379,demo-0=203.0.113.10:6379,demo-1=203.0.113.11:6379,demo-2=203.0.113.12:6379',
    );
  });

  it('ends when the spec no longer wants it', async () => {
    await start({ type: 'NodePort', perNode: true });
    expect(service('demo-2-external')).not.to.equal(undefined);
    world.editSpec(withService({ type: 'NodePort' }));
    await world.settle();
    expect(service('demo-2-external')).to.equal(undefined);
    expect(service('demo-external')).not.to.equal(undefined);
    world.editSpec(withService({}));
    await world.settle();
    expect(service('demo-external')).to.equal(undefined);
    expect(service('demo')).not.to.equal(undefined);
    expect(addresses()).to.equal(undefined);
  });

  it('removes source ranges that the spec no longer has', async () => {
    await start({ type: 'LoadBalancer', loadBalancerSourceRanges: ['203.0.113.0/24'] });
    expect(service('demo-external')?.spec).to.have.property('loadBalancerSourceRanges');
    world.editSpec(withService({ type: 'LoadBalancer' }));
    await world.settle();
    expect(service('demo-external')?.spec).not.to.have.property('loadBalancerSourceRanges');
  });

  it('has the labels and annotations of the spec, and loses only those again', async () => {
    const given = { labels: { pool: 'blue' }, annotations: { internal: 'true' } };
    const textsOf = (name: string): string[] => {
      const { labels, annotations } = service(name)?.metadata ?? {};
      const names = Object.keys({ ...labels, ...annotations });
      return names.filter((one) => !one.includes('/')).sort();
    };
    await start(given);
    expect(service('demo')?.metadata.labels).to.include(given.labels);
    expect(textsOf('demo')).to.deep.equal(['internal', 'pool']);
    expect(textsOf('demo-nodes')).to.deep.equal([]);

    world.editSpec(withService({ type: 'NodePort', perNode: true, ...given }));
    await world.settle();
    expect(textsOf('demo')).to.deep.equal([]);
    expect(textsOf('demo-0-external')).to.deep.equal(['internal', 'pool']);

    world.edit(resourceTypes.Service, 'demo-external', ({ metadata, ...object }) => ({
      ...object,
      metadata: { ...metadata, labels: { ...metadata.labels, foreign: 'yes' } },
    }));
    world.editSpec(withService({ type: 'NodePort' }));
    await world.settle();
    expect(textsOf('demo-external')).to.deep.equal(['foreign']);
  });

  it('is allowed by the NetworkPolicy, from the sources of clients if there are any', async () => {
    const external = () => {
      const { ingress } = world.get(resourceTypes.NetworkPolicy, 'demo').spec ?? {};
      const rules = ingress as unknown as { ports: { port: number }[]; from?: object[] }[];
      return rules.find(({ ports }) => ports.some(({ port }) => port === 6381));
    };
    await start({});
    expect(external()).to.equal(undefined);
    const wanted = { type: 'LoadBalancer', loadBalancerSourceRanges: ['203.0.113.0/24'] } as const;
    world.editSpec(withService(wanted));
    await world.settle();
    expect(external()).not.to.have.property('from');
    const team = { podSelector: { matchLabels: { team: 'a' } } };
    world.editSpec({ clients: { from: [team] } });
    await world.settle();
    expect(external()?.from).to.deep.include.members([
      team,
      { ipBlock: { cidr: '203.0.113.0/24' } },
    ]);
  });
});
