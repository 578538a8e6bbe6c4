/** Formats the JSON log lines of a node for a terminal. */

/** Levels that are hidden without `--verbose`. */
const hiddenLevels = new Set(['trace', 'debug', 'info']);

/** Fields that don't help at a terminal. */
const hiddenFields = new Set(['level', 'time', 'pid', 'hostname', 'msg', 'node', 'name']);

/**
 * Returns the line to print, or undefined for a hidden one. Lines that aren't JSON are always
 * printed.
 */
export function showLine(
  node: string,
  line: string,
  { verbose }: { readonly verbose: boolean },
): string | undefined {
  const fields = parseLogLine(line);
  if (fields === undefined) return line.trim() === '' ? undefined : `${node}: ${line}`;
  const level = String(fields['level']);
  if (!verbose && hiddenLevels.has(level)) return undefined;
  const rest = Object.entries(fields)
    .filter(([name]) => !hiddenFields.has(name))
    .map(([name, value]) => `${name}=${typeof value === 'string' ? value : JSON.stringify(value)}`);
  const message = String(fields['msg'] ?? '');
  const head = `${node}: ${level === 'warn' ? 'warning' : level}: ${message}`;
  return escapeControls([head, ...rest].join(' '));
}

/** Scripts can log any text. It must not control the terminal, or look like a line of its own. */
function escapeControls(text: string): string {
  return text.replace(/\p{Cc}/gu, (control) =>
    control === '\n' ? '\n    ' : `\\x${control.charCodeAt(0).toString(16).padStart(2, '0')}`,
  );
}

function parseLogLine(line: string): Readonly<Record<string, unknown>> | undefined {
  if (!line.startsWith('{')) return undefined;
  try {
    const value: unknown = JSON.parse(line);
    return typeof value === 'object' && value !== null && 'level' in value
      ? (value as Record<string, unknown>)
      : undefined;
  } catch {
    return undefined;
  }
}
