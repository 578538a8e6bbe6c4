/**
 * Generates docs/conditions.md, the reference of each kind, and the chart's copies of the CRDs.
 * `npm run write:docs` also writes them.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { conditionMeanings, reasons } from './condition-reasons.ts';
import { events } from './event-reasons.ts';
import { backupConditions, backupEvents, backupReasons } from './jobs/backup-reasons.ts';
import { importConditions, importEvents, importReasons } from './jobs/import-reasons.ts';
import type { Reason } from './reason.ts';

interface Kind {
  readonly kind: string;
  /** Name of the file in crds/, and of its copy in the chart. */
  readonly crd: string;
  readonly reference: string;
  /** More about the names of the kind. */
  readonly names: string;
  /** Conditions and Events, if they have no page of their own. */
  readonly conditions?: {
    readonly meanings: Readonly<Record<string, string>>;
    readonly reasons: Readonly<Record<string, Readonly<Record<string, Reason>>>>;
    readonly events: Readonly<Record<string, string>>;
  };
}

export const kinds = {
  RDbCluster: {
    kind: 'RDbCluster',
    crd: 'rdbclusters.rdb.dev.yaml',
    reference: 'docs/rdbcluster.md',
    names: 'short name `rdb`. `kubectl explain rdb.spec`',
  },
  RDbBackup: {
    kind: 'RDbBackup',
    crd: 'rdbbackups.rdb.dev.yaml',
    reference: 'docs/rdbbackup.md',
    names: 'plural `rdbbackups`. `kubectl explain rdbbackup.spec`',
    conditions: { meanings: backupConditions, reasons: backupReasons, events: backupEvents },
  },
  RDbImport: {
    kind: 'RDbImport',
    crd: 'rdbimports.rdb.dev.yaml',
    reference: 'docs/rdbimport.md',
    names: 'plural `rdbimports`. `kubectl explain rdbimport.spec`',
    conditions: { meanings: importConditions, reasons: importReasons, events: importEvents },
  },
} as const satisfies Record<string, Kind>;

const conditionsPage = 'docs/conditions.md';

export interface Schema {
  readonly type?: string;
  readonly description?: string;
  readonly default?: unknown;
  readonly enum?: readonly unknown[];
  readonly minimum?: number;
  readonly maximum?: number;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
  readonly additionalProperties?: Schema;
  readonly 'x-kubernetes-int-or-string'?: boolean;
  readonly 'x-kubernetes-validations'?: readonly {
    readonly rule: string;
    readonly message: string;
  }[];
}

/** Names or paths of fields with Kubernetes types. The reference does not describe their content. */
const foreignTypes = new Set([
  'affinity',
  'tolerations',
  'topologySpreadConstraints',
  'podSecurityContext',
  'clients.from',
  'monitoring.from',
]);

export function schemaOf(crd: string): Schema {
  const { spec } = parse(crd) as {
    spec: { versions: readonly { schema: { openAPIV3Schema: Schema } }[] };
  };
  const version = spec.versions[0];
  if (version === undefined) throw new Error('the CRD has no version');
  return version.schema.openAPIV3Schema;
}

function renderReasons({ meanings, reasons, events }: NonNullable<Kind['conditions']>): string[] {
  const sections = Object.entries(reasons).flatMap(([type, rows]) => [
    `## ${type}`,
    '',
    meanings[type] ?? '',
    '',
    '| reason | status | meaning | what to do |',
    '| --- | --- | --- | --- |',
    ...Object.entries(rows).map(
      ([reason, { status, meaning, action }]) =>
        `| \`${reason}\` | ${status ? 'True' : 'False'} | ${meaning} | ${action === '' ? '-' : action} |`,
    ),
    '',
  ]);
  const eventRows = Object.entries(events).map(
    ([reason, meaning]) => `| \`${reason}\` | ${meaning} |`,
  );
  return [...sections, '## Events', '', '| reason | meaning |', '| --- | --- |', ...eventRows, ''];
}

