import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { KubernetesObject } from '../kubernetes-objects.ts';
import { readJobState, reasonIn } from './job-state.ts';

const logs: readonly (readonly [what: string, log: string, reason: string | undefined])[] = [
  ['an error', 'reading\nrdb backup: the bucket is missing\n', 'the bucket is missing'],
  [
    'an error before hints for people at a terminal',
    'rdb import: can\'t read "/import/dump.rdb"\n"rdb import --help" lists arguments and options.\n',
    'can\'t read "/import/dump.rdb"',
  ],
  [
    'a crash',
    'file:///app/main.js:1\n\nTypeError: a fault\n    at main.js:1\n  [cause]: Error: x\n}\n\nNode.js v24.1.0\n',
    'TypeError: a fault',
  ],
  [
    'keys that are not imported',
    '7 keys\nnot imported: 1: a module\n',
    'not imported: 1: a module',
  ],
  ['nothing', '', undefined],
];

describe('the reason why a Job has failed', () => {
  for (const [what, log, reason] of logs) {
    it(`comes from a log with ${what}`, () => {
      expect(reasonIn(log)).to.equal(reason);
    });
  }

  it('comes from its own container, and not from a sidecar', () => {
    const conditions = [{ type: 'Failed', status: 'True' }];
    const job = { metadata: { uid: 'a' }, status: { conditions } };
    const containerStatuses = [
      { name: 'istio-proxy', state: { terminated: { exitCode: 0 } } },
      { name: 'job', state: { terminated: { exitCode: 1, message: 'no bucket' } } },
    ];
    const metadata = { ownerReferences: [{ uid: 'a', controller: true }] };
    const pod = { metadata, status: { phase: 'Failed', containerStatuses } };
    expect(readJobState(job as never, [pod as never]).output).to.equal('no bucket');
  });

  const conditions = [{ type: 'FailureTarget', status: 'True', reason: 'BackoffLimitExceeded' }];
  const job = { metadata: { uid: 'a' }, status: { conditions } } as never;
  const ownerReferences = [{ uid: 'a', controller: true }];

  for (const [message, reason] of [
    ['following, 0 bytes behind', 'a signal has ended its program (exit code 137)'],
    ['rdb import: writes can still be paused', 'writes can still be paused'],
  ]) {
    it(`is "${reason}" after a signal`, () => {
      const containerStatuses = [
        { name: 'job', state: { terminated: { exitCode: 137, message } } },
      ];
      const pod = { metadata: { ownerReferences }, status: { phase: 'Failed', containerStatuses } };
      expect(reasonIn(readJobState(job, [pod as never]).output)).to.equal(reason);
    });
  }

  it('can wait for an evicted pod until its grace period ends', () => {
    const metadata = { ownerReferences, deletionTimestamp: new Date(30_000).toISOString() };
    const pods = [{ metadata, status: { phase: 'Running' } } as never];
    expect(readJobState(job, pods, 29_000).kind).to.equal('running');
    const failed = { kind: 'failed', message: 'its pod was deleted or evicted' };
    expect(readJobState(job, pods, 30_000)).to.include(failed);
    expect(readJobState(job, [])).to.include(failed);
  });
});

describe('a Job whose pod stays on a lost host', () => {
  const [decided, later] = ['2026-12-24T03:00:00Z', '2026-12-25T03:00:00Z'] as const;
  const stateOf = (status: NonNullable<KubernetesObject['status']>) =>
    readJobState(
      { apiVersion: 'batch/v1', kind: 'Job', metadata: { name: 'a', namespace: 'b' }, status },
      [],
    );

  for (const [early, final, kind] of [
    ['SuccessCriteriaMet', 'Complete', 'complete'],
    ['FailureTarget', 'Failed', 'failed'],
  ] as const) {
    it(`ends with ${early}, and keeps that time`, () => {
      const conditions = [
        { type: String(early), status: 'True', lastTransitionTime: String(decided) },
      ];
      const ended = { kind, endedMs: Date.parse(decided) };
      expect(stateOf({ conditions })).to.include(ended);
      conditions.push({ type: final, status: 'True', lastTransitionTime: later });
      expect(stateOf({ conditions, completionTime: later })).to.include(ended);
    });
  }
});
