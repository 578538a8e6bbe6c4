/**
 * Starts etcd, the API server, the controller manager, the scheduler and CoreDNS in the network
 * namespace `rdb-cp`.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Binaries } from './build.ts';
import {
  apiServerPort,
  controlPlane,
  hosts,
  inState,
  inside,
  type Layout,
  podCidr,
  serviceCidr,
} from './layout.ts';
import { apiServerReadyMs, nodesReadyMs } from './limits.ts';
import { startServer } from './processes.ts';
import { runCommand, tryCommand, waitUntil } from './run-command.ts';

const domain = 'cluster.local';
const readyPort = 8181;

/**
 * Priority of the control plane, which usually has its own machines. Here it shares the processors
 * with pods, kubelets and clients. An update of a Lease took up to half a second while a container
 * was created. Where the kernel does not allow the priority, `nice` logs that and continues.
 */
const aheadOfOthers = ['nice', '-n', '-10'];

/** Resolves when the API server serves. */
export async function startControlPlane(layout: Layout, binaries: Binaries): Promise<void> {
  const keys = inState.keys(layout);
  const server = (program: string) => join(binaries.servers, program);
  const start = (name: string, ...command: readonly string[]) =>
    startServer(layout, name, controlPlane.namespace, command);
  const startAhead = (name: string, ...command: readonly string[]) =>
    start(name, ...aheadOfOthers, ...command);
  writeConfiguration(layout);
  startAhead(
    'etcd',
    ...[binaries.etcd, '--data-dir', join(layout.state, 'etcd'), '--log-level', 'warn'],
    // The data lives no longer than the cluster, so nothing is lost if the machine stops.
    '--unsafe-no-fsync',
    ...['--listen-client-urls', 'http://127.0.0.1:2379'],
    ...['--advertise-client-urls', 'http://127.0.0.1:2379'],
    ...['--listen-peer-urls', 'http://127.0.0.1:2380'],
  );
  startAhead(
    'apiserver',
    ...[server('kube-apiserver'), '--etcd-servers', 'http://127.0.0.1:2379', '--cert-dir', keys],
    ...['--advertise-address', controlPlane.address, '--bind-address', '0.0.0.0'],
    ...['--secure-port', `${apiServerPort}`, '--service-cluster-ip-range', serviceCidr],
    ...['--authorization-mode', 'Node,RBAC', '--enable-admission-plugins', 'NodeRestriction'],
    ...['--allow-privileged=true', '--token-auth-file', join(keys, 'tokens.csv')],
    ...['--service-account-issuer', 'https://kubernetes.default.svc'],
    ...['--service-account-key-file', join(keys, 'sa.pub')],
    ...['--service-account-signing-key-file', join(keys, 'sa.key')],
    ...['--kubelet-preferred-address-types', 'InternalIP'],
    ...['--kubelet-client-certificate', join(keys, 'kubelet-client.crt')],
    ...['--kubelet-client-key', join(keys, 'kubelet-client.key')],
    ...['--audit-policy-file', join(layout.state, 'audit-policy.yaml')],
    ...['--audit-log-path', inState.audit(layout)],
  );
  const ready = [...kubectl(layout, binaries), 'get', '--raw', '/readyz'];
  await waitUntil(
    `the API server is ready (${inState.log(layout, 'apiserver')})`,
    apiServerReadyMs,
    async () => (await tryCommand(ready)).code === 0,
  );
  start(
    'controller-manager',
    ...[
      server('kube-controller-manager'),
      '--kubeconfig',
      inState.kubeconfig(layout, 'controller-manager'),
    ],
    ...['--leader-elect=false', '--use-service-account-credentials'],
    ...['--service-account-private-key-file', join(keys, 'sa.key')],
    ...['--root-ca-file', join(keys, 'apiserver.crt')],
    ...['--cluster-cidr', podCidr, '--allocate-node-cidrs=false', '--bind-address', '127.0.0.1'],
    ...['--controllers', '*,-bootstrapsigner,-tokencleaner'],
    // A lost node must be noticed within the time of a test.
    ...['--node-monitor-grace-period', '20s'],
    // By default, a test would wait up to 15 s for each decision of an autoscaler.
    ...['--horizontal-pod-autoscaler-sync-period', '5s'],
  );
  start(
    'scheduler',
    ...[server('kube-scheduler'), '--kubeconfig', inState.kubeconfig(layout, 'scheduler')],
    ...['--leader-elect=false', '--bind-address', '127.0.0.1'],
  );
  startAhead('coredns', server('coredns'), '-conf', join(layout.state, 'Corefile'));
}

/** Resolves when the kubelet of the host has started completely and has registered its Node. */
export async function waitForNode(layout: Layout, binaries: Binaries, name: string): Promise<void> {
  await waitForObject(layout, binaries, '--for=create', `node/${name}`);
}

/** Resolves when all nodes are Ready, names resolve and pods can be created. */
export async function controlPlaneReady(layout: Layout, binaries: Binaries): Promise<void> {
  await Promise.all([
    ...hosts.map(({ name }) =>
      waitForObject(layout, binaries, '--for=condition=Ready', `node/${name}`),
    ),
    waitForObject(
      layout,
      binaries,
      '--for=create',
      '--namespace=default',
      'serviceaccount/default',
    ),
    runCommand([...inside(controlPlane.namespace), process.execPath, '-e', awaitDns()]),
  ]);
}

function waitForObject(
  layout: Layout,
  binaries: Binaries,
  ...args: readonly string[]
): Promise<string> {
  return runCommand([
    ...kubectl(layout, binaries),
    'wait',
    `--timeout=${nodesReadyMs / 1000}s`,
    ...args,
  ]);
}

/** Returns the start of a kubectl command, before its own arguments. */
export function kubectl(layout: Layout, binaries: Binaries): readonly string[] {
  const config = inState.kubeconfig(layout, 'admin');
  return [...inside(controlPlane.namespace), binaries.kubectl, '--kubeconfig', config];
}

function writeConfiguration(layout: Layout): void {
  const nameserver = `nameserver ${controlPlane.address}\n`;
  const search = `search default.svc.${domain} svc.${domain} ${domain}\noptions ndots:5\n`;
  writeFileSync(inState.resolver(layout), nameserver);
  writeFileSync(inState.clientResolver(layout), nameserver + search);
  writeFileSync(
    join(layout.state, 'Corefile'),
    `.:53 {
  bind ${controlPlane.address}
  errors
  ready ${controlPlane.address}:${readyPort}
  kubernetes ${domain} in-addr.arpa {
    kubeconfig ${inState.kubeconfig(layout, 'coredns')}
    ttl 1
  }
}
`,
  );
  // Logs every write by a client that does not belong to Kubernetes. This shows whether an idle
  // operator is really idle.
  writeFileSync(
    join(layout.state, 'audit-policy.yaml'),
    `apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules:
  - {level: None, verbs: [get, list, watch]}
  - {level: None, userGroups: ["system:nodes", "system:masters", "system:serviceaccounts:kube-system"]}
  - {level: None, users: ["system:kube-controller-manager", "system:kube-scheduler", "system:kube-proxy", "system:apiserver"]}
  - {level: Metadata}
`,
  );
}

function awaitDns(): string {
  const url = `http://${controlPlane.address}:${readyPort}/ready`;
  return `
    const end = Date.now() + ${nodesReadyMs};
    for (;;) {
      const answer = await fetch('${url}').catch((error) => ({ ok: false, error }));
      if (answer.ok) break;
      if (Date.now() > end) throw new Error('CoreDNS does not answer at ${url}');
      await new Promise((resolve) => setTimeout(resolve, 50));
    }`;
}
