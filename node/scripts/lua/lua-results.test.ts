import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makeHarness, run } from '../../engine/testing/engine-harness.ts';
import { ScriptRunner } from '../script-runner.ts';
import { makeScriptMemory } from '../shared-scripts.ts';

/** Scripts, and the strings that they return in Redis. */
const cases = [
  ['local t={a=1} t[2]=2 t[1]=1 return cjson.encode(t)', '{"1":1,"2":2,"a":1}'],
  [
    'local t={1,a=1} t[3]=3 t[3]=nil for i=1,2 do table.insert(t,1,0) end return cjson.encode(t)',
    '{"1":0,"2":0,"3":1,"a":1}',
  ],
  ['local t={1} t[3]=3 table.insert(t,1,0) return table.concat(t)', '013'],
  ['return tostring(cmsgpack.unpack(cmsgpack.pack({1,nil,3,x=4})).x)', '4'],
  ['local function f() return 1,2 end return #{f(),x=1}..#{x=1,f()}', '12'],
  ['local n=0 local function f() n=n+1 return n end local t={a=f(),f()} return t.a..t[1]', '12'],
  ['local t={1,2,3} t[3],t[#t]=t[#t],nil return tostring(#t)', '3'],
  ['return tostring((pcall(table.sort,{3,nil,1})))', 'false'],
  ["return select(2,xpcall(error,function() error('x') end))", 'error in error handling'],
  ['return math.max(1,0/0,2)..math.min(2,0/0,1)', '21'],
  ["return tonumber('+5',16)..tonumber('+7',8)", '57'],
  ["return tostring((pcall(cmsgpack.unpack,('a'):rep(8001))))", 'false'],
  ["return tostring((pcall(struct.unpack,('b'):rep(8001),('a'):rep(8001))))", 'false'],
  ["return tostring(#{cmsgpack.unpack(('a'):rep(7999))})", '7999'],
] as const;

function makeEvaluator(logged: string[] = []): (script: string) => string {
  const harness = makeHarness();
  new ScriptRunner({
    engine: harness.engine,
    memory: makeScriptMemory(),
    nowMicroseconds: () => 0,
    cpuMicroseconds: () => 0,
    log: (_, message) => logged.push(message),
  });
  return (script) => run(harness, ['EVAL', script, '0']);
}

describe('Lua', () => {
  it('shows no JavaScript in errors and in the log', () => {
    const logged: string[] = [];
    const evaluate = makeEvaluator(logged);
    expect(evaluate('error(redis.call)')).to.match(/^-ERR function script/);
    expect(evaluate('error(cjson.null)')).to.match(/^-ERR userdata script/);
    evaluate('redis.log(redis.LOG_WARNING, "text", redis.call)');
    expect(logged.join()).to.match(/text$/);
  });

  it('keeps a random seed only until the script ends', () => {
    const evaluate = makeEvaluator();
    const draw = 'return {math.random(1e9), math.random(1e9)}';
    const drawInside = () => evaluate(`math.randomseed(7) ${draw}`);
    const drawAfter = () => evaluate('math.randomseed(7)') + evaluate(draw);
    expect(drawInside()).to.equal(drawInside());
    expect(drawAfter()).not.to.equal(drawAfter());
  });

  it('decodes the escapes of short and long JSON', () => {
    const escaped = String.raw`a\"\\\/\n\u0000\u007f\u0080\u07FF\u0800\uffff\ud83d\uDE00\udbff\udfff\ud800\u0041\udc00z`;
    const bytes = Buffer.from(JSON.parse(`"${escaped}"`)).join();
    for (const count of [1, 500]) {
      const script = `local s = string.char(${bytes}):rep(${count})
        return cjson.decode('"' .. ([[${escaped}]]):rep(${count}) .. '"') == s
          and cjson.decode(cjson.encode(s)) == s`;
      expect(makeEvaluator()(script)).to.equal(':1\r\n');
    }
  });

  for (const [script, text] of cases) {
    it(`runs ${script}`, () => {
      expect(makeEvaluator()(script)).to.equal(`$${text.length}\r\n${text}\r\n`);
    });
  }
});
