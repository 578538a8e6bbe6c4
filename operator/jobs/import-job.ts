/** Builds the Job of an RDbImport. */
import type { KubernetesObject } from '../kubernetes-objects.ts';
import { annotations, ports } from '../object-names.ts';
import type { RDbCluster } from '../rdbcluster.ts';
import { buildOwnedObject, ownerReference } from '../specs/owned-object.ts';
import { buildJobSpec, type JobProgram, resultFile } from './job-pod.ts';
import type { RDbImport, RDbImportSpec } from './rdbimport.ts';

export const importJobSuffix = '-import';

const fileDirectory = '/import';
const orderDirectory = '/etc/rdb-import';

/** The Job runs once, because a second attempt would find the keys of the first one. */
export function buildImportJob(
  cluster: RDbCluster,
  source: RDbImport,
  image: string,
): KubernetesObject {
  const program = programOf(source.spec);
  const environment = [
    ...program.environment,
    { name: 'RDB_RESULT_FILE', value: resultFile },
    { name: 'RDB_IMPORT_PROGRESS_PORT', value: String(ports.metrics) },
  ];
  const spec = buildJobSpec(cluster, { ...program, image, environment }, { retries: 0 });
  return buildOwnedObject(cluster, {
    apiVersion: 'batch/v1',
    kind: 'Job',
    name: `${source.metadata.name}${importJobSuffix}`,
    component: 'import',
    owner: ownerReference(source),
    body: { spec },
  });
}

function programOf(spec: RDbImportSpec): Omit<JobProgram, 'image'> {
  const { server, file, databaseOffset, acceptMissing } = spec;
  // Older images refuse this option, also with the value 0.
  const offset = databaseOffset ? ['--database-offset', String(databaseOffset)] : [];
  if (file !== undefined) {
    const { claimName, path } = file;
    return {
      args: [
        'rdb',
        'import',
        `${fileDirectory}/${path}`,
        ...offset,
        ...(acceptMissing ? ['--accept-missing'] : []),
      ],
      environment: [],
      volumes: [{ name: 'import', persistentVolumeClaim: { claimName, readOnly: true } }],
      mounts: [{ name: 'import', mountPath: fileDirectory, readOnly: true }],
    };
  }
  // The kubelet updates this file when the operator changes the annotation of the pod.
  const fieldRef = { fieldPath: `metadata.annotations['${annotations.cutOver}']` };
  return {
    // The URL can contain a password. An argument would show it to everybody on the host.
    args: ['rdb', 'import', ...offset],
    environment: [
      { name: 'RDB_IMPORT_URL', valueFrom: { secretKeyRef: { name: '', key: '', ...server } } },
      { name: 'RDB_IMPORT_CUT_OVER_FILE', value: `${orderDirectory}/cut-over` },
    ],
    volumes: [{ name: 'order', downwardAPI: { items: [{ path: 'cut-over', fieldRef }] } }],
    mounts: [{ name: 'order', mountPath: orderDirectory, readOnly: true }],
  };
}
