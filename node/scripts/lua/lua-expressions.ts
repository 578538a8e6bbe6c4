/**
 * Compiles the expressions of a Lua script to JavaScript. The result contains no text of the script: its names
 * become numbered variables, and its strings become constants that are passed to the compiled function.
 */
import { scriptLimits } from '../limits.ts';
import { LuaLexer } from './lua-lexer.ts';
import { FunctionScope, type Local } from './lua-scopes.ts';
import { LuaTable } from './lua-table.ts';
import { isFunction, type LuaFunction, type LuaValue, SourceLimitError } from './lua-values.ts';

/** Syntax inside of each other, as in Lua. The compiler and the script need the stack for it. */
const levelsMax = 200;
/** Arguments of calls inside of each other, as in Lua. */
const pendingMax = 250;
/** Operators without parentheses between them. */
const chainMax = 1000;

export interface Expression {
  /** A JavaScript expression. */
  readonly code: string;
  /** `many`: a result that can have any number of values. `boolean`: true or false, never nil. */
  readonly kind: 'value' | 'boolean' | 'many';
  /** Describes the value in errors, for example `local 'x'`. */
  readonly label?: string | undefined;
  /** The value, if it is a part of the libraries. */
  readonly constant?: LuaValue;
  /** What an assignment changes. */
  readonly place?:
    | { readonly variable: string }
    | { readonly base: string; readonly key: string; readonly label: string }
    | 'global';
  /** A call can be a statement. */
  readonly isCall?: boolean;
}

interface Operator {
  /** Strength towards the left operand and towards the right one. */
  readonly left: number;
  readonly right: number;
  readonly function?: string;
}

const operatorTable: Readonly<Record<string, Operator>> = {
  or: { left: 1, right: 1 },
  and: { left: 2, right: 2 },
  '<': { left: 3, right: 3 },
  '>': { left: 3, right: 3 },
  '<=': { left: 3, right: 3 },
  '>=': { left: 3, right: 3 },
  '~=': { left: 3, right: 3 },
  '==': { left: 3, right: 3 },
  '..': { left: 5, right: 4, function: 'concatenate' },
  '+': { left: 6, right: 6, function: 'add' },
  '-': { left: 6, right: 6, function: 'subtract' },
  '*': { left: 7, right: 7, function: 'multiply' },
  '/': { left: 7, right: 7, function: 'divide' },
  '%': { left: 7, right: 7, function: 'remainder' },
  '^': { left: 10, right: 9, function: 'power' },
};
const operatorsByKind = new Map(Object.entries(operatorTable));
const unaryStrength = 8;

/** Functions that always return one value. Their results need no check. */
export const singleValued = new Set<LuaFunction>();

export abstract class ExpressionCompiler {
  protected readonly lexer: LuaLexer;
  protected scope = new FunctionScope(undefined, 0, true);
  /** The line that the compiled script has stored last. */
  protected storedLine = 0;
  /** The variables that closures use. */
  protected readonly upvalues = new Set<Local>();
  readonly constants: LuaValue[] = [];
  readonly #constantNames = new Map<LuaValue, string>();
  readonly #globals: LuaTable;
  #variables = 0;
  #levels = 0;

  constructor(source: string, globals: LuaTable) {
    this.lexer = new LuaLexer(source);
    this.#globals = globals;
  }

  /** Compiles the parameters and the body of a function. The current token is `(`. */
  protected abstract compileFunction(line: number, hasSelf: boolean): string;

  protected newVariable(): string {
    if (this.#variables >= scriptLimits.variablesMax) {
      const most = `${scriptLimits.variablesMax} variables and intermediate results`;
      throw new SourceLimitError(this.lexer.line, most);
    }
    return `v${++this.#variables}`;
  }

  protected constant(value: LuaValue): string {
    const known = this.#constantNames.get(value);
    if (known !== undefined) return known;
    const name = `k${this.constants.length}`;
    this.constants.push(value);
    this.#constantNames.set(value, name);
    return name;
  }

