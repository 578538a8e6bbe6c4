/** Provides volumes for the nodes of a cluster. Kubernetes has no provisioner of its own. */
import {
  chmodSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { ownCluster } from './environment.ts';
import type { FaultCluster } from './fault-scenario.ts';
import { apply, kubectl } from './kubectl.ts';

const storageClassName = 'e2e-folders';

/** What the spec of a cluster with these volumes needs. */
export const persistence = {
  mode: 'Log',
  volumeClaim: { storageClassName },
  whenDeleted: 'Delete',
};

export async function makeVolumes({ namespace, name, nodes }: FaultCluster): Promise<void> {
  for (let ordinal = 0; ordinal < nodes; ordinal++) {
    const claim = { namespace, name: `data-${name}-${ordinal}` };
    await makeVolume(volumeName(name, ordinal), claim);
  }
}

/** Replaces the volume of a node that has left. Kubernetes gives a released volume to no new claim. */
export async function renewVolume(
  { namespace, name }: FaultCluster,
  ordinal: number,
): Promise<void> {
  await kubectl('delete', 'pv', volumeName(name, ordinal), '--ignore-not-found');
  await makeVolume(volumeName(name, ordinal), { namespace, name: `data-${name}-${ordinal}` });
}

/** Makes a volume for one claim. It is a folder of this machine, on which all hosts run. */
async function makeVolume(
  name: string,
  claimRef: { readonly namespace: string; readonly name: string },
): Promise<void> {
  const path = volumeFolder(name);
  rmSync(path, { recursive: true, force: true });
  mkdirSync(path, { recursive: true });
  chmodSync(path, 0o777);
  const expression = { key: 'kubernetes.io/hostname', operator: 'Exists' };
  await apply({
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name },
    spec: {
      capacity: { storage: '64Gi' },
      accessModes: ['ReadWriteOnce', 'ReadWriteMany'],
      persistentVolumeReclaimPolicy: 'Retain',
      storageClassName,
      claimRef,
      local: { path },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [expression] }] } },
    },
  });
}

/** Makes a claim that several pods can use, with its volume. */
export async function makeSharedClaim(namespace: string, name: string): Promise<void> {
  await makeVolume(sharedVolumeName(name), { namespace, name });
  await apply({
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { namespace, name },
    spec: {
      accessModes: ['ReadWriteMany'],
      storageClassName,
      resources: { requests: { storage: '1Gi' } },
    },
  });
}

export async function deleteSharedClaim(namespace: string, name: string): Promise<void> {
  await kubectl('delete', 'pvc', '-n', namespace, name, '--wait=false', '--ignore-not-found');
  await deleteVolume(sharedVolumeName(name));
}

export async function deleteVolumes({ name, nodes }: FaultCluster): Promise<void> {
  for (let ordinal = 0; ordinal < nodes; ordinal++) {
    await deleteVolume(volumeName(name, ordinal));
  }
}

async function deleteVolume(name: string): Promise<void> {
  await kubectl('delete', 'pv', name, '--wait=false', '--ignore-not-found');
  rmSync(volumeFolder(name), { recursive: true, force: true });
}

/** Removes all files of a node's volume. The process keeps the files that it has opened. */
export function emptyVolume({ name }: FaultCluster, ordinal: number): void {
  const folder = volumeFolder(volumeName(name, ordinal));
  for (const entry of readdirSync(folder)) {
    rmSync(join(folder, entry), { recursive: true, force: true });
  }
}

/** The next process of the node refuses its volume. */
export function damageVolume({ name }: FaultCluster, ordinal: number): void {
  writeFileSync(join(volumeFolder(volumeName(name, ordinal)), 'owner.json'), 'damaged');
}

/** Until the disposal, the node can't begin a file of its log. After a restart, it stores nothing, as on a full disk. */
export function blockVolume({ name }: FaultCluster, ordinal: number): Disposable {
  const folder = join(volumeFolder(volumeName(name, ordinal)), 'log');
  const { mode } = statSync(folder);
  chmodSync(folder, 0o555);
  return { [Symbol.dispose]: () => chmodSync(folder, mode) };
}

/** Returns a function that removes all later writes from the log of a node, as a power failure can. */
export function rememberLog({ name }: FaultCluster, ordinal: number): () => void {
  const folder = join(volumeFolder(volumeName(name, ordinal)), 'log');
  const files = readdirSync(folder).map((file) => join(folder, file));
  const contents = new Map(files.map((path) => [path, readFileSync(path)]));
  return () => {
    for (const [path, content] of contents) writeFileSync(path, content);
  };
}

/** Returns the length of all files of a node's log. The node can remove files meanwhile. */
export function measureLog({ name }: FaultCluster, ordinal: number): number {
  const folder = join(volumeFolder(volumeName(name, ordinal)), 'log');
  return readdirSync(folder)
    .map((file) => statSync(join(folder, file), { throwIfNoEntry: false })?.size ?? 0)
    .reduce((sum, bytes) => sum + bytes, 0);
}

const volumeName = (cluster: string, ordinal: number): string => `e2e-${cluster}-${ordinal}`;

const sharedVolumeName = (claim: string): string => `e2e-shared-${claim}`;

const volumeFolder = (volume: string): string => join(ownCluster().state, 'volumes', volume);
