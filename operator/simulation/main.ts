/** `npm run simulate:operator -- --seeds N`: simulates the operator with many seeds. */
import { parseArgs } from 'node:util';
import { type BrokenReport, brokenReports } from '../testing/fake-copies.ts';
import type { SimulatedRun } from './faulty-operator.ts';
import { planBadVolumes } from './outage-plan.ts';
import { simulateDrains } from './simulate-drains.ts';
import { simulateOperator } from './simulate-operator.ts';
import { simulateOutages } from './simulate-outages.ts';
import { simulateVolumes } from './simulate-volumes.ts';

const { values } = parseArgs({
  options: {
    seeds: { type: 'string', default: '500' },
    from: { type: 'string', default: '1' },
    trace: { type: 'boolean', default: false },
    pauses: { type: 'boolean', default: false },
    volumes: { type: 'boolean', default: false },
    outages: { type: 'boolean', default: false },
    'bad-volumes': { type: 'boolean', default: false },
    drains: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
    break: { type: 'string' },
  },
});
if (values.help) {
  console.log(
    'Usage: npm run simulate:operator -- [--seeds N] [--from SEED] [--trace]\n' +
      '  [--pauses | --volumes | --outages | --bad-volumes | --drains | --break MISTAKE]\ndocs/simulation.md describes them.',
  );
  process.exit(0);
}
const [seeds, from] = [Number(values.seeds), Number(values.from)];
if (!Number.isSafeInteger(seeds) || !Number.isSafeInteger(from) || seeds < 1) {
  console.error('--seeds must be a whole number of at least 1, --from one of at least 0');
  process.exit(2);
}
const broken = values.break as BrokenReport | undefined;
if (broken !== undefined && !Object.hasOwn(brokenReports, broken)) {
  console.error(`--break must be one of ${Object.keys(brokenReports).join(', ')}`);
  process.exit(2);
}
let failed = 0;
for (let seed = from; seed < from + seeds; seed++) {
  const { violation, trace, limit } = await simulateSeed(seed);
  if (values.trace) console.log(trace.join('\n'));
  if (limit !== undefined) console.log(`--from ${seed} --seeds 1: known limit: ${limit}`);
  if (violation === undefined) continue;
  failed += 1;
  console.log(`--from ${seed} --seeds 1: ${violation}`);
}
console.log(`${seeds} seeds, ${failed} with a violation`);
process.exitCode = failed === 0 ? 0 : 1;

function simulateSeed(seed: number): Promise<SimulatedRun> {
  if (values.drains) return simulateDrains(seed);
  if (values.outages) return simulateOutages(seed);
  if (values['bad-volumes']) return simulateOutages(seed, planBadVolumes);
  if (values.volumes) return simulateVolumes(seed);
  return simulateOperator(seed, { broken, pauses: values.pauses });
}
