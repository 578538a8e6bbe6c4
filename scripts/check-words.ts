/**
 * Finds words that make comments and documentation hard to read, and names better ones.
 *
 * `checkDocs` runs this for the clean paths below. It reads source code with its comments, names and
 * texts, Markdown text, and the descriptions and messages in YAML. It ignores everything between
 * backticks.
 */

/** Folders and pages without these words. Add a path here once it is clean. */
export const cleanPaths: readonly string[] = [
  'CHANGELOG.md',
  'CONTRIBUTING.md',
  'README.md',
  'RELEASING.md',
  'SECURITY.md',
  'backup/',
  'bench/',
  'charts/',
  'client/',
  'compatibility/',
  'crds/',
  'docs/',
  'e2e/',
  'examples/',
  'kubernetes/',
  'leases/',
  'node/',
  'operator/',
  'planner/',
  'proto/',
  'scripts/',
  'tls/',
];

/** These files contain the words because they are about them. */
const wordFiles = /^scripts\/check-(words|docs)(\.test)?\.ts$/;

interface ForbiddenWord {
  readonly pattern: RegExp;
  readonly instead: string;
}

const forbiddenWords: readonly ForbiddenWord[] = [
  forbid('tell|tells|told|telling', '"report", "notify", "send", "log" or "show"'),
  forbid('say|says|said|saying', '"contain", "name", "report", "describe" or "return"'),
  forbid('hear|hears|heard|hearing', '"receive", "notice" or "answer"'),
  forbid('stand|stands', '"is", or name the place: "the Lease contains"'),
  forbid('anew', '"again"'),
  forbid('besides', '"also", "except" or "in addition to"'),
  forbid('whoever', 'the subject: "the client that", "each node that"'),
  forbid('(?:is|are|was|were)\\s+to\\s+be', '"must be", or the verb itself'),
];

/**
 * Also finds the words as parts of names: `isTold`, `toldNodes`. Names with a hyphen are allowed,
 * because they can be stored in a cluster.
 */
function forbid(words: string, instead: string): ForbiddenWord {
  const capitalized = words.replace(/(?<=^|\|)[a-z]/g, (letter) => letter.toUpperCase());
  const pattern = `(?<![A-Za-z-])(?:${words}|${capitalized})(?![a-z-])|(?<=[a-z])(?:${capitalized})(?![a-z-])`;
  return { pattern: new RegExp(pattern, 'g'), instead };
}

/** Returns one sentence for each forbidden word in a file. */
export function findForbiddenWords(file: string, text: string): string[] {
  if (wordFiles.test(file)) return [];
  const prose = keepProse(file, text);
  return forbiddenWords.flatMap(({ pattern, instead }) =>
    [...prose.matchAll(pattern)].map(({ 0: word, index }) => {
      const line = prose.slice(0, index).split('\n').length;
      return `${file}:${line}: instead of "${word.replace(/\s+/g, ' ')}" write ${instead}`;
    }),
  );
}

/** Replaces everything that is no prose by blanks, so that the positions stay the same. */
function keepProse(file: string, text: string): string {
  const prose = proseOf(file, text);
  return prose.replace(/`[^`\n]*`/g, blank);
}

function proseOf(file: string, text: string): string {
  if (file.endsWith('.md')) return text.replace(/^ *```[\s\S]*?^ *```/gm, blank);
  if (/\.(ts|c|h|go)$/.test(file)) return keep(text, [{ 0: text, index: 0 }]);
  if (/\.(yaml|yml|tpl)$/.test(file)) return keep(text, text.matchAll(yamlProse));
  return '';
}

/** Comments, and descriptions, messages and summaries with their continuation lines. */
const yamlProse =
  /(?<=^|\s)#.*|\{\{-? *\/\*[\s\S]*?\*\/|^( *)(?:- )?(?:description|message|summary): .*(?:\n\1 +(?! |[\w-]+:).*)*/gm;

function blank(text: string): string {
  return text.replace(/[^\n]/g, ' ');
}

interface Part {
  readonly 0: string;
  readonly index: number;
}

/** Keeps the given parts of a text. The line breaks and `*` inside of comments become blanks. */
function keep(text: string, parts: Iterable<Part>): string {
  let kept = '';
  for (const { 0: part, index } of parts) {
    kept += blank(text.slice(kept.length, index)) + part.replace(/^ *(\*|\/\/)/gm, blank);
  }
  return kept;
}
