/** The cluster of examples/demo.yaml. It is created once for all tests that only use it. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseAllDocuments } from 'yaml';
import { listObjects } from './api-server.ts';
import { testEnvironment } from './environment.ts';
import { apply, deleteNamespace, makeNamespace, wait } from './kubectl.ts';
import { requireOperator } from './operator.ts';
import type { Pod } from './pods.ts';

export const demo = { namespace: 'e2e-demo', name: 'demo', nodes: 3 } as const;

/** Bound on the time from `kubectl apply` until `kubectl wait` returns. */
export const readyWithinSeconds = 30;

let made: Promise<number> | undefined;

/** Resolves when the cluster is Ready, with the seconds that its start took. Idempotent. */
export function requireDemo(): Promise<number> {
  made ??= makeDemo();
  return made;
}

/**
 * Returns the object of the example, as a template for more clusters. Their clients need no password,
 * unless a test changes that.
 */
export function demoObject(): { spec: Record<string, unknown> } & Record<string, unknown> {
  const file = join(testEnvironment().layout.checkout, 'examples', 'demo.yaml');
  const documents = parseAllDocuments(readFileSync(file, 'utf8')).map((each) => each.toJS());
  const found = documents.find(({ kind }) => kind === 'RDbCluster');
  if (found === undefined) throw new Error(`${file} has no RDbCluster`);
  return { ...found, spec: { authentication: 'Disabled', ...found.spec } };
}

/** Creates a cluster and waits until it is stable. Returns the seconds until it was Ready. */
export async function makeCluster(
  namespace: string,
  name: string,
  spec: object,
  seconds: number = readyWithinSeconds,
): Promise<number> {
  const begin = performance.now();
  const object = demoObject();
  await apply({ ...object, metadata: { name, namespace }, spec: { ...object.spec, ...spec } });
  await wait('condition=Ready', seconds, '-n', namespace, `rdb/${name}`);
  const readySeconds = (performance.now() - begin) / 1000;
  await waitUntilStable({ namespace, name }, seconds);
  return readySeconds;
}

/** Waits until the operator has carried out the newest spec. A cluster is already Ready while its last pod starts. */
export async function waitUntilStable(
  { namespace, name }: { readonly namespace: string; readonly name: string },
  seconds: number,
): Promise<void> {
  const cluster = ['-n', namespace, `rdb/${name}`];
  // kubectl ignores a condition that describes an earlier spec, but not a JSON path.
  await wait('condition=Ready', seconds, ...cluster);
  await wait(
    'jsonpath={.status.conditions[?(@.type=="Progressing")].reason}=Stable',
    seconds,
    ...cluster,
  );
}

/** Returns the pods of a cluster's nodes in the order of their ordinals. */
export async function nodePods(namespace: string, cluster: string): Promise<readonly Pod[]> {
  const labelSelector = `rdb.dev/cluster=${cluster},app.kubernetes.io/component=node`;
  const pods = await listObjects<Pod>('Pod', { namespace, labelSelector });
  return pods.sort((left, right) => left.metadata.name.localeCompare(right.metadata.name));
}

/** Returns the stable name of a node in the network of the cluster. */
export function nodeHost(namespace: string, cluster: string, ordinal: number): string {
  return `${cluster}-${ordinal}.${cluster}-nodes.${namespace}.svc.cluster.local`;
}

/** Returns `host:port` of each node. The nodes use these names in redirects, so clients must know them. */
export function nodeAddresses(
  { namespace, name, nodes }: { namespace: string; name: string; nodes: number },
  port: number,
): string[] {
  return Array.from({ length: nodes }, (_, ordinal) => {
    return `${nodeHost(namespace, name, ordinal).replace(/\.cluster\.local$/, '')}:${port}`;
  });
}

async function makeDemo(): Promise<number> {
  await requireOperator();
  await deleteNamespace(demo.namespace); // Of an earlier run, if its cluster was kept.
  await makeNamespace(demo.namespace);
  return await makeCluster(demo.namespace, demo.name, {});
}
