/** The replies, and the store, that the models of commands share (command-model.ts). */
export const maxInteger = 2n ** 63n - 1n;
export const minInteger = -(2n ** 63n);

export interface Entry {
  value: string;
  expireAtMs?: bigint | undefined;
}

export interface Store {
  /** Returns the error, which also undoes the current transaction. */
  exceedLimit(error: string): string;
  readonly entries: Map<string, Entry>;
  readonly valueBytesMax: number;
  /** Returns the entry of a key, unless it has expired. */
  live(key: string, nowMs: number): Entry | undefined;
}

/** Runs a command on the store. `words` are its arguments without the name. */
export type ModelledCommand = (store: Store, words: readonly string[], nowMs: number) => string;
export type ModelledCommands = Readonly<Record<string, ModelledCommand>>;

export const nil = '$-1\r\n';
export const ok = '+OK\r\n';
export const syntax = '-ERR syntax error\r\n';
export const notAnInteger = '-ERR value is not an integer or out of range\r\n';
export const integer = (value: bigint | number): string => `:${value}\r\n`;
export const bulk = (value: string): string => `$${value.length}\r\n${value}\r\n`;
export const invalidExpiry = (name: string): string =>
  `-ERR invalid expire time in '${name}' command\r\n`;

export function toInteger(word: string): bigint | undefined {
  if (!/^(0|-?[1-9][0-9]*)$/.test(word)) return undefined;
  const value = BigInt(word);
  return value > maxInteger || value < minInteger ? undefined : value;
}
