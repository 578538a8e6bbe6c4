/** A name identifies a key with its database in maps and sets. */

export const nameOf = (database: number, key: Buffer): string =>
  `${database}:${key.toString('latin1')}`;

export const parseName = (name: string): { readonly database: number; readonly key: Buffer } => ({
  database: Number.parseInt(name, 10),
  key: Buffer.from(name.slice(name.indexOf(':') + 1), 'latin1'),
});
