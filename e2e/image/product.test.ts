import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { it } from 'mocha';
import { productName } from './product.ts';

it('the image has the name that the chart of its checkout installs', () => {
  using checkout = mkdtempDisposableSync(join(tmpdir(), 'rdb-product-test-'));
  const chart = join(checkout.path, 'charts', 'rdb');
  mkdirSync(chart, { recursive: true });
  writeFileSync(join(checkout.path, 'package.json'), '{"version": "1.2.3"}');
  writeFileSync(join(chart, 'values.yaml'), 'image:\n  repository: example.com/team/r-db\n');
  expect(productName(checkout.path)).to.equal('example.com/team/r-db:1.2.3');
});
