/** Finds etcd: a program that the user names, or the one that the tests on Kubernetes build. */
import { resolve } from 'node:path';
import { buildEtcd } from '@r-db/e2e/cluster/build.ts';
import { layoutFrom } from '@r-db/e2e/cluster/layout.ts';

const checkout = resolve(import.meta.dirname, '../..');

export async function findEtcd(
  named: string | undefined,
  environment: NodeJS.ProcessEnv,
): Promise<string> {
  return named ?? (await buildEtcd(layoutFrom(environment, checkout), environment));
}
