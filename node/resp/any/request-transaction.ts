/** Recognizes a transaction (any-transaction.ts) in the commands of a request. */

const beginning = /^\*\d+\r\n\$\d+\r\n(MULTI|WATCHVERSION)\r\n/;
const beginningBytes = 32;

/** Length of the last command of a transaction. */
export const execBytes = '*1\r\n$4\r\nEXEC\r\n'.length;

export function isTransaction(commands: Uint8Array): boolean {
  return beginning.test(Buffer.from(commands.subarray(0, beginningBytes)).toString('latin1'));
}
