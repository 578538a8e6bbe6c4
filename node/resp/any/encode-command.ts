/** Encodes a command as an array of bulk strings. */
export function encodeCommand(words: readonly (string | Uint8Array)[]): Buffer {
  const parts: (string | Uint8Array)[] = [`*${words.length}\r\n`];
  for (const word of words) parts.push(`$${word.length}\r\n`, word, '\r\n');
  let length = 0;
  for (const part of parts) length += part.length;
  const command = Buffer.allocUnsafe(length);
  let at = 0;
  for (const part of parts) {
    // Texts are Latin-1.
    if (typeof part === 'string') command.write(part, at, 'latin1');
    else command.set(part, at);
    at += part.length;
  }
  return command;
}
