/** Each user can send scripts, also one who only reads. No library function may escape their bounds. */
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { type Harness, makeHarness, run } from '../engine/testing/engine-harness.ts';
import { caughtValue } from './lua/lua-operators.ts';
import { usedSteps } from './lua/lua-state.ts';
import { ScriptRunner } from './script-runner.ts';
import { makeScriptMemory } from './shared-scripts.ts';

function makeScripted(cpuMicroseconds: () => number): Harness {
  const harness = makeHarness();
  const memory = makeScriptMemory();
  // Each check then reads the processor time, however fast this machine is.
  let seconds = 0;
  const clocks = {
    nowMicroseconds: () => 1e9,
    cpuMicroseconds,
    monotonicMs: () => ++seconds * 1e3,
  };
  new ScriptRunner({ engine: harness.engine, memory, ...clocks });
  return harness;
}

/** Returns a function that runs a script. No processor time passes, so only steps and bytes count. */
function makeEvaluator(): (script: string, ...given: readonly string[]) => string {
  const harness = makeScripted(() => 0);
  return (script, ...given) => run(harness, ['EVAL_RO', script, '1', 'a', ...given]);
}

/** Runs a script three times in one transaction. */
function runThreeTimes(harness: Harness, script: string): string {
  run(harness, ['MULTI']);
  for (let left = 3; left > 0; left--) run(harness, ['EVAL_RO', script, '0']);
  return run(harness, ['EXEC']);
}

