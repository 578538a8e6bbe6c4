/** Installs the operator once for all tests, like a user: `helm install rdb charts/rdb`. */
import { join } from 'node:path';
import { productName } from '../image/product.ts';
import { listObjects } from './api-server.ts';
import { testEnvironment } from './environment.ts';
import { helm, kubectl, makeNamespace, wait } from './kubectl.ts';
import type { Pod } from './pods.ts';

export const operatorNamespace = 'rdb-system';
export const release = 'rdb';
export const operatorLabels = 'app.kubernetes.io/component=operator';

let installed: Promise<void> | undefined;

/**
 * Resolves when the operator serves. It upgrades an existing one to the current chart. Idempotent.
 */
export function requireOperator(): Promise<void> {
  installed ??= installOperator();
  return installed;
}

/** Returns the pods of the operator, without those that are ending. */
export async function operatorPods(): Promise<readonly Pod[]> {
  const selection = { namespace: operatorNamespace, labelSelector: operatorLabels };
  const pods = await listObjects<Pod>('Pod', selection);
  return pods.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
}

/** Stops or starts the operator, and waits for its pods. */
export async function scaleOperator(replicas: number): Promise<void> {
  const place = ['-n', operatorNamespace] as const;
  await kubectl('scale', 'deployment', ...place, '-l', operatorLabels, `--replicas=${replicas}`);
  if (replicas === 0) await wait('delete', 60, ...place, 'pod', '-l', operatorLabels);
  else await kubectl('rollout', 'status', 'deployment', ...place, '-l', operatorLabels);
}

/** Returns the user name of the operator at the API server. */
export async function operatorUser(): Promise<string> {
  const [pod] = await operatorPods();
  if (pod === undefined) throw new Error('the operator has no pod');
  return serviceAccountUser(pod);
}

export function serviceAccountUser({ metadata, spec }: Pod): string {
  return `system:serviceaccount:${metadata.namespace}:${spec.serviceAccountName}`;
}

async function installOperator(): Promise<void> {
  const { layout, image, imageId, hasOperator } = testEnvironment();
  if (hasOperator) return;
  await makeNamespace(operatorNamespace); // It admits only restricted pods.
  await helm(
    ...['upgrade', '--install', release, join(layout.checkout, 'charts', 'rdb')],
    ...['--namespace', operatorNamespace, '--wait', '--timeout', '90s', '--take-ownership'],
    // The same tag can be another image than in an earlier run.
    ...['--set-string', `podAnnotations.e2e-image=${imageId}`],
    ...(image === productName(layout.checkout) ? [] : imageValues(image)),
  );
}

function imageValues(image: string): readonly string[] {
  const [, repository = image, tag = 'latest'] = /^(.*?)(?::([^:/]+))?$/.exec(image) ?? [];
  return ['--set', `image.repository=${repository}`, '--set', `image.tag=${tag}`];
}
