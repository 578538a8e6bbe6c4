/** Compiles the statements of a Lua script to JavaScript. */

import { scriptLimits } from '../limits.ts';
import { compiledName } from './compiler-flags.ts';
import { type Expression, ExpressionCompiler } from './lua-expressions.ts';
import { FunctionScope } from './lua-scopes.ts';

const step = 'if(--luaState.steps<0)checkBounds();';
/** This much JavaScript takes about as long as a step, unless it calls functions that count their own steps. */
const stepCodeBytes = 256;
const blockEnds = new Set(['<eof>', 'end', 'else', 'elseif', 'until']);

/** Returns code that counts the steps of a long loop or function. Otherwise thousands of operators are one step. */
function countSteps(codeBytes: number): string {
  const steps = Math.floor(codeBytes / stepCodeBytes);
  return steps === 0 ? '' : `luaState.steps-=${steps};`;
}

export class StatementCompiler extends ExpressionCompiler {
  #code = '';

  /** Compiles the whole script. Returns a JavaScript expression for a function. */
  compileChunk(): string {
    const body = this.#body();
    if (this.lexer.kind !== '<eof>') this.lexer.fail("'<eof>' expected");
    const { closureBytes, upvalueBytes } = scriptLimits;
    const topLevel = [...this.upvalues].filter(({ isTopLevel }) => isTopLevel).length;
    // In V8, a closure also keeps the variables that only other closures use.
    const eachBytes = closureBytes + upvalueBytes * (this.upvalues.size - topLevel);
    const start = `const closureBytes=${eachBytes};luaState.bytes-=${upvalueBytes * topLevel};`;
    return `function ${compiledName}(KEYS,ARGV,...varargs){${start}${body}}`;
  }

