/** Parses JSON that a stranger can have written. Its length is no sufficient bound: `{"33":0}` takes 350 bytes of memory. */

export interface JsonBound {
  /** Objects and arrays. */
  readonly containersMax: number;
  /** Fields and elements in all of them together. */
  readonly entriesMax: number;
}

const [openBrace, openBracket, comma] = [...'{[,'].map((sign) => sign.charCodeAt(0));

/**
 * Returns undefined if the text is no JSON, or exceeds the bound. Brackets and commas in strings count, too.
 * An empty container counts as one entry.
 */
export function parseLimitedJson(text: string, { containersMax, entriesMax }: JsonBound): unknown {
  let containers = 0;
  let commas = 0;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === comma) commas++;
    else if (code === openBrace || code === openBracket) containers++;
  }
  if (containers > containersMax || containers + commas > entriesMax) return undefined;
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return undefined;
  }
}
