/** The type of an `RDbImport`. The source of truth is crds/rdbimports.rdb.dev.yaml. */
import type { KubernetesObject, Metadata } from '../kubernetes-objects.ts';
import { type Condition, type Fields, type SecretEntry, secretEntryFields } from '../rdbcluster.ts';

export interface RDbImport {
  readonly apiVersion: 'rdb.dev/v1alpha1';
  readonly kind: 'RDbImport';
  readonly metadata: Metadata & {
    readonly namespace: string;
    readonly uid: string;
    readonly generation: number;
  };
  readonly spec: RDbImportSpec;
  readonly status?: RDbImportStatus;
}

/** Either `server` or `file` is set. */
export interface RDbImportSpec {
  /** Name of the RDbCluster. */
  readonly cluster: string;
  /** The entry contains the URL of the server, with its password. */
  readonly server?: SecretEntry;
  readonly file?: { readonly claimName: string; readonly path: string };
  /** Database d of the source becomes d + databaseOffset. */
  readonly databaseOffset?: number;
  readonly cutOver: boolean;
  readonly acceptMissing?: boolean;
}

export interface ImportProgress {
  readonly keys?: number;
  readonly missing?: number;
  readonly lagBytes?: number;
  readonly comparedKeys?: number;
}

export interface RDbImportStatus extends ImportProgress {
  readonly observedGeneration?: number;
  readonly job?: string;
  readonly conditions?: readonly Condition[];
}

/** A cast is safe here, because the API server has validated the object against the schema. */
export function asImport(object: KubernetesObject): RDbImport {
  return object as unknown as RDbImport;
}

export const importSpecFields = {
  cluster: true,
  server: secretEntryFields,
  file: { claimName: true, path: true } satisfies Fields<NonNullable<RDbImportSpec['file']>>,
  databaseOffset: true,
  cutOver: true,
  acceptMissing: true,
} as const satisfies Fields<RDbImportSpec>;

export const importStatusFields = {
  observedGeneration: true,
  keys: true,
  missing: true,
  lagBytes: true,
  comparedKeys: true,
  job: true,
  conditions: true,
} as const satisfies Fields<RDbImportStatus>;