  /** Compiles statements up to the end of a function. */
  #body(): string {
    const outer = this.#code;
    this.#code = '';
    this.#block();
    const { temporaries } = this.scope;
    const declarations = temporaries.length === 0 ? '' : `let ${temporaries.join(',')};`;
    const body = `${declarations}${this.#code}return noValues;`;
    this.#code = outer;
    return body;
  }

  protected override compileFunction(line: number, hasSelf: boolean): string {
    const { lexer, storedLine } = this;
    const names = hasSelf ? ['self'] : [];
    let hasVarargs = false;
    this.expect('(');
    while (lexer.kind !== ')') {
      hasVarargs = this.accept('...');
      if (hasVarargs) break;
      names.push(this.expectName());
      if (!this.accept(',')) break;
      if (lexer.kind === ')') lexer.fail("'<name>' expected");
    }
    this.expect(')');
    const outer = this.scope;
    this.scope = new FunctionScope(outer, line, hasVarargs);
    const parameters = names.map((name) => this.#declare(name));
    if (hasVarargs) parameters.push('...varargs');
    const body = this.#body();
    this.scope = outer;
    this.expectEnd('end', 'function', line);
    this.storedLine = storedLine;
    return `(luaState.bytes-=closureBytes,function ${compiledName}(${parameters.join(',')}){${countSteps(body.length)}enterFunction();try{${body}}finally{luaState.depth--}})`;
  }

  #declare(name: string): string {
    const variable = this.newVariable();
    this.scope.declare(name, variable);
    return variable;
  }

  /** Compiles statements up to a keyword that ends a block. */
  #block(): void {
    this.enterLevel();
    this.scope.openBlock();
    // A loop can come from another line.
    this.storedLine = 0;
    while (!blockEnds.has(this.lexer.kind)) {
      const isLast = this.#statement();
      this.accept(';');
      if (!isLast) continue;
      // Otherwise the parser of JavaScript would find unreachable code, which is allowed, too.
      if (!blockEnds.has(this.lexer.kind)) this.lexer.fail("'<eof>' expected");
      break;
    }
    this.storedLine = 0;
    this.scope.closeBlock();
    this.leaveLevel();
  }

  /** Returns true if the block must end behind the statement. */
  #statement(): boolean {
    const { lexer } = this;
    const { kind, line } = lexer;
    if (line !== this.storedLine) this.#code += `luaState.line=${line};`;
    this.storedLine = line;
    switch (kind) {
      case 'if':
        this.#if(line);
        return false;
      case 'while':
        this.#while(line);
        return false;
      case 'do':
        lexer.next();
        this.#code += '{';
        this.#block();
        this.#code += '}';
        this.expectEnd('end', 'do', line);
        return false;
      case 'for':
        this.#for(line);
        return false;
      case 'repeat':
        this.#repeat(line);
        return false;
      case 'function':
        this.#function(line);
        return false;
      case 'local':
        lexer.next();
        if (this.accept('function')) this.#localFunction(line);
        else this.#local();
        return false;
      case 'return':
        this.#return();
        return true;
      case 'break':
        lexer.next();
        if (this.scope.loops === 0) lexer.fail('no loop to break');
        this.#code += 'break;';
        return true;
      default:
        this.#callOrAssignment();
        return false;
    }
  }

  #if(line: number): void {
    const { lexer } = this;
    let ends = '';
    lexer.next();
    for (;;) {
      this.#code += `if(${this.condition(this.expression())}){`;
      this.expect('then');
      this.#block();
      this.#code += '}';
      if (!this.accept('elseif')) break;
      this.#code += 'else{';
      ends += '}';
    }
    if (this.accept('else')) {
      this.#code += 'else{';
      this.#block();
      this.#code += '}';
    }
    this.#code += ends;
    this.expectEnd('end', 'if', line);
  }

  /** `condition`: further code that runs in each round. */
  #loopBlock(condition = ''): void {
    const start = this.#code.length;
    this.scope.loops++;
    this.#block();
    this.scope.loops--;
    this.#code += countSteps(condition.length + this.#code.length - start);
  }

  #while(line: number): void {
    this.lexer.next();
    const condition = this.condition(this.expression());
    this.expect('do');
    this.#code += `while(${condition}){${step}`;
    this.#loopBlock(condition);
    this.#code += '}';
    this.expectEnd('end', 'while', line);
  }

  /** The condition can use the variables of the block. */
  #repeat(line: number): void {
    const { lexer, scope } = this;
    lexer.next();
    this.#code += `for(;;){${step}`;
    const start = this.#code.length;
    this.enterLevel();
    scope.openBlock();
    scope.loops++;
    this.storedLine = 0;
    let isLast = false;
    while (!blockEnds.has(lexer.kind) && !isLast) {
      isLast = this.#statement();
      this.accept(';');
    }
    scope.loops--;
    this.expectEnd('until', 'repeat', line);
    const condition = this.condition(this.expression());
    const steps = countSteps(condition.length + this.#code.length - start);
    this.#code += `if(${condition})break;${steps}}`;
    scope.closeBlock();
    this.leaveLevel();
  }

  #for(line: number): void {
    const { lexer, scope } = this;
    lexer.next();
    const names = [this.expectName()];
    if (lexer.kind === '=') {
      lexer.next();
      this.#numericFor(names[0] ?? '');
    } else {
      while (this.accept(',')) names.push(this.expectName());
      if (!this.accept('in')) lexer.fail("'=' or 'in' expected");
      this.#genericFor(names);
    }
    this.#loopBlock();
    scope.closeBlock();
    this.#code += '}}';
    this.expectEnd('end', 'for', line);
  }

  /** As in Lua, the state of a loop counts as three local variables. This limits nested loops, which V8 compiles slowly. */
  #openForBlock(): void {
    this.scope.openBlock();
    for (const name of ['(for index)', '(for limit)', '(for step)']) this.scope.declare(name, '');
  }

  #numericFor(name: string): void {
    const start = this.single(this.expression());
    this.expect(',');
    const limit = this.single(this.expression());
    const change = this.accept(',') ? this.single(this.expression()) : '1';
    this.expect('do');
    this.#openForBlock();
    const [at, end, by] = [this.newVariable(), this.newVariable(), this.newVariable()];
    const test = change === '1' ? `${at}<=${end}` : `${by}>0?${at}<=${end}:${at}>=${end}`;
    this.#code +=
      `{let ${at}=loopNumber(${start},'initial value');` +
      `const ${end}=loopNumber(${limit},'limit'),${by}=loopNumber(${change},'step');` +
      `for(;${test};${at}+=${by}){${step}let ${this.#declare(name)}=${at};`;
  }

  #genericFor(names: readonly string[]): void {
    const values = this.list(this.expressions());
    this.expect('do');
    this.#openForBlock();
    const [next, state, control, result] = Array.from({ length: 4 }, () => this.newVariable());
    const [first = '', ...others] = names.map((name) => this.#declare(name));
    const rest = others.map(
      (name, at) => `,${name}=isMany(${result})?${result}[${at + 1}]:undefined`,
    );
    this.#code +=
      `{let [${next},${state},${control}]=[${values}];${next}=callable(${next});` +
      `for(;;){${step}const ${result}=${next}(${state},${control});` +
      `let ${first}=one(${result})${rest.join('')};` +
      `if(${first}===undefined)break;${control}=${first};`;
  }

  #function(line: number): void {
    const { lexer } = this;
    lexer.next();
    let target = this.variable(this.expectName());
    let isMethod = false;
    while (!isMethod && (lexer.kind === '.' || lexer.kind === ':')) {
      isMethod = lexer.kind === ':';
      lexer.next();
      const name = this.expectName();
      target = this.member(target, this.constant(name), name);
    }
    this.#code += assign(target, this.compileFunction(line, isMethod));
  }

  #localFunction(line: number): void {
    // The function can call itself.
    const variable = this.#declare(this.expectName());
    this.#code += `let ${variable};${variable}=${this.compileFunction(line, false)};`;
  }

  #local(): void {
    const names = [this.expectName()];
    while (this.accept(',')) names.push(this.expectName());
    const values = this.accept('=') ? this.expressions() : [];
    // The names are visible only behind the statement.
    const codes = this.#codesFor(names.length, values);
    const variables = names.map((name) => this.#declare(name));
    const pairs = variables.map((variable, at) => `${variable}=${codes[at] ?? 'undefined'}`);
    this.#code += `let ${pairs.join(',')};`;
  }

  /**
   * Returns code for `count` single values. Stores a result with several values in a variable first, and
   * executes expressions without a name.
   */
  #codesFor(count: number, values: readonly Expression[]): string[] {
    const last = values.at(-1);
    const isSpread = last?.kind === 'many' && values.length < count;
    if (values.length === count || (!isSpread && values.length < count)) {
      return values.map((value) => this.single(value));
    }
    const result = this.newVariable();
    this.#code += `const ${result}=[${isSpread ? this.list(values) : this.#singles(values)}];`;
    return Array.from({ length: count }, (_, at) => `${result}[${at}]`);
  }

  #singles(values: readonly Expression[]): string {
    return values.map((value) => this.single(value)).join(',');
  }

  #return(): void {
    const { lexer } = this;
    lexer.next();
    if (blockEnds.has(lexer.kind) || lexer.kind === ';') {
      this.#code += 'return noValues;';
      return;
    }
    const values = this.expressions();
    const [first] = values;
    const isAlone = values.length === 1 && first !== undefined;
    this.#code += `return ${isAlone ? first.code : `[${this.list(values)}]`};`;
  }

  #callOrAssignment(): void {
    const { lexer } = this;
    const first = this.prefixed();
    if (lexer.kind !== '=' && lexer.kind !== ',') {
      if (first.isCall !== true) lexer.fail("'=' expected");
      this.#code += `${first.code};`;
      return;
    }
    const targets = [first];
    while (this.accept(',')) targets.push(this.prefixed());
    if (targets.some(({ place }) => place === undefined)) lexer.fail('unexpected symbol');
    this.expect('=');
    if (targets.length === 1) {
      const values = this.expressions();
      const [code = ''] = this.#codesFor(1, values);
      this.#code += assign(first, code);
      return;
    }
    this.#code += '{';
    const kept = targets.map((target) => this.#keepPlace(target));
    const codes = this.#codesFor(targets.length, this.expressions());
    const results = codes.map((code) => {
      const result = this.newVariable();
      this.#code += `const ${result}=${code};`;
      return result;
    });
    const stores = kept.map((target, at) => assign(target, results[at] ?? 'undefined'));
    // Lua leaves the order open, but scripts rely on that of Redis: from right to left.
    this.#code += `${stores.reverse().join('')}}`;
  }

  /** Evaluates the table and the key of a target before the values. */
  #keepPlace(target: Expression): Expression {
    const { place } = target;
    if (place === undefined || place === 'global' || 'variable' in place) return target;
    const [base, key] = [this.newVariable(), this.newVariable()];
    this.#code += `const ${base}=${place.base},${key}=${place.key};`;
    return { ...target, place: { base, key, label: place.label } };
  }
}

function assign({ place }: Expression, value: string): string {
  if (place === undefined || place === 'global') return `writeGlobal(${value});`;
  if ('variable' in place) return `${place.variable}=${value};`;
  return `setIndex(${place.base},${place.key},${value}${place.label});`;
}
