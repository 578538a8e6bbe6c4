import { expect } from 'chai';
import { describe, it } from 'mocha';
import {
  expectNoLeak,
  frame,
  type Harness,
  lead,
  makeHarness,
  run,
  runBytes,
} from '../engine/testing/engine-harness.ts';
import type { ArenaOptions } from '../engine/types.ts';
import { beginScript, enterWideCall, luaState, needsStackCheck } from './lua/lua-state.ts';
import { ScriptRunner } from './script-runner.ts';
import { makeScriptMemory } from './shared-scripts.ts';

function makeScripted(options: Partial<ArenaOptions> = {}): Harness {
  const harness = makeHarness(options);
  attachRunner(harness);
  return harness;
}

function attachRunner({ engine }: Harness, cpuMicroseconds = () => 0): ScriptRunner {
  const memory = makeScriptMemory();
  let seconds = 0;
  return new ScriptRunner({
    // Each check then reads the processor time, however fast this machine is.
    monotonicMs: () => ++seconds * 1_000,
    engine,
    memory,
    nowMicroseconds: () => 1_000_000_000,
    cpuMicroseconds,
  });
}

/** Runs a script with the key `{t}a`. */
function evaluate(harness: Harness, script: string, ...given: readonly string[]): string {
  return run(harness, ['EVAL', script, '1', '{t}a', ...given]);
}

function otherClient(harness: Harness): Harness {
  return { ...harness, connection: harness.engine.openConnection() };
}

const compareAndDelete =
  'if redis.call("GET", KEYS[1]) == ARGV[1] then return redis.call("DEL", KEYS[1]) end return 0';

