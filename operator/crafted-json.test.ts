/** A tenant writes these texts. Parsed JSON can take 40 times the memory of its text, so each needs a check first. */
import { mock } from 'node:test';
import { parseFigures } from '@r-db/proto/node-figures.ts';
import { parseReplicas } from '@r-db/proto/node-replicas.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { limits } from './limits.ts';
import { parseMetadataNames } from './metadata-names.ts';

const parsers = [
  { parseText: parseReplicas, bytesMax: limits.replicasBytesMax },
  { parseText: parseFigures, bytesMax: limits.figuresBytesMax },
  { parseText: parseMetadataNames, bytesMax: limits.cachedObjectBytesMax },
];

const listOf = (element: string) => (bytes: number) =>
  `[${`${element},`.repeat(bytes / (element.length + 1) - 2)}0]`;

const craftedTexts: Record<string, (bytes: number) => string> = {
  'objects with a number as key': listOf('{"33":0}'),
  'empty objects': listOf('{}'),
  numbers: listOf('0'),
  'nested lists': (bytes) => '['.repeat(bytes / 2) + ']'.repeat(bytes / 2),
  'fields of one object': (bytes) =>
    `{${Array.from({ length: bytes / 12 }, (_, index) => `"${index}":0`).join()}}`,
};

describe('crafted JSON of a tenant', () => {
  for (const { parseText, bytesMax } of parsers) {
    for (const [content, buildText] of Object.entries(craftedTexts)) {
      it(`is refused by ${parseText.name} before it takes memory: ${content}`, () => {
        const text = buildText(bytesMax);
        expect(text.length).to.be.at.most(bytesMax);
        const parse = mock.method(JSON, 'parse');
        try {
          parseText(text);
        } finally {
          parse.mock.restore();
        }
        expect(parse.mock.callCount()).to.equal(0);
      });
    }
  }
});
