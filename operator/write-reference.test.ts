import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { labelNames } from '@r-db/proto/leases.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { parse } from 'yaml';
import { reasons } from './condition-reasons.ts';
import { backupSpecFields, backupStatusFields } from './jobs/rdbbackup.ts';
import { importSpecFields, importStatusFields } from './jobs/rdbimport.ts';
import { annotations } from './object-names.ts';
import { metricNames } from './operator-metrics.ts';
import { apiGroup, crdVersion, specFields, statusFields } from './rdbcluster.ts';
import { kinds, type Schema, schemaOf } from './write-reference.ts';

const root = join(import.meta.dirname, '..');
const read = (file: string): string => readFileSync(join(root, file), 'utf8');

/** Paths of the fields in a table or a schema, down to the leaves of the table. */
function paths(table: object, prefix = ''): string[] {
  return Object.entries(table).flatMap(([name, inner]) =>
    inner === true ? [`${prefix}${name}`] : paths(inner as object, `${prefix}${name}.`),
  );
}

function schemaPaths(schema: Schema | undefined, table: object, prefix = ''): string[] {
  return Object.entries(schema?.properties ?? {}).flatMap(([name, field]) => {
    const inner = (table as Record<string, unknown>)[name];
    return typeof inner === 'object' && inner !== null
      ? schemaPaths(field, inner, `${prefix}${name}.`)
      : [`${prefix}${name}`];
  });
}

function undescribed(schema: Schema, path: string): string[] {
  const own = schema.description === undefined ? [path] : [];
  const inner = Object.entries(schema.properties ?? {}).flatMap(([name, field]) =>
    undescribed(field, `${path}.${name}`),
  );
  const items =
    schema.items?.properties === undefined ? [] : undescribed(schema.items, `${path}[]`);
  return [...own, ...inner, ...items];
}

const fields = {
  RDbCluster: { spec: specFields, status: statusFields },
  RDbBackup: { spec: backupSpecFields, status: backupStatusFields },
  RDbImport: { spec: importSpecFields, status: importStatusFields },
} as const;

for (const { kind, crd: file } of Object.values(kinds)) {
  describe(`the CustomResourceDefinition of ${kind}`, () => {
    const text = read(`crds/${file}`);
    const crd = parse(text) as {
      metadata: { name: string };
      spec: {
        group: string;
        names: Record<string, unknown>;
        versions: readonly { name: string }[];
      };
    };
    const schema = schemaOf(text);

    it('has the fields of the types, no more and no fewer', () => {
      const { spec, status } = schema.properties ?? {};
      const known = fields[kind];
      expect(schemaPaths(spec, known.spec).sort()).to.deep.equal(paths(known.spec).sort());
      expect(schemaPaths(status, known.status).sort()).to.deep.equal(paths(known.status).sort());
    });

    it('describes every field', () => {
      // The API server accepts no description of `metadata`.
      const { spec = {}, status = {} } = schema.properties ?? {};
      const missing = [...undescribed(spec, 'spec'), ...undescribed(status, 'status')];
      expect(missing).to.deep.equal([]);
    });

    it('is the resource that the code uses', () => {
      const { group, plural, version } = resourceTypes[kind];
      expect(crd.metadata.name).to.equal(`${plural}.${group}`);
      expect(crd.spec.names).to.include({ kind, plural });
      expect([crd.spec.group, crd.spec.versions[0]?.name]).to.deep.equal([apiGroup, crdVersion]);
      expect([group, version]).to.deep.equal([apiGroup, crdVersion]);
    });

    it('explains a wrong store, backup or file in words', () => {
      const { to, restoreFrom, file } = schema.properties?.['spec']?.properties ?? {};
      const { from, backup } = restoreFrom?.properties ?? {};
      // The API server would only print the regular expression.
      expect(JSON.stringify([to, from, backup, file])).not.to.contain('"pattern"');
    });

    it('has a message with every rule', () => {
      const all = JSON.stringify(schema).match(/"rule":/g) ?? [];
      const messages = JSON.stringify(schema).match(/"rule":"(?:[^"\\]|\\.)*","message":"/g) ?? [];
      expect(all).to.have.length.above(4);
      expect(messages).to.have.length(all.length);
    });
  });
}

describe('the documentation', () => {
  it('docs/operations.md explains every reason that needs a person', () => {
    const page = read('docs/operations.md');
    const asking = Object.values(reasons).flatMap((rows) =>
      Object.entries(rows).flatMap(([reason, { action }]) => (action === '' ? [] : [reason])),
    );
    expect([...new Set(asking)].filter((reason) => !page.includes(`\`${reason}\``))).to.deep.equal(
      [],
    );
    expect(page).to.contain(annotations.acceptDataLoss);
    expect(page).to.contain(labelNames.cluster);
  });

  it('docs/metrics.md lists every metric of the operator', () => {
    const page = read('docs/metrics.md');
    expect(metricNames.filter((name) => !page.includes(`\`${name}`))).to.deep.equal([]);
  });
});
