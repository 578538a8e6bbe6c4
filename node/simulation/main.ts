import { parseArgs } from 'node:util';
import { type BreakableRule, breakableRules, isBreakableRule } from '../replication/core/rules.ts';
import { rules } from './broken.ts';
import { type Hunt, hunt } from './hunt.ts';
import { costsText, measureCosts } from './lease-costs.ts';
import { type ProfileName, profiles } from './profiles.ts';
import { simulate } from './simulate.ts';

const usage = `npm run simulate -- [--seeds N] [--from S] [--profile NAME] [--min-in-sync N] [--steady-writes] [--trace]
npm run simulate -- --break RULE   breaks a rule, and returns 1 if the simulation finds it
npm run simulate -- --break all    a table of all rules
npm run simulate -- --list-rules
npm run simulate -- --costs        the requests of 30 nodes with 300 shards to the API server
`;

const options = {
  seeds: { type: 'string', default: '200' },
  from: { type: 'string', default: '1' },
  profile: { type: 'string' },
  'min-in-sync': { type: 'string' },
  'steady-writes': { type: 'boolean', default: false },
  break: { type: 'string' },
  'list-rules': { type: 'boolean', default: false },
  costs: { type: 'boolean', default: false },
  trace: { type: 'boolean', default: false },
  help: { type: 'boolean', short: 'h', default: false },
} as const;

const values = read();
const minInSync = values['min-in-sync'] === undefined ? undefined : Number(values['min-in-sync']);
const hasSteadyWrites = values['steady-writes'];

process.exitCode = await main();

function read() {
  try {
    return parseArgs({ options }).values;
  } catch (error) {
    console.error(`${(error as Error).message}\n\n${usage}`);
    process.exit(2);
  }
}

async function main(): Promise<number> {
  if (values.help) {
    console.log(usage);
    return 0;
  }
  if (values['list-rules']) {
    for (const [rule, text] of Object.entries(breakableRules)) console.log(`${rule}: ${text}`);
    return 0;
  }
  if (values.costs) {
    console.log(
      costsText(await measureCosts({ nodes: 30, shards: 300, replicationFactor: 3, seed: 1 })),
    );
    return 0;
  }
  const seeds = Number(values.seeds);
  const from = Number(values.from);
  if (!Number.isSafeInteger(seeds) || seeds < 1 || !Number.isSafeInteger(from) || from < 0) {
    console.error('--seeds must be a whole number of at least 1, --from one of at least 0');
    return 2;
  }
  if (values.profile !== undefined && !Object.hasOwn(profiles, values.profile)) {
    console.error(`there is no profile "${values.profile}": ${Object.keys(profiles).join(', ')}`);
    return 2;
  }
  if (minInSync !== undefined && !(Number.isSafeInteger(minInSync) && minInSync >= 1)) {
    console.error('--min-in-sync must be a whole number of at least 1');
    return 2;
  }
  if (minInSync !== undefined && values.break !== undefined) {
    console.error('--break needs the minimum of its profile: omit --min-in-sync');
    return 2;
  }
  if (hasSteadyWrites && values.break !== undefined) {
    console.error('--break needs the clients of its profile: omit --steady-writes');
    return 2;
  }
  const profile = values.profile as ProfileName | undefined;
  const broken = values.break;
  if (broken === 'all') return huntAll({ seeds, from });
  if (broken === undefined) return runSeeds({ seeds, from, profile });
  if (isBreakableRule(broken)) {
    return report(await hunt({ rule: broken, seeds, from, profile }), from);
  }
  console.error(`there is no rule "${broken}": --list-rules shows them`);
  return 2;
}

async function runSeeds(options: {
  readonly seeds: number;
  readonly from: number;
  readonly profile: ProfileName | undefined;
}): Promise<number> {
  const { seeds, from, profile } = options;
  const start = process.cpuUsage();
  const counts = { operations: 0, lost: 0, epochs: 0 };
  for (let seed = from; seed < from + seeds; seed++) {
    const result = await simulate({
      seed,
      profile,
      minInSync,
      hasSteadyWrites,
      traced: values.trace,
    });
    counts.operations += result.operations;
    counts.lost += result.lost;
    counts.epochs += result.epochs;
    if (result.violation === undefined) continue;
    await show({ seed, profile: result.profile, seeds: seed - from + 1 });
    return 1;
  }
  const { user, system } = process.cpuUsage(start);
  console.log(
    `${seeds} seeds from ${from}: no violation; ${counts.operations} operations, ${counts.epochs} epochs, ` +
      `${counts.lost} sets lost whole, ${((user + system) / 1_000 / seeds).toFixed(1)} ms of CPU a seed`,
  );
  return 0;
}

async function report({ rule, profile, seeds, violation }: Hunt, from: number): Promise<number> {
  if (violation === undefined) {
    console.log(`${seeds} seeds (${profile}) did not find the broken rule ${rule}`);
    return 0;
  }
  await show({ seed: from + seeds - 1, profile, seeds, broken: rule });
  return 1;
}

/** Runs the same seed again and prints its trace. */
async function show(given: {
  readonly seed: number;
  readonly profile: ProfileName;
  readonly seeds: number;
  readonly broken?: BreakableRule;
}): Promise<void> {
  const { seed, profile, seeds, broken } = given;
  const { trace, violation } = await simulate({
    seed,
    broken,
    profile,
    minInSync,
    hasSteadyWrites,
    traced: true,
  });
  console.log((values.trace ? trace : trace.slice(-40)).join('\n'));
  console.log(`seed ${seed} (${profile}), ${seeds} seeds: ${violation?.message}`);
  const rule = broken === undefined ? '' : ` --break ${broken}`;
  const minimum = minInSync === undefined ? '' : ` --min-in-sync ${minInSync}`;
  const writes = hasSteadyWrites ? ' --steady-writes' : '';
  console.log(
    `again: npm run simulate -- --seeds 1 --from ${seed}${rule} --profile ${profile}${minimum}${writes} --trace`,
  );
}

/** Prints a table of all rules. Returns 1 if one of them was not found. */
async function huntAll(given: { readonly seeds: number; readonly from: number }): Promise<number> {
  const { seeds, from } = given;
  console.log('| rule | profile | checker | seeds |\n| --- | --- | --- | --- |');
  let missed = 0;
  for (const rule of rules) {
    const { profile, violation, ...found } = await hunt({ rule, seeds, from });
    if (violation === undefined) missed++;
    console.log(`| ${rule} | ${profile} | ${violation?.checker ?? '-'} | ${found.seeds} |`);
  }
  console.log(`${rules.length - missed} of ${rules.length} broken rules were found`);
  return missed === 0 ? 0 : 1;
}
