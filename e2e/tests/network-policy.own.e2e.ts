/** Checks who can reach which port of a node while the NetworkPolicy of the operator is active. */
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { waitUntil } from '../cluster/run-command.ts';
import { patchSpec } from '../support/cluster-object.ts';
import { makeCluster, nodePods } from '../support/demo.ts';
import { testEnvironment } from '../support/environment.ts';
import {
  apply,
  deleteNamespace,
  kubectl,
  makeNamespace,
  tryKubectl,
  wait,
} from '../support/kubectl.ts';
import { operatorNamespace, operatorPods, requireOperator } from '../support/operator.ts';
import { scriptPod } from '../support/pods.ts';
import { PolicyEngine } from '../support/policy-engine.ts';

const namespace = 'e2e-network-policy';
const name = 'guarded';
const ports = [6379, 6380, 26_379, 7379, 8379, 9121] as const;
const [resp, any, sentinel, grpc, peer, metrics] = ports;
const changedMs = 30_000;

describe('the NetworkPolicy of a cluster', function () {
  this.timeout(3 * 60_000);
  let engine: PolicyEngine;

  before(async () => {
    await requireOperator();
    await makeNamespace(namespace);
    const { image } = testEnvironment();
    const script = 'setInterval(() => {}, 1e9)';
    await apply(scriptPod({ name: 'stranger', namespace, image, script }));
    await makeCluster(namespace, name, { shards: 4 }, 60);
    await wait('condition=Ready', 60, '-n', namespace, 'pod/stranger');
    engine = await PolicyEngine.start(namespace);
  });
  after(async () => {
    await engine?.[Symbol.asyncDispose]();
    await deleteNamespace(namespace);
  });

  /** Returns the ports of a node that accept a connection from a pod. */
  async function openFrom(pod: string, home: string = namespace): Promise<readonly number[]> {
    const [, target] = await nodePods(namespace, name);
    const script = `const open = await Promise.all(${JSON.stringify(ports)}.map((port) =>
      new Promise((resolve) => {
        const socket = require('node:net').connect({ host: '${target?.status.podIP}', port });
        socket.setTimeout(1500, () => socket.destroy());
        socket.on('connect', () => { resolve([port]); socket.destroy(); });
        socket.on('error', () => {}).on('close', () => resolve([]));
      })));
      console.log(JSON.stringify(open.flat()));`;
    const wrapped = `(async () => { ${script} })()`;
    return JSON.parse(await kubectl('exec', pod, '-n', home, '--', 'node', '-e', wrapped));
  }
  const patch = (spec: object) => patchSpec({ namespace, name }, spec);
  const opened = (wanted: readonly number[]) =>
    waitUntil(`a stranger reaches ${wanted.join()}`, changedMs, async () => {
      const open = await openFrom('stranger');
      return open.join() === wanted.join() || `it reaches ${open.join()}`;
    });

  it('lets other pods reach only the ports for clients', async () => {
    expect(await openFrom('stranger')).to.deep.equal([resp, any, sentinel, grpc]);
  });

  it('lets nodes reach each other, and the operator read figures', async () => {
    expect(await openFrom(`${name}-0`)).to.deep.equal([resp, any, sentinel, grpc, peer]);
    const [operator] = await operatorPods();
    const open = await openFrom(operator?.metadata.name ?? '', operatorNamespace);
    expect(open).to.deep.equal([resp, any, sentinel, grpc, metrics]);
  });

  it('lets a new pod in, which becomes ready and catches up', async () => {
    const [pod] = await nodePods(namespace, name);
    await kubectl('delete', 'pod', `${name}-0`, '-n', namespace);
    await waitUntil('the pod is another one', changedMs, async () => {
      const [now] = await nodePods(namespace, name);
      return now !== undefined && now.metadata.uid !== pod?.metadata.uid;
    });
    await wait('condition=InSync', 90, '-n', namespace, `rdb/${name}`);
    await wait('condition=Ready', 90, '-n', namespace, `rdb/${name}`);
  });

  it('admits the sources in the spec', async () => {
    await patch({ monitoring: { from: [{ podSelector: { matchLabels: { app: 'stranger' } } }] } });
    await opened([resp, any, sentinel, grpc, metrics]);
    await patch({ clients: { from: [{ ipBlock: { cidr: '192.0.2.0/24' } }] } });
    await opened([metrics]);
  });

  it('is removed by networkPolicy: None, and can be restored', async () => {
    await patch({ networkPolicy: 'None' });
    await opened(ports);
    const gone = await tryKubectl(['get', 'networkpolicy', name, '-n', namespace]);
    expect(gone.stderr).to.contain('NotFound');
    await patch({ networkPolicy: 'Managed', clients: null, monitoring: null });
    await opened([resp, any, sentinel, grpc]);
  });
});