  protected accept(kind: string): boolean {
    if (this.lexer.kind !== kind) return false;
    this.lexer.next();
    return true;
  }

  protected expect(kind: string): void {
    if (!this.accept(kind)) this.lexer.fail(`'${kind}' expected`);
  }

  /** Expects the end of something that began at `line`. */
  protected expectEnd(kind: string, opening: string, line: number): void {
    if (this.accept(kind)) return;
    const where = line === this.lexer.line ? '' : ` (to close '${opening}' at line ${line})`;
    this.lexer.fail(`'${kind}' expected${where}`);
  }

  protected expectName(): string {
    const { kind, text } = this.lexer;
    if (kind !== 'name') this.lexer.fail("'<name>' expected");
    this.lexer.next();
    return text;
  }

  protected enterLevel(): void {
    if (++this.#levels > levelsMax) this.lexer.fail('chunk has too many syntax levels');
  }

  protected leaveLevel(): void {
    this.#levels--;
  }

  /** Returns code for exactly one value. */
  protected single({ code, kind }: Expression): string {
    return kind === 'many' ? `one(${code})` : code;
  }

  protected condition(expression: Expression): string {
    const { code, kind } = expression;
    return kind === 'boolean' ? code : `truthy(${this.single(expression)})`;
  }

  /** Returns code for the elements of a list. All values of the last expression are included. */
  protected list(expressions: readonly Expression[]): string {
    return expressions
      .map((expression, at) => {
        const isLast = at === expressions.length - 1 && expression.kind === 'many';
        return isLast ? `...all(${expression.code})` : this.single(expression);
      })
      .join(',');
  }

  protected expressions(): Expression[] {
    const found = [this.expression()];
    while (this.accept(',')) found.push(this.expression());
    return found;
  }

  /** Compiles operators that are stronger than `limit`. */
  protected expression(limit = 0): Expression {
    this.enterLevel();
    let left = this.#unary();
    for (let length = 0; ; length++) {
      const { kind } = this.lexer;
      const operator = operatorsByKind.get(kind);
      if (operator === undefined || operator.left <= limit) break;
      if (length > chainMax) this.lexer.fail('function or expression too complex');
      this.lexer.next();
      left = this.#binary(kind, operator, left);
    }
    this.leaveLevel();
    return left;
  }

  #binary(kind: string, operator: Operator, left: Expression): Expression {
    if (kind === 'and' || kind === 'or') return this.#logical(kind, left);
    const right = this.expression(operator.right);
    const a = this.single(left);
    const b = this.single(right);
    if (operator.function !== undefined) {
      return {
        code: `${operator.function}(${a},${b}${this.#labels(left.label, right.label)})`,
        kind: 'value',
      };
    }
    return { code: compareCode(kind, a, b), kind: 'boolean' };
  }

