/**
 * Reads objects directly from the API server. Use it for everything that a test repeats, because
 * each start of kubectl takes 0.2 s of processor time from the pods.
 */
import { kubeconfigConnection } from '@r-db/kubernetes/kubeconfig.ts';
import { KubernetesClient, type Selection } from '@r-db/kubernetes/kubernetes-client.ts';
import { type ObjectReference, resourceTypes } from '@r-db/kubernetes/resources.ts';
import { testEnvironment } from './environment.ts';

type Kind = keyof typeof resourceTypes;

let client: KubernetesClient | undefined;

/** Returns the client with the permissions of the tests. */
export function apiServer(): KubernetesClient {
  client ??= new KubernetesClient({
    connection: kubeconfigConnection(testEnvironment().kubeconfig),
  });
  return client;
}

/** Throws Error if the object does not exist. */
export async function readObject<T>(kind: Kind, reference: ObjectReference): Promise<T> {
  const object = await apiServer().get(resourceTypes[kind], reference);
  if (object === undefined) throw new Error(`${kind} ${reference.name} does not exist`);
  return object as T;
}

/** A selection without a namespace covers all namespaces. */
export async function listObjects<T>(kind: Kind, selection: Selection = {}): Promise<T[]> {
  return (await apiServer().list(resourceTypes[kind], selection)).items as T[];
}
