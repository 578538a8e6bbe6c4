/**
 * The `spec` reporter of mocha, with two additions. It collects logs and objects of the cluster
 * when a test or a hook fails. It writes the totals to the file of its option `totals`.
 */
import { writeFileSync } from 'node:fs';
import Mocha from 'mocha';
import { collect } from './collect.ts';

export interface Totals {
  readonly passed: number;
  readonly failed: number;
}

export default class Reporter extends Mocha.reporters.Spec {
  constructor(runner: Mocha.Runner, options: Mocha.MochaOptions) {
    super(runner, options);
    runner.on('fail', (runnable) => collect(runnable.fullTitle()));
    runner.once('end', () => {
      const totals: Totals = { passed: this.stats.passes, failed: this.stats.failures };
      writeFileSync(options.reporterOptions.totals, JSON.stringify(totals));
    });
  }
}
