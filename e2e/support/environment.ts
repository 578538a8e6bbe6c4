/**
 * The settings that `e2e/main.ts` passes to the tests: cluster, tools, and folder of the reports.
 */
import type { Layout } from '../cluster/layout.ts';

export interface TestEnvironment {
  /**
   * `own`: a cluster that we started, where tests may inject faults. `existing`: another cluster,
   * by its kubeconfig.
   */
  readonly kind: 'own' | 'existing';
  readonly layout: Layout;
  readonly kubeconfig: string;
  readonly kubectl: string;
  readonly helm: string;
  /** Path of the checker of histories. */
  readonly judge: string;
  /** Name of the product's image on the hosts of the cluster. */
  readonly image: string;
  /** Hash of the image's content. */
  readonly imageId: string;
  /** Folder for logs and objects of the cluster when a test fails. */
  readonly reports: string;
  /** Number of kills in the test that kills leaders. */
  readonly kills: number;
  /** The seed of random actions. The same seed repeats them. */
  readonly seed: number;
  /** `failover.promiseMilliseconds` of the clusters with injected faults. */
  readonly promiseMs: number;
  /** Another process of this run has installed the operator. */
  readonly hasOperator?: true;
  /** For the test of the upgrade: a checkout of version 0.1. The hosts have its image. */
  readonly earlierCheckout?: string;
  /** For the soak test: its duration for each cluster. */
  readonly soakMinutes?: number;
}

/** The environment variable that contains the settings as JSON. */
export const environmentVariable = 'RDB_E2E';

/** Throws Error if `npm run e2e` did not start the tests. */
export function testEnvironment(): TestEnvironment {
  const text = process.env[environmentVariable];
  if (text === undefined) throw new Error('these tests are run by: npm run e2e');
  return JSON.parse(text) as TestEnvironment;
}

/** For tests that need access to processes and networks, which only our own cluster gives. */
export function ownCluster(): Layout {
  const environment = testEnvironment();
  if (environment.kind !== 'own') throw new Error('this test is for our own cluster only');
  return environment.layout;
}
