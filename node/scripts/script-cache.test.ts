import { expect } from 'chai';
import { describe, it } from 'mocha';
import { scriptLimits } from './limits.ts';
import { LuaTable } from './lua/lua-table.ts';
import { ScriptCache } from './script-cache.ts';
import { makeScriptMemory, SharedScripts } from './shared-scripts.ts';

function makeThreads(): { home: ScriptCache; other: ScriptCache } {
  const memory = makeScriptMemory();
  const makeCache = () => new ScriptCache(new LuaTable(), new SharedScripts(memory));
  return { home: makeCache(), other: makeCache() };
}

/** Loads `source` shortly before the shared memory is full, and continues until it is dropped there. */
function loadAndDrop(cache: ScriptCache, source: string): string {
  const comment = '-'.repeat(scriptLimits.sourceBytesMax / 2);
  for (let number = 0; number < 4; number++) cache.load(`${comment} before ${number}`);
  const { sha } = cache.load(source);
  cache.find(sha);
  for (let number = 0; cache.findSource(sha) !== undefined; number++) {
    cache.load(`${comment} after ${number}`);
  }
  return sha;
}

describe('the compiled scripts of a thread', () => {
  it('are bounded by the length of their JavaScript', () => {
    const { home } = makeThreads();
    const loadDense = (number: number) =>
      home.load(`local a=${number} ${'a=a*a*a*a '.repeat(3000)}`);
    const first = loadDense(0);
    expect(loadDense(0)).to.equal(first);
    for (let number = 1; number < 8; number++) loadDense(number);
    expect(home.find(first.sha)).to.include({ sha: first.sha }).but.not.equal(first);
  });
});

describe('the scripts of several threads', () => {
  it('are wanted at each thread if a client of one runs them by their SHA-1', () => {
    const { home, other } = makeThreads();
    const [first, second] = [other.load('return 1').sha, other.load('return 2').sha];
    expect([...home.wanted]).to.deep.equal([]);
    other.find(first);
    expect([...home.wanted]).to.deep.equal([first]);
    other.find(second);
    expect([...home.wanted]).to.deep.equal([first, second]);
    expect(home.findSource(first)).to.equal('return 1');
    other.flush();
    other.load('return 1');
    expect([...home.wanted]).to.deep.equal([]);
  });

  it('can be loaded again after the shared memory was full', () => {
    const { home, other } = makeThreads();
    const sha = loadAndDrop(other, 'return 1');
    other.load('return 1');
    expect(home.find(sha)?.source).to.equal('return 1');
  });

  it('are not wanted after they were dropped, until a client runs them again', () => {
    const { home, other } = makeThreads();
    const sha = loadAndDrop(other, 'return 1');
    expect([...other.wanted]).to.deep.equal([]);
    other.find(sha);
    expect([...home.wanted]).to.deep.equal([sha]);
  });
});