describe('scripts', () => {
  it('get the nearest number for a long integer', () => {
    const harness = makeScripted();
    const script = 'return redis.call("INCRBY", KEYS[1], ARGV[1])';
    for (const integer of ['9223372036854743500', '-9223372036854743500', '90071992547409935']) {
      run(harness, ['DEL', '{t}a']);
      expect(evaluate(harness, script, integer)).to.equal(`:${BigInt(Number(integer))}\r\n`);
    }
  });

  it('begin with the default settings of cjson', () => {
    const harness = makeScripted();
    const script =
      'local before = cjson.encode(0.25) cjson.encode_number_precision(1) return before';
    expect(evaluate(harness, script)).to.equal('$4\r\n0.25\r\n');
    expect(evaluate(harness, script)).to.equal('$4\r\n0.25\r\n');
  });

  it('stay in their bounds with any settings of cjson', () => {
    const harness = makeScripted();
    const gaps = 'cjson.encode_sparse_array(false, 0) return cjson.encode({[2^30] = 1})';
    expect(evaluate(harness, gaps)).to.match(/^-ERR .* undone/);
    const cycle = 'cjson.encode_max_depth(2^30) local t = {} t[1] = t return cjson.encode(t)';
    expect(evaluate(harness, cycle)).to.match(/^-ERR .*stack overflow/);
  });

  it('read what they have written, and write only once', () => {
    const harness = makeScripted();
    const script = 'redis.call("APPEND", KEYS[1], "x") return redis.call("GET", KEYS[1])';
    // The first run begins again as a writer.
    expect(evaluate(harness, script)).to.equal('$1\r\nx\r\n');
    expect(evaluate(harness, script)).to.equal('$2\r\nxx\r\n');
    expect(evaluate(harness, compareAndDelete, 'x')).to.equal(':0\r\n');
    expect(evaluate(harness, compareAndDelete, 'xx')).to.equal(':1\r\n');
    expect(run(harness, ['EXISTS', '{t}a'])).to.equal(':0\r\n');
  });

  it('keep their writes if they fail, as in Redis', () => {
    const harness = makeScripted();
    expect(evaluate(harness, 'redis.call("SET", KEYS[1], "x") error("bad")')).to.match(/^-ERR/);
    expect(run(harness, ['GET', '{t}a'])).to.equal('$1\r\nx\r\n');
  });

  it('are undone if they take too long, or need too much memory', () => {
    const harness = makeScripted();
    let cpu = 0;
    attachRunner(harness, () => {
      cpu += 10_000;
      return cpu;
    });
    run(harness, ['SET', '{t}a', 'before']);
    for (const [rest, error] of [
      ['while true do end', /took more than 50 ms/],
      ['pcall(function() while true do end end)', /took more than 50 ms/],
      ['local s = "x" while true do s = s .. s end', /took more than|more than 2 MiB/],
      ['local t = {} for i = 1, 1e9 do t[i] = {i} end', /took more than|more than 2 MiB/],
      ['return string.rep("x", 1e9)', /more than 2 MiB/],
      ['while true do redis.call("GET", "{t}b") end', /took more than 50 ms/],
      ['return ("a"):rep(50):find(("a-"):rep(50) .. "b")', /took more than|too complex/],
    ] as const) {
      const reply = evaluate(harness, `redis.call("SET", KEYS[1], "after") ${rest}`);
      expect(reply, rest).to.match(error);
      const isUndone = !reply.includes('too complex');
      expect(run(harness, ['GET', '{t}a'])).to.equal(
        isUndone ? '$6\r\nbefore\r\n' : '$5\r\nafter\r\n',
      );
    }
    const read = 'while true do redis.call("GET", KEYS[1]) end';
    expect(evaluate(harness, read)).to.match(/took more than 50 ms/);
    expectNoLeak(harness);
  });

  it('are undone if a single step is long', () => {
    const harness = makeScripted();
    let cpu = 0;
    attachRunner(harness, () => {
      cpu += 10_000;
      return cpu;
    });
    for (const script of [
      'local t = {} t[1] = t t[2] = t return t',
      'table.insert({}, -1e15, 1)',
      'return ("a"):rep(1e5):find("[" .. ("b"):rep(1e5) .. "]")',
      'return ("x"):rep(1e6):gsub("", "")',
      'return ("%q"):format((\'"\'):rep(1e6))',
    ]) {
      expect(evaluate(harness, script), script).to.match(/took more than/);
    }
  });

  it('end if a single step needs much memory or text', () => {
    // No processor time passes here, because these steps can be long on a busy machine.
    const harness = makeScripted();
    for (const [script, reply] of [
      ['return tonumber(("1"):rep(1e6) .. "x")', /^\$-1/],
      ['return tonumber("1" .. (" "):rep(1e6) .. "x")', /^\$-1/],
      ['return tonumber((" "):rep(400) .. "7" .. (" "):rep(400))', /^:7/],
      ['return load(function() return ("x"):rep(1e5) end)', /more than 2 MiB/],
      ['local s = ("x"):rep(1e6) return {s, s, s}', /more than 2 MiB/],
      ['return cmsgpack.unpack("\\220\\255\\255" .. ("\\144"):rep(65535))', /more than/],
    ] as const) {
      expect(evaluate(harness, script), script).to.match(reply);
    }
  });

  it('get errors of Lua for wrong arguments, and no faults of the node', () => {
    const harness = makeScripted();
    for (const [script, reply] of [
      ['return ("%d"):format(math.huge)', /-9223372036854775808/],
      ['return #struct.pack("i8", math.huge)', /^:8/],
      ['local f = pairs({}) return f()', /bad argument #1 to '\?' \(table expected, got nil\)/],
      ['local f = ipairs({}) return f("x", 1)', /table expected, got string/],
    ] as const) {
      expect(evaluate(harness, script), script).to.match(reply);
    }
  });

  it('can start a thousand jobs of a queue, as BullMQ does', () => {
    const harness = makeScripted({ reservedBytes: 256 << 20, budgetBytes: 200 << 20 });
    // The stream keeps the results of earlier jobs, and each new entry copies its root.
    const completed = frame('XADD', '{t}events', '*', 'returnvalue', 'x'.repeat(5_000));
    for (let count = 0; count < 10_000; count++) runBytes(harness, completed);
    const ids = Array.from({ length: 1000 }, (_, index) => String(index + 1));
    const jobs = ids.flatMap((id) => [
      frame('HSET', `{t}${id}`, 'name', 'delayed', 'data', '{}', 'delay', '50'),
      frame('ZADD', '{t}delayed', id, id),
    ]);
    runBytes(harness, Buffer.concat(jobs));
    const script = `local jobs = redis.call("ZRANGEBYSCORE", "{t}delayed", 0, 5000, "LIMIT", 0, 1000)
      redis.call("ZREM", "{t}delayed", unpack(jobs))
      for _, id in ipairs(jobs) do
        redis.call("HGET", "{t}" .. id, "priority")
        redis.call("LPUSH", "{t}wait", id)
        redis.call("XADD", "{t}events", "*", "event", "waiting", "jobId", id, "prev", "delayed")
        redis.call("HSET", "{t}" .. id, "delay", 0)
      end
      return redis.call("LLEN", "{t}wait")`;
    expect(evaluate(harness, script)).to.equal(':1000\r\n');
    expect(run(harness, ['EXISTS', '{t}delayed'])).to.equal(':0\r\n');
  });

  it('can search collections as long as they have time, as Bull does for jobs with a priority', () => {
    const script = `for job = 1, 2000 do redis.call("RPUSH", KEYS[1], job) end
      for job = 1, 1000 do
        redis.call("LINSERT", KEYS[1], "BEFORE", redis.call("LINDEX", KEYS[1], -job), -job)
      end
      return redis.call("LLEN", KEYS[1])`;
    expect(evaluate(makeScripted(), script)).to.equal(':3000\r\n');
  });

  it('count the code of each loaded source once', () => {
    const harness = makeScripted();
    const loop = (source: string) => `for i = 1, 20000 do loadstring(${source}) end return 1`;
    expect(evaluate(harness, loop('"return 1"'))).to.equal(':1\r\n');
    expect(evaluate(harness, loop('("a=a*a "):rep(10) .. "return " .. i'))).to.match(/2 MiB/);
  });

  it('are undone if they write or publish too much', () => {
    const harness = makeScripted({ valueBytesMax: 2 ** 20 });
    const long = 'local long = ("x"):rep(2^20) redis.call("SET", KEYS[1], long) ';
    for (const rest of [
      'for i = 1, 40000 do redis.call("INCR", "{t}b") end',
      'for i = 1, 2 do redis.call("SET", "{t}" .. i, long) end',
      'for i = 1, 40 do redis.call("PUBLISH", "news", long) end',
      'for i = 1, 40 do redis.call("SETRANGE", KEYS[1], 0, i) end',
      'local t = {} for i = 1, 7998 do t[i] = long end redis.call("MSET", unpack(t))',
    ]) {
      expect(evaluate(harness, `${long}${rest}`), rest).to.match(/too much data in one step/);
      expect(run(harness, ['EXISTS', '{t}a', '{t}b', '{t}1'])).to.equal(':0\r\n');
    }
    // These don't write the value again.
    const expire = 'for i = 1, 10 do redis.call("EXPIRE", KEYS[1], 100 + i) end return 1';
    expect(evaluate(harness, `${long}${expire}`)).to.equal(':1\r\n');
    run(harness, ['DEL', '{t}a']);
    expectNoLeak(harness);
  });

  it('can have long comments, but not too much code', () => {
    const harness = makeScripted();
    const comment = `--[[ ${'long '.repeat(7000)}]]\n`;
    expect(run(harness, ['EVAL', `${comment}return 1`, '0'])).to.equal(':1\r\n');
    const code = 'if a then end '.repeat(4000);
    expect(run(harness, ['EVAL', `${code}return 1`, '0'])).to.match(
      /^-ERR .* a script may have at most 32768 bytes without comments and spaces/,
    );
    expect(run(harness, ['EVAL', `${comment}${comment}return 1`, '0'])).to.match(
      /^-ERR .* a script may have at most 65536 bytes/,
    );
  });

  it('use the keys of one slot, declared or not', () => {
    const harness = makeScripted();
    const set = 'return redis.call("SET", ARGV[1], "x")';
    expect(run(harness, ['EVAL', set, '0', 'a'])).to.equal('+OK\r\n');
    expect(run(harness, ['EVAL', set, '1', '{t}a', '{t}b'])).to.equal('+OK\r\n');
    expect(run(harness, ['EVAL', set, '1', '{t}a', 'b'])).to.match(/do not hash to the same slot/);
    expect(run(harness, ['EVAL', set, '2', 'a', 'b', 'c'])).to.match(/^-CROSSSLOT/);
    const both = 'redis.call("SET", "a", 1) return redis.call("SET", "b", 1)';
    expect(run(harness, ['EVAL', both, '0'])).to.match(/do not hash to the same slot/);
    for (const shard of harness.engine.shardNumbers()) {
      harness.engine.publish(shard, { role: 'elsewhere' });
      harness.engine.setRedirect(shard, 'other:6379');
    }
    expect(run(harness, ['EVAL', set, '0', 'a'])).to.match(/^-ERR .* a non local key .*\r\n$/);
    expect(run(harness, ['EVAL', set, '1', 'a', 'a'])).to.match(/^-MOVED/);
  });

  it('are unknown only at the leader of their keys, so that clients load them there', () => {
    const harness = makeScripted();
    const unknown = 'a'.repeat(40);
    expect(run(harness, ['EVALSHA', unknown, '1', 'a'])).to.match(/^-NOSCRIPT/);
    for (const shard of harness.engine.shardNumbers()) {
      harness.engine.publish(shard, { role: 'elsewhere' });
      harness.engine.setRedirect(shard, 'other:6379');
    }
    for (const name of ['EVALSHA', 'EVALSHA_RO']) {
      expect(run(harness, [name, unknown, '1', 'a'])).to.match(/^-MOVED \d+ other:6379\r\n$/);
      expect(run(harness, [name, unknown, '0'])).to.match(/^-NOSCRIPT/);
    }
  });

  it('name the database that lists all keys', () => {
    const harness = makeScripted();
    const list = (...words: readonly string[]) =>
      run(harness, ['EVAL', 'return redis.call(unpack(ARGV))', '0', ...words]);
    const refused = '-ERR This Redis command is not allowed from script in database 0';
    expect(list('KEYS', '*')).to.include(`${refused}, unless the pattern begins with a {tag}: use`);
    expect(list('SCAN', '0')).to.include(`${refused}: use redis://host/1 `);
  });

  it('have replies of any length', () => {
    const harness = makeScripted();
    const value = 'v'.repeat(400_000);
    run(harness, ['SET', '{t}a', value]);
    const bulk = `$${value.length}\r\n${value}\r\n`;
    const get = 'return redis.call("GET", KEYS[1])';
    expect(evaluate(harness, get)).to.equal(bulk);
    run(harness, ['MULTI']);
    evaluate(harness, get);
    evaluate(harness, 'return {redis.call("GET", KEYS[1]), 1}');
    expect(run(harness, ['EXEC'])).to.equal(`*2\r\n${bulk}*2\r\n${bulk}:1\r\n`);
    expect(evaluate(harness, 'return redis.call("SET", KEYS[1], ARGV[1])', value)).to.equal(
      '+OK\r\n',
    );
  });

  it('read long lists while memory is full', () => {
    const harness = makeScripted({ budgetBytes: 160 << 20, reservedBytes: 320 << 20 });
    const elements = Array.from({ length: 4_000 }, (_, index) => `${index}`.padStart(100, 'x'));
    run(harness, ['RPUSH', '{t}a', ...elements]);
    for (const bytes of [8_000_000, 100_000, 1_000]) {
      const value = 'v'.repeat(bytes);
      for (let index = 0; ; index++) {
        if (run(harness, ['SET', `${bytes}:${index}`, value]).startsWith('-OOM')) break;
      }
    }
    const read = 'return redis.call("LRANGE", KEYS[1], 0, -1)';
    expect(evaluate(harness, read)).to.equal(run(harness, ['LRANGE', '{t}a', '0', '-1']));
    expectNoLeak(harness);
  });

  it('can be a part of a transaction', () => {
    const harness = makeScripted();
    const commands = [
      ['MULTI'],
      ['SET', '{t}a', '1'],
      ['EVAL', 'return redis.call("INCR", KEYS[1])', '1', '{t}a'],
      ['EVAL', 'return ARGV[1]', '0', 'b'],
      ['EVAL', 'return redis.call("GET", "b")', '0'],
      ['EXEC'],
    ].map((words) => frame(...words));
    const { text } = runBytes(harness, Buffer.concat(commands));
    expect(text.split('+QUEUED\r\n').at(-1)).to.match(
      /^\*4\r\n\+OK\r\n:2\r\n\$1\r\nb\r\n-ERR Script attempted to access keys/,
    );
    expect(run(harness, ['GET', '{t}a'])).to.equal('$1\r\n2\r\n');
  });

  it('can not write with EVAL_RO', () => {
    const harness = makeScripted();
    const set = 'return redis.call("SET", KEYS[1], "x")';
    expect(evaluate(harness, set)).to.equal('+OK\r\n');
    expect(run(harness, ['EVAL_RO', set, '1', '{t}a'])).to.match(/^-ERR Write commands are not/);
  });

  it('can run deep functions, but never to the end of the stack', () => {
    const harness = makeScripted();
    const deep = (depth: number): string =>
      `local function f(n) if n == 0 then return redis.call("GET", KEYS[1]) end return f(n - 1) end return f(${depth})`;
    run(harness, ['SET', '{t}a', 'x']);
    expect(evaluate(harness, deep(100))).to.equal('$1\r\nx\r\n');
    expect(evaluate(harness, deep(1000))).to.match(/stack overflow/);
    const nested = `return ${'('.repeat(5000)}1${')'.repeat(5000)}`;
    expect(evaluate(harness, nested)).to.match(/too many syntax levels/);
  });

  it('check the stack for each command only inside of calls with many arguments', () => {
    const harness = makeScripted();
    const many = 'local t = {} for i = 1, 200 do t[i] = "{t}" .. i end ';
    const exists = 'redis.call("EXISTS", unpack(t))';
    expect(evaluate(harness, `${many}${exists} return redis.call("EXISTS", "{t}a")`)).to.equal(
      ':0\r\n',
    );
    expect(needsStackCheck()).to.equal(false);

    beginScript({ ...luaState, bytes: 0 });
    enterWideCall();
    luaState.depth = 1;
    expect([needsStackCheck(), needsStackCheck()]).to.deep.equal([true, true]);
    luaState.depth = 0;
    expect([needsStackCheck(), needsStackCheck()]).to.deep.equal([true, false]);
  });

  it('have an error if calls with many arguments fill the stack', () => {
    const harness = makeScripted();
    const script = `local t = {} for i = 1, 7000 do t[i] = "{t}" .. i end
      local function f(n, ...)
        redis.call("INCR", KEYS[1])
        if n > 0 then return f(n - 1, ...) end
        return redis.call("GET", KEYS[1])
      end
      return f(tonumber(ARGV[1]), unpack(t))`;
    expect(evaluate(harness, script, '1')).to.equal('$1\r\n2\r\n');
    expect(evaluate(harness, script, '150')).to.match(/stack overflow/);
    expect(run(harness, ['SET', '{t}a', 'x'])).to.equal('+OK\r\n');
  });
});

describe('scripts in a replicated shard', () => {
  function makeReplicated(): Harness {
    const harness = makeScripted({ shards: 1 });
    harness.engine.setReplicated(0, true);
    return harness;
  }

  it('are visible after the commit, or rolled back as a whole', () => {
    for (const commits of [true, false]) {
      const harness = makeReplicated();
      const { engine, connection } = harness;
      const reader = otherClient(harness);
      const script = 'redis.call("SET", "{t}b", 1) return redis.call("INCR", KEYS[1])';
      expect(evaluate(harness, script)).to.equal(':1\r\n');
      expect(engine.gathered.count).to.equal(1);
      expect(run(reader, ['MGET', '{t}a', '{t}b'])).to.equal('*2\r\n$-1\r\n$-1\r\n');
      expect(engine.seal(0)).to.include({ commands: 2 });
      if (commits) engine.commit(0);
      else engine.rollback(0);
      engine.settleConnection(connection, commits);
      const values = commits ? '$1\r\n1\r\n$1\r\n1\r\n' : '$-1\r\n$-1\r\n';
      expect(run(reader, ['MGET', '{t}a', '{t}b'])).to.equal(`*2\r\n${values}`);
    }
  });

  it('wait before they begin, and are redirected', () => {
    const harness = makeReplicated();
    const { engine } = harness;
    const other = otherClient(harness);
    evaluate(harness, 'return redis.call("SET", KEYS[1], 1)');
    engine.seal(0);
    expect(evaluate(other, 'return redis.call("INCR", KEYS[1])')).to.equal('');
    engine.commit(0);
    expect(evaluate(other, 'return redis.call("INCR", KEYS[1])')).to.equal(':2\r\n');
    engine.rollback(0);
    engine.publish(0, { role: 'elsewhere' });
    engine.setRedirect(0, 'other:6379');
    expect(evaluate(other, 'return redis.call("INCR", KEYS[1])')).to.match(
      /^-MOVED \d+ other:6379/,
    );
    lead(engine, 0, 2);
    expect(evaluate(other, 'return redis.call("GET", KEYS[1])')).to.equal('$1\r\n1\r\n');
  });
});