export function renderConditions(): string {
  return `${[
    '# Conditions and Events of an RDbCluster',
    '',
    '<!-- Written by `npm run write:docs` from operator/condition-reasons.ts. -->',
    '',
    'Reasons are stable, so alerts and scripts can use them. Messages are for people and may change. `kubectl wait --for=condition=Ready`',
    'waits for the condition `Ready`. `kubectl get rdb` shows its reason in the column STATUS. If several reasons apply, a condition has the first',
    'one of its table. The message of `Degraded` names all faults. [Operations](operations.md) explains what to do.',
    '',
    ...renderReasons({ meanings: conditionMeanings, reasons, events }),
  ].join('\n')}`;
}

function renderReference(schema: Schema, { kind, crd, names, conditions }: Kind): string {
  const { spec, status } = schema.properties ?? {};
  if (spec === undefined || status === undefined) {
    throw new Error('the CRD has no spec or no status');
  }
  return [
    `# ${kind}`,
    '',
    `<!-- Written by \`npm run write:docs\` from crds/${crd}. -->`,
    '',
    `Group \`rdb.dev\`, version \`v1alpha1\`, ${names} shows the same descriptions.`,
    '',
    '## spec',
    '',
    '| field | type | default | meaning |',
    '| --- | --- | --- | --- |',
    ...rows(spec, '').map(
      (row) => `| \`${row.path}\` | ${row.type} | ${row.fallback} | ${row.text} |`,
    ),
    '',
    '## Rules',
    '',
    'The API server also checks these rules, and returns the message if one is broken:',
    '',
    ...rules(schema, '').map((message) => `- ${message}`),
    '',
    '## status',
    '',
    '| field | type | meaning |',
    '| --- | --- | --- |',
    ...rows(status, '').map((row) => `| \`${row.path}\` | ${row.type} | ${row.text} |`),
    '',
    ...(conditions === undefined ? [] : renderReasons(conditions)),
  ].join('\n');
}

interface Row {
  readonly path: string;
  readonly type: string;
  readonly fallback: string;
  readonly text: string;
}

function rows(schema: Schema, prefix: string): Row[] {
  return Object.entries(schema.properties ?? {}).flatMap(([name, field]) => {
    const path = `${prefix}${name}`;
    const row = {
      path,
      type: typeText(field),
      fallback: field.default === undefined ? '-' : `\`${JSON.stringify(field.default)}\``,
      text: (field.description ?? '').replaceAll('|', '\\|'),
    };
    if (foreignTypes.has(name) || foreignTypes.has(path)) return [row];
    const inner = field.items?.properties === undefined ? field : field.items;
    return [row, ...rows(inner, `${path}${inner === field ? '.' : '[].'}`)];
  });
}

function typeText(field: Schema): string {
  if (field.enum !== undefined) return field.enum.map(String).join(', ');
  if (field['x-kubernetes-int-or-string'] === true) return 'quantity';
  if (field.additionalProperties !== undefined) {
    return `map of ${typeText(field.additionalProperties)}`;
  }
  if (field.items !== undefined) return `list of ${typeText(field.items)}`;
  const { minimum, maximum } = field;
  if (minimum === undefined && maximum === undefined) return field.type ?? '';
  return `${field.type}, ${minimum ?? ''}${maximum === undefined ? ' or more' : ` to ${maximum}`}`;
}

function rules(schema: Schema, path: string): string[] {
  const own = (schema['x-kubernetes-validations'] ?? []).map(
    ({ message }) => `${path === '' ? '`metadata.name`' : `\`${path}\``}: ${message}`,
  );
  const inner = Object.entries(schema.properties ?? {}).flatMap(([name, field]) =>
    rules(field, path === '' ? name : `${path}.${name}`),
  );
  const each = schema.additionalProperties;
  return [...own, ...inner, ...(each === undefined ? [] : rules(each, `${path}.*`))];
}

/** Returns the content of each generated file. `root` is the root of the repository. */
export function generatedFiles(root: string): Readonly<Record<string, string>> {
  const ofKinds = Object.values(kinds).map((kind) => {
    const crd = readFileSync(join(root, 'crds', kind.crd), 'utf8');
    return {
      [`charts/rdb/files/${kind.crd}`]: crd,
      [kind.reference]: renderReference(schemaOf(crd), kind),
    };
  });
  return Object.assign({ [conditionsPage]: renderConditions() }, ...ofKinds);
}

if (import.meta.main) {
  const root = join(import.meta.dirname, '..');
  for (const [file, text] of Object.entries(generatedFiles(root))) {
    writeFileSync(join(root, file), text);
  }
}
