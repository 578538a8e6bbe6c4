/** Converts any value to text, as `tostring` does. */
import { callable, metamethod } from './lua-operators.ts';
import { throwError } from './lua-state.ts';
import { formatNumber, LuaUserdata, type LuaValue, one, typeName } from './lua-values.ts';

/** Names of tables and functions, which have no address to show. */
const identities = new WeakMap<object, string>();
let identityCount = 0;

export function toText(value: LuaValue): string {
  if (typeof value === 'string') return value;
  if (typeof value === 'number') return formatNumber(value);
  if (value === undefined) return 'nil';
  if (typeof value === 'boolean') return String(value);
  if (value instanceof LuaUserdata) return `userdata: ${value.name}`;
  const handler = metamethod(value, '__tostring');
  if (handler !== undefined) {
    const text = one(callable(handler)(value));
    return typeof text === 'string'
      ? text
      : throwError("'tostring' must return a string to 'print'");
  }
  const known = identities.get(value);
  if (known !== undefined) return known;
  const name = `${typeName(value)}: 0x${(++identityCount).toString(16).padStart(8, '0')}`;
  identities.set(value, name);
  return name;
}
