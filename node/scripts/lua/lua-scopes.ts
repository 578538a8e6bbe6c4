/** Names that a Lua script has declared, and the JavaScript variables that contain them. */
import { LuaError } from './lua-values.ts';

const localsMax = 200;

export interface Local {
  /** Name of the variable in the compiled script. */
  readonly variable: string;
  readonly owner: FunctionScope;
  /** It is outside of all functions and inner blocks, so it exists once in each run of the chunk. */
  readonly isTopLevel: boolean;
}

export class FunctionScope {
  readonly parent: FunctionScope | undefined;
  readonly hasVarargs: boolean;
  /** Where the function begins; 0: the main chunk. */
  readonly line: number;
  /** Names of variables for intermediate results. */
  readonly temporaries: string[] = [];
  loops = 0;
  /** Arguments of calls that are being evaluated. */
  pending = 0;
  #locals = 0;
  readonly #blocks: Map<string, Local>[] = [new Map()];

  constructor(parent: FunctionScope | undefined, line: number, hasVarargs: boolean) {
    this.parent = parent;
    this.line = line;
    this.hasVarargs = hasVarargs;
  }

  openBlock(): void {
    this.#blocks.push(new Map());
  }

  closeBlock(): void {
    this.#locals -= this.#blocks.pop()?.size ?? 0;
  }

  declare(name: string, variable: string): void {
    if (++this.#locals > localsMax) {
      const where = this.line === 0 ? 'main function' : `function at line ${this.line}`;
      throw new LuaError(
        `user_script:${this.line}: ${where} has more than ${localsMax} local variables`,
      );
    }
    // The first block has the parameters.
    const isTopLevel = this.parent === undefined && this.#blocks.length === 2;
    this.#blocks.at(-1)?.set(name, { variable, owner: this, isTopLevel });
  }

  find(name: string): Local | undefined {
    for (let block = this.#blocks.length - 1; block >= 0; block--) {
      const found = this.#blocks[block]?.get(name);
      if (found !== undefined) return found;
    }
    return this.parent?.find(name);
  }
}
