import type { V1NodeSelectorTerm } from '@kubernetes/client-node';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { matchesNodeAffinity } from './node-affinity.ts';

const host = { name: 'host-0', labels: { zone: 'a', cores: '8' } };
const matches = (...nodeSelectorTerms: V1NodeSelectorTerm[]): boolean =>
  matchesNodeAffinity(host, {
    nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } },
  });
const parseTerm = (text: string): V1NodeSelectorTerm => ({
  matchExpressions: text.split(', ').map((requirement) => {
    const [key = '', operator = '', ...values] = requirement.split(' ');
    return { key, operator, values };
  }),
});

describe('a required node affinity', () => {
  for (const [met, unmet] of [
    ['zone In b a', 'zone In b'],
    ['zone NotIn b', 'zone NotIn a'],
    ['disk NotIn fast', 'disk In fast'],
    ['zone Exists', 'disk Exists'],
    ['disk DoesNotExist', 'zone DoesNotExist'],
    ['cores Gt 7', 'cores Gt 8'],
    ['cores Lt 16', 'zone Lt 16'],
    ['zone In a, cores Exists', 'zone In a, disk Exists'],
  ] as const) {
    it(`accepts "${met}", but not "${unmet}"`, () => {
      expect(matches(parseTerm(unmet), parseTerm(met))).to.equal(true);
      expect(matches(parseTerm(unmet), {})).to.equal(false);
    });
  }
});
