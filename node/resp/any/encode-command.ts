/** Encodes a command as an array of bulk strings. */
export function encodeCommand(words: readonly (string | Uint8Array)[]): Buffer {
  const parts: (string | Uint8Array)[] = [];
  // One write of a long text is much faster than many short ones.
  let text = `*${words.length}\r\n`;
  for (const word of words) {
    text += `$${word.length}\r\n`;
    if (typeof word === 'string') text += `${word}\r\n`;
    else {
      parts.push(text, word);
      text = '\r\n';
    }
  }
  parts.push(text);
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