  #labels(...labels: readonly (string | undefined)[]): string {
    if (labels.every((label) => label === undefined)) return '';
    return labels
      .map((label) => (label === undefined ? ',undefined' : `,${this.constant(label)}`))
      .join('');
  }

  #logical(kind: 'and' | 'or', left: Expression): Expression {
    const right = this.expression(kind === 'and' ? 2 : 1);
    if (left.kind === 'boolean' && right.kind === 'boolean') {
      return {
        code: `(${left.code}${kind === 'and' ? '&&' : '||'}${right.code})`,
        kind: 'boolean',
      };
    }
    const kept = this.newVariable();
    this.scope.temporaries.push(kept);
    const test = `truthy(${kept}=${this.single(left)})`;
    const other = this.single(right);
    const code = kind === 'and' ? `(${test}?${other}:${kept})` : `(${test}?${kept}:${other})`;
    return { code, kind: 'value' };
  }

  #unary(): Expression {
    const { kind } = this.lexer;
    if (kind !== 'not' && kind !== '-' && kind !== '#') return this.#simple();
    this.lexer.next();
    const operand = this.expression(unaryStrength);
    if (kind === 'not') return { code: `!${this.condition(operand)}`, kind: 'boolean' };
    if (kind === '-' && /^\d/.test(operand.code)) {
      return { code: `(-${operand.code})`, kind: 'value' };
    }
    const name = kind === '-' ? 'negate' : 'lengthOf';
    return {
      code: `${name}(${this.single(operand)}${this.#labels(operand.label)})`,
      kind: 'value',
    };
  }

  #simple(): Expression {
    const { lexer } = this;
    const { kind, number, text, line } = lexer;
    switch (kind) {
      case 'number':
        lexer.next();
        return { code: String(number), kind: 'value' };
      case 'string':
        lexer.next();
        return { code: this.constant(text), kind: 'value', constant: text };
      case 'nil':
        lexer.next();
        return { code: 'undefined', kind: 'value' };
      case 'true':
      case 'false':
        lexer.next();
        return { code: kind, kind: 'boolean' };
      case '...':
        if (!this.scope.hasVarargs) lexer.fail("cannot use '...' outside a vararg function");
        lexer.next();
        return { code: 'varargs', kind: 'many' };
      case '{':
        return this.#table();
      case 'function':
        lexer.next();
        return { code: this.compileFunction(line, false), kind: 'value' };
      default:
        return this.prefixed();
    }
  }

  #table(): Expression {
    const { lexer } = this;
    const { line } = lexer;
    const parts: Expression[] = [];
    // One letter for each part: `f` is the key or the value of a field, and `l` belongs to the list.
    let layout = '';
    const addField = (key: string): void => {
      const code = this.single(this.expression());
      parts.push({ code: key, kind: 'value' }, { code, kind: 'value' });
      layout += 'ff';
    };
    this.expect('{');
    while (lexer.kind !== '}') {
      if (lexer.kind === '[') {
        lexer.next();
        const key = this.single(this.expression());
        this.expect(']');
        this.expect('=');
        addField(key);
      } else if (lexer.kind === 'name' && lexer.nextKind() === '=') {
        const key = this.constant(this.expectName());
        lexer.next();
        addField(key);
      } else {
        parts.push(this.expression());
        layout += 'l';
      }
      if (!this.accept(',') && !this.accept(';')) break;
    }
    this.expectEnd('}', '{', line);
    const all = `[${this.list(parts)}]`;
    if (!layout.includes('f')) return { code: `makeTable(${all})`, kind: 'value' };
    if (!layout.includes('l')) return { code: `makeTable([],${all})`, kind: 'value' };
    return { code: `makeMixedTable(${all},${this.constant(layout)})`, kind: 'value' };
  }

  /** Compiles a name or an expression in parentheses, with everything that follows it. */
  protected prefixed(): Expression {
    const { lexer } = this;
    const { line } = lexer;
    let base: Expression;
    if (lexer.kind === 'name') {
      const { text } = lexer;
      lexer.next();
      base = this.variable(text);
    } else if (this.accept('(')) {
      const inner = this.expression();
      this.expectEnd(')', '(', line);
      // Only one value is left, and it can't be assigned to.
      base = { code: this.single(inner), kind: inner.kind === 'boolean' ? 'boolean' : 'value' };
    } else {
      return lexer.fail('unexpected symbol');
    }
    for (let length = 0; ; length++) {
      if (length > chainMax) lexer.fail('function or expression too complex');
      const next = this.#suffix(base);
      if (next === undefined) return base;
      base = next;
    }
  }

  protected variable(name: string): Expression {
    const local = this.scope.find(name);
    if (local !== undefined) {
      const { variable, owner } = local;
      if (owner !== this.scope) this.upvalues.add(local);
      const label = `${owner === this.scope ? 'local' : 'upvalue'} '${name}'`;
      return { code: variable, kind: 'value', label, place: { variable } };
    }
    const label = `global '${name}'`;
    if (name === 'KEYS' || name === 'ARGV') {
      return { code: name, kind: 'value', label, place: 'global' };
    }
    const value = this.#globals.get(name);
    // The error comes only when the script reads the variable.
    const code = value === undefined ? `readGlobal(${this.constant(name)})` : this.constant(value);
    return { code, kind: 'value', label, place: 'global', constant: value };
  }

  #suffix(base: Expression): Expression | undefined {
    const { lexer } = this;
    switch (lexer.kind) {
      case '.': {
        lexer.next();
        const name = this.expectName();
        return this.member(base, this.constant(name), name);
      }
      case '[': {
        lexer.next();
        const key = this.expression();
        this.expect(']');
        const name = typeof key.constant === 'string' ? key.constant : undefined;
        return this.member(base, this.single(key), name);
      }
      case ':': {
        lexer.next();
        const name = this.expectName();
        return this.#call(base, name);
      }
      case '(':
        if (lexer.line !== lexer.lastLine) {
          lexer.fail('ambiguous syntax (function call x new statement)');
        }
        return this.#call(base);
      case 'string':
      case '{':
        return this.#call(base);
      default:
        return undefined;
    }
  }

  protected member(base: Expression, key: string, name: string | undefined): Expression {
    const label = name === undefined ? undefined : `field '${name}'`;
    if (base.constant instanceof LuaTable && base.constant.isReadOnly && name !== undefined) {
      const value = base.constant.get(name);
      if (value !== undefined) {
        const place = { base: base.code, key, label: '' };
        return { code: this.constant(value), kind: 'value', constant: value, label, place };
      }
    }
    const code = this.single(base);
    const labels = this.#labels(base.label);
    return {
      code: `index(${code},${key}${labels})`,
      kind: 'value',
      ...(label === undefined ? {} : { label }),
      place: { base: code, key, label: labels },
    };
  }

  #call(base: Expression, method?: string): Expression {
    const { line } = this.lexer;
    const { scope } = this;
    const pending = scope.pending++;
    const values = this.#arguments();
    scope.pending = pending;
    const store = line === this.storedLine ? '' : `luaState.line=${line},`;
    const list = this.list(values);
    if (method !== undefined) {
      const self = this.newVariable();
      scope.temporaries.push(self);
      const found = `index(${self}=${this.single(base)},${this.constant(method)}${this.#labels(base.label)})`;
      const target = `callable(${found}${this.#labels(`method '${method}'`)})`;
      const code = `(${store}${target}(${self}${list === '' ? '' : `,${list}`}))`;
      return { code, kind: 'many', isCall: true };
    }
    const { constant } = base;
    if (isFunction(constant)) {
      const kind = singleValued.has(constant) ? 'value' : 'many';
      return { code: `(${store}${base.code}(${list}))`, kind, isCall: true };
    }
    const target = `callable(${this.single(base)}${this.#labels(base.label)})`;
    return { code: `(${store}${target}(${list}))`, kind: 'many', isCall: true };
  }

  #arguments(): Expression[] {
    const { lexer, scope } = this;
    const { kind, line } = lexer;
    if (kind === 'string' || kind === '{') return [this.#simple()];
    this.expect('(');
    const found: Expression[] = [];
    if (lexer.kind !== ')') {
      do {
        if (++scope.pending > pendingMax) lexer.fail('function or expression too complex');
        found.push(this.expression());
      } while (this.accept(','));
    }
    this.expectEnd(')', '(', line);
    return found;
  }
}

function compareCode(kind: string, a: string, b: string): string {
  switch (kind) {
    case '==':
      return `isEqual(${a},${b})`;
    case '~=':
      return `!isEqual(${a},${b})`;
    case '<':
      return `isLess(${a},${b})`;
    case '<=':
      return `isLessOrEqual(${a},${b})`;
    case '>':
      return `isGreater(${a},${b})`;
    default:
      return `isGreaterOrEqual(${a},${b})`;
  }
}
