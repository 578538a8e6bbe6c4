import { expect } from 'chai';
import { describe, it } from 'mocha';
import { seededRandom } from '../../../proto/seeded-random.ts';
import { randomRuns } from '../../../proto/testing/random-runs.ts';
import { LuaTable } from './lua-table.ts';
import type { LuaValue } from './lua-values.ts';

function compareWithMap(seed: number): void {
  const label = `seed ${seed}`;
  const random = seededRandom(seed);
  // Tables with more than eight keys have an index.
  const keys = ['a', 'b', 1.5, ...Array(4 + (seed % 20)).keys()];
  const pickKey = () => keys[Math.floor(random() * keys.length)];
  const table = new LuaTable();
  const model = new Map<LuaValue, LuaValue>();
  const removeKey = (key: LuaValue) => {
    table.set(key, undefined);
    model.delete(key);
  };
  for (let round = 0; round < 10; round++) {
    for (let value = 0; value < 30; value++) {
      const key = pickKey();
      table.set(key, value);
      model.set(key, value);
      if (random() < 0.2) removeKey(pickKey());
    }
    const unvisited = new Set(model.keys());
    for (let next = table.next(undefined); next; next = table.next(next[0])) {
      const [key, value] = next;
      expect(unvisited.delete(key) && model.has(key), label).to.equal(true);
      expect(value, label).to.equal(model.get(key));
      if (random() < 0.3) removeKey(key);
      if (random() < 0.1) removeKey(pickKey());
    }
    const missed = [...unvisited].filter((key) => model.has(key));
    expect(missed, label).to.deep.equal([]);
    for (const key of keys) expect(table.get(key), label).to.equal(model.get(key));
    expect(table.length === 0 || model.has(table.length), label).to.equal(true);
    expect(model.has(table.length + 1), label).to.equal(false);
  }
}

describe('a Lua table', () => {
  it('has the keys of a Map, and a walk visits each once while keys are removed', () => {
    for (let seed = 1; seed <= randomRuns(400); seed++) compareWithMap(seed);
  });
});