describe('hostile scripts', () => {
  it('look at the clock during or after each long call', () => {
    const evaluate = makeEvaluator();
    const long = 'x'.repeat(200_000);
    const cases = [
      ['ARGV[1]:find(ARGV[2], 1, true)', 'a'.repeat(4000), `${'a'.repeat(999)}b${'a'.repeat(999)}`],
      ['string.find("", ARGV[1])', long],
      ['string.format(ARGV[1])', long],
      ['pcall(redis.acl_check_cmd, ARGV[1])', long],
      ['tonumber(ARGV[1], 16)', `${long}!`],
      ['struct.size(ARGV[1])', 'x'.repeat(4000)],
      ['struct.pack(ARGV[1])', ' '.repeat(4000)],
      ['unpack({}, 1, 7000)'],
      ['ARGV[1]:byte(1, 7000)', long],
      ['local s = ARGV[1] for i = 1, 20 do local n = s + 1 end', '1'.repeat(1000)],
      ['local t = ARGV[1] for i = 1, 50 do t = {t, 1} end cjson.encode(t)', 'x'.repeat(5000)],
    ];
    for (const [script = '', ...given] of cases) {
      expect(evaluate(script, ...given), script).to.equal('$-1\r\n');
      expect(usedSteps(), script).to.be.at.least(2048);
    }
  });

  it('look at the clock inside of the strings of JSON', () => {
    let looks = 0;
    const harness = makeScripted(() => looks++);
    for (const [name, part] of [
      ['decode', '\\n'],
      ['decode', '\\u20ac'],
      ['decode', `${'x'.repeat(997)}","`],
      ['encode', '\n'],
      ['encode', `${'x'.repeat(9)}/`],
    ] as const) {
      looks = 0;
      const text = `["${part.repeat(240_000 / part.length)}"]`;
      expect(run(harness, ['EVAL', `cjson.${name}(ARGV[1])`, '0', text])).to.equal('$-1\r\n');
      expect(looks, `${name} ${part}`).to.be.at.least(12);
    }
  });

  it('look at the clock often if a loop or function is long', () => {
    const evaluate = makeEvaluator();
    const body = 'x = 1.5 .. 2.5 '.repeat(1000);
    for (const script of [
      `for i = 1, 30 do ${body} end`,
      `while n < 30 do n = n + 1 ${body} end`,
      `repeat n = n + 1 ${body} until n == 30`,
      `local function f() ${body} end for i = 1, 30 do f() end`,
    ]) {
      expect(evaluate(`local n, x = 0 ${script}`)).to.equal('$-1\r\n');
      expect(usedSteps(), script.slice(0, 20)).to.be.at.least(2048);
    }
  });

  it('count all steps of long calls as the work of their transaction', () => {
    const harness = makeScripted(() => 0);
    const script = 'local s = ("x"):rep(1e6) for i = 1, 200 do string.find("", s, 1, true) end';
    expect(runThreeTimes(harness, script)).to.match(/^-ERR a transaction may have at most/);
  });

  it('end their transaction if they have used up their time', () => {
    let used = 0;
    const harness = makeScripted(() => (used += 60_000));
    const reply = runThreeTimes(harness, 'while true do end');
    expect(reply).to.match(/^-ERR a transaction may have at most/);
  });

  it('count their steps as the work of their transaction if they run out of memory', () => {
    const script = 'for i = 1, 2e6 do end return ("x"):rep(1e7)';
    const reply = runThreeTimes(
      makeScripted(() => 0),
      script,
    );
    expect(reply).to.match(/^-ERR a transaction may have at most/);
  });

  it('get no strings that their memory does not count', () => {
    const evaluate = makeEvaluator();
    for (const made of [
      'struct.pack("s", s)',
      'struct.pack("c0c0", s, s)',
      's:gsub("^x", "y")',
      's:format(1)',
      'redis.error_reply(s)',
      'select(2, pcall(function() error(s) end))',
      'select(2, pcall(assert, false, s))',
    ]) {
      const script = `local s, t = ARGV[1], {} for i = 1, 20 do t[i] = ${made} end`;
      expect(evaluate(script, `${'x'.repeat(200_000)}%d`), made).to.match(/more than 2 MiB/);
    }
  });

  it('get no closures that their memory does not count', () => {
    const evaluate = makeEvaluator();
    const names = Array.from({ length: 150 }, (_, index) => `a${index}`).join();
    const make = `local ${names} = ... return function() return ${names} end`;
    for (const script of [
      'for i = 1, 1e5 do f = ("a"):gmatch("a") end',
      'for i = 1, 1e5 do f = loadstring("") end',
      'for i = 1, 1e6 do local g = f f = function() return g end end',
      `for i = 1, 1e4 do local ${names} = f f = function() end if not f then f = function() return ${names} end end end`,
      `local function make(...) ${make} end for i = 1, 1e4 do f = make(f) end`,
      `local make = loadstring("${make}") for i = 1, 1e4 do f = make(f) end`,
    ]) {
      expect(evaluate(`local f ${script}`), script.slice(0, 30)).to.match(/more than 2 MiB/);
    }
    const usual = `local ${names} local function all() return ${names} end for i = 1, 5e4 do pcall(function() return i end) end`;
    expect(evaluate(usual)).to.equal('$-1\r\n');
  });

  it('get no uncounted copies of a long number in another base', () => {
    const script = 'local s = ("Z"):rep(1e6) for i = 1, 5 do tonumber(s, 2) end';
    expect(makeEvaluator()(script)).to.match(/more than 2 MiB/);
  });

  it('get no elements of MessagePack that their memory does not count', () => {
    const array = '"\\220\\255\\255" .. ("\\1"):rep(65535)';
    const script = `local s = ${array} for i = 1, 5 do cmsgpack.unpack(s) end`;
    expect(makeEvaluator()(script)).to.match(/more than 2 MiB/);
  });

  for (const call of ['redis.sha1hex(s)', 'cmsgpack.unpack_one(s)']) {
    it(`leave no buffers behind with ${call}`, () => {
      const sizes: number[] = [];
      const harness = makeScripted(() => {
        sizes.push(process.memoryUsage().arrayBuffers);
        return 0;
      });
      const script = `local s = ("a"):rep(1e6) for i = 1, 50 do ${call} end`;
      expect(run(harness, ['EVAL_RO', script, '0'])).to.equal('$-1\r\n');
      expect(sizes.length).to.be.at.least(50);
      const growths = sizes.filter((size, index) => size - (sizes[index - 1] ?? size) >= 1e6);
      expect(growths.length).to.be.at.most(1);
    });
  }

  it('can not multiply a string in their result, or in a replacement', () => {
    const evaluate = makeEvaluator();
    for (const script of [
      'local t = {} for i = 1, 5000 do t[i] = {err = ARGV[1]} end return t',
      'local t = {} for i = 1, 5000 do t[i] = {ok = ARGV[1]} end return t',
      'return ARGV[1]:gsub("x+", ("%0"):rep(5000))',
    ]) {
      expect(evaluate(script, 'x'.repeat(200_000)), script).to.match(/more than 2 MiB/);
    }
  });

  it('can not fill their result with errors about a table that contains itself', () => {
    const evaluate = makeEvaluator();
    for (const cycle of [
      't.map = {[t] = t}',
      't[1] = t t[2] = t',
      't.set = {[t] = 1, [{t}] = 1}',
    ]) {
      expect(evaluate(`local t = {} ${cycle} return t`), cycle).to.match(/more than 2 MiB/);
    }
  });

  it('can not recurse to the end of the stack with pcall alone', () => {
    const evaluate = makeEvaluator();
    const script = 'local all = {setmetatable({}, {__call = pcall})()} return {#all, all[#all]}';
    for (const _ of [1, 2]) {
      expect(evaluate(script)).to.match(/^\*2\r\n:201\r\n.*C stack overflow/s);
    }
  });

  it('can catch the error of a regular expression that finds the stack full', () => {
    const errors: unknown[] = [];
    // The libraries have compiled their own expressions in earlier tests.
    const uncompiled = /^(?:end|of)+ the stack$/;
    function matchAtEachDepth(): void {
      try {
        matchAtEachDepth();
      } catch (error) {
        errors[errors.length] = error;
        uncompiled.test('end');
      }
    }
    matchAtEachDepth();
    expect(errors.some((error) => error instanceof SyntaxError)).to.equal(true);
    for (const error of errors) expect(caughtValue(error)).to.match(/: stack overflow$/);
  });

  it('gain no memory with a length that is negative or no number', () => {
    const evaluate = makeEvaluator();
    for (const length of ['-1e12', '0/0']) {
      const script = `pcall(struct.unpack, "dc0", struct.pack("d", ${length})) return #("x"):rep(3e6)`;
      expect(evaluate(script), length).to.match(/more than 2 MiB/);
    }
  });

  it('log only the start of a long message, without making all of it', () => {
    const script =
      'local t = {} for i = 1, 7000 do t[i] = ARGV[1] end redis.log(redis.LOG_WARNING, unpack(t))';
    expect(makeEvaluator()(script, 'x'.repeat(200_000))).to.equal('$-1\r\n');
  });

  it('count the steps and the depth of loaded chunks', () => {
    const evaluate = makeEvaluator();
    const script = 'local f = loadstring(ARGV[1]) f(f, tonumber(ARGV[2]))';
    const twice = 'local f, n = ... if n > 0 then f(f, n - 1) f(f, n - 1) end';
    expect(evaluate(script, twice, '14')).to.equal('$-1\r\n');
    expect(usedSteps()).to.be.at.least(2 ** 15);
    const once = 'local f, n = ... if n > 0 then f(f, n - 1) end';
    expect(evaluate(script, once, '200')).to.include('stack overflow');
  });

  it('can not load a source that is too long for a script', () => {
    const reply = makeEvaluator()('return select(2, loadstring(ARGV[1]))', ' '.repeat(70_000));
    expect(reply).to.include('at most 65536 bytes');
  });

  it('can not make strings with the function of ipairs', () => {
    expect(makeEvaluator()('return ipairs({})({a1 = 1}, "a")')).to.include('number expected');
  });

  it('look at the clock when they read long keys', () => {
    let used = 0;
    const harness = makeScripted(() => (used += 60_000));
    const script = `local t, k, x = {}, ARGV[1] ${'x = t[k] '.repeat(5)}`;
    expect(run(harness, ['EVAL', script, '0', 'k'.repeat(200_000)])).to.include('processor time');
    // The compiler reads long keys, too. The bounds of the last script must not end it.
    for (let count = 0; count < 10; count++) {
      const source = `return math.${'k'.repeat(30_000)}${count}`;
      expect(run(harness, ['EVAL', source, '2', 'a', 'b'])).to.match(/^-CROSSSLOT/);
    }
  });

  it('still find long texts', () => {
    const evaluate = makeEvaluator();
    const wanted = `${'a'.repeat(40)}b`;
    const find = 'return {ARGV[1]:find(ARGV[2], ARGV[3], true)}';
    expect(evaluate(find, `aaa${wanted}`, wanted, '1')).to.equal('*2\r\n:4\r\n:44\r\n');
    expect(evaluate(find, `aaa${wanted}`, wanted, '5')).to.equal('*0\r\n');
    expect(evaluate(find, 'abc', '', '4')).to.equal('*2\r\n:4\r\n:3\r\n');
  });
});
