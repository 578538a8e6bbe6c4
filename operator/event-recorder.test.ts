import { expect } from 'chai';
import { describe, it } from 'mocha';
import { EventRecorder } from './event-recorder.ts';
import { ApiError } from './object-api.ts';

describe('the recorder of Events', () => {
  it('repeats an Event only after its request has failed', async () => {
    let requests = 0;
    const create = async (): Promise<void> => {
      if (++requests === 1) throw new ApiError('Unavailable', 'no answer');
    };
    const recorder = new EventRecorder({
      api: { create } as never,
      instance: 'a',
      nowMs: () => 0,
      onLost: () => {},
    });
    const subject = { kind: 'RDbCluster', metadata: { name: 'demo', namespace: 'a', uid: '1' } };
    const event = { reason: 'ObjectTooLarge', type: 'Warning', message: '', occasion: '' } as const;
    for (const expected of [1, 2, 2]) {
      await Promise.all([1, 2].map(() => recorder.record(subject as never, event)));
      expect(requests).to.equal(expected);
    }
  });
});
