/** A real Prometheus scrapes nodes and operator. The metrics must be those in docs/metrics.md. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { dashboardRows } from '@r-db/operator/dashboard-panels.ts';
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { parseAllDocuments } from 'yaml';
import { runCommand, tryCommand, waitUntil } from '../cluster/run-command.ts';
import { demo, nodeHost, nodePods, requireDemo } from '../support/demo.ts';
import { testEnvironment } from '../support/environment.ts';
import { helm, type KubernetesObject } from '../support/kubectl.ts';
import { operatorPods } from '../support/operator.ts';
import { Prometheus } from '../support/prometheus.ts';
import { Traffic } from '../support/traffic.ts';

const scrapedMs = 20_000;

describe('metrics', () => {
  let prometheus: Prometheus;
  before(async () => {
    await requireDemo();
    prometheus = await Prometheus.start(await scraped());
  });
  after(async () => {
    await prometheus?.[Symbol.asyncDispose]();
  });

  const scraped = async () => [
    ...(await nodePods(demo.namespace, demo.name)),
    ...(await operatorPods()),
  ];

  it('are scraped from every node and operator', async () => {
    const names = (await scraped()).map(({ metadata }) => metadata.name).sort();
    const up = async () => {
      const targets = await prometheus.targets();
      return targets
        .filter(({ health }) => health === 'up')
        .map(({ labels }) => labels['pod'] ?? '');
    };
    await waitUntil(
      'all targets are up',
      scrapedMs,
      async () => (await up()).length === names.length,
    );
    expect((await up()).sort()).to.deep.equal(names);
  });

  it('are exactly those in docs/metrics.md', async () => {
    const page = readFileSync(
      join(testEnvironment().layout.checkout, 'docs', 'metrics.md'),
      'utf8',
    );
    const listed = new Set(page.match(/^\| `rdb_\w+/gm)?.map((cell) => cell.slice(3)));
    expect(listed.size).to.be.above(15);
    const scraped = [...(await prometheus.names())].filter((name) => name.startsWith('rdb_'));
    // OpenMetrics names a family of counters without the suffix of its series.
    const family = (name: string) => name.replace(/_total$/, '');
    expect(scraped.map(family).sort()).to.deep.equal([...listed].map(family).sort());
  });

  it('show the traffic and the state of the cluster', async () => {
    const one = async (expression: string) =>
      Number((await prometheus.query(expression))[0]?.value[1] ?? Number.NaN);
    const leaders = `sum(rdb_shard_leader{namespace="${demo.namespace}"})`;
    const shards = `count(count by (shard) (rdb_shard_leader{namespace="${demo.namespace}"}))`;
    expect(await one(leaders)).to.equal(await one(shards));
    expect(await one('sum(rdb_operator_leader)')).to.equal(1);
  });

  it('fill the panels of the dashboard', async () => {
    const hosts = [0, 1, 2].map((ordinal) => nodeHost(demo.namespace, demo.name, ordinal));
    const traffic = new Traffic(hosts, { keys: 5 });
    await waitUntil('the rate of commands is known', scrapedMs, async () => {
      const rates = await prometheus.query(
        `rate(rdb_commands_total{namespace="${demo.namespace}", command="set"}[30s]) > 0`,
      );
      return rates.length > 0;
    });
    await traffic.stop();
    await waitUntil('every target has the two samples for a rate', scrapedMs, async () => {
      return (await prometheus.query('min(sum_over_time(up[30s])) >= 2')).length > 0;
    });
    const panels = dashboardRows.flatMap((row) => row.panels);
    for (const { title, queries } of panels) {
      for (const { expression } of queries) {
        const query = expression
          .replaceAll('CLUSTER', `namespace="${demo.namespace}", cluster="${demo.name}"`)
          .replaceAll('$__rate_interval', '30s');
        const samples = await prometheus.query(query);
        // Without errors of clients there is nothing to show.
        if (title !== 'Errors') {
          expect(samples, `${title}: ${query}`).not.to.deep.equal([]);
        }
      }
    }
  });

  it('come with a dashboard, alerts and monitors in the chart', async () => {
    const { checkout } = testEnvironment().layout;
    const parts = ['dashboard', 'prometheusRule', 'podMonitor'];
    const values = parts.flatMap((part) => ['--set', `metrics.${part}.enabled=true`]);
    const text = await helm('template', 'rdb', join(checkout, 'charts', 'rdb'), ...values);
    const objects = parseAllDocuments(text).map((each) => each.toJS() as KubernetesObject | null);
    const ofKind = (kind: string) => objects.filter((object) => object?.kind === kind);
    expect(ofKind('PodMonitor')).to.have.length(2);
    expect(ofKind('PrometheusRule')).to.have.length(1);
    const dashboard = ofKind('ConfigMap').find(
      (object) => object?.metadata.labels?.['grafana_dashboard'] === '1',
    );
    const data = dashboard?.['data'] as Record<string, string> | undefined;
    expect(JSON.parse(data?.['r-db.json'] ?? '{}').panels).to.have.length.above(10);
  });

  it('keep names in the chart that look like numbers', async () => {
    const chart = join(testEnvironment().layout.checkout, 'charts', 'rdb');
    const parts = ['dashboard', 'prometheusRule', 'podMonitor'];
    const values = parts.flatMap((part) => ['--set', `metrics.${part}.enabled=true`]);
    const names = 'watchNamespaces={4711},fullnameOverride=4711,priorityClassName=4711';
    const text = await helm(
      'template',
      '4711',
      chart,
      '-n',
      '4711',
      '--set-string',
      names,
      ...values,
    );
    expect(text)
      .to.include('namespace: "4711"')
      .and.not.match(/ \[?4711\]?$/m);
  });

  it('cause alerts at the right time', async () => {
    const file = join(testEnvironment().layout.checkout, 'operator', 'alerts.promtool.yaml');
    await runCommand(['promtool', 'test', 'rules', file]);
  });

  it('pass the checks of promtool', async () => {
    const pods = await scraped();
    const targets = await prometheus.targets();
    for (const { metadata, status } of [pods[0], pods.at(-1)].flatMap((pod) => pod ?? [])) {
      const target = targets.find(({ labels }) => labels['pod'] === metadata.name);
      const port = target?.labels['instance']?.split(':').at(-1);
      const answer = await fetch(`http://${status.podIP}:${port}/metrics`);
      const check = { input: await answer.text() };
      const { stdout, stderr } = await tryCommand(['promtool', 'check', 'metrics'], check);
      // The metrics of Node.js keep their usual names, because common dashboards use them.
      const ours = `${stdout}${stderr}`.split('\n').filter((line) => !/^nodejs_|^$/.test(line));
      expect(ours, metadata.name).to.deep.equal([]);
    }
  });
});
