import { expect } from 'chai';
import { describe, it } from 'mocha';
import { EventRecorder } from './event-recorder.ts';
import { ApiError } from './object-api.ts';

const subject = { kind: 'RDbCluster', metadata: { name: 'demo', namespace: 'a', uid: '1' } };
const event = { reason: 'ObjectTooLarge', type: 'Warning', message: '', occasion: '' } as const;

function createRecorder(
  create: (type: unknown, event: { note: string }) => unknown,
): EventRecorder {
  return new EventRecorder({
    api: { create } as never,
    instance: 'a',
    nowMs: () => 0,
    onLost: () => {},
  });
}

describe('the recorder of Events', () => {
  it('repeats an Event only after its request has failed', async () => {
    let requests = 0;
    const create = async (): Promise<void> => {
      if (++requests === 1) throw new ApiError('Unavailable', 'no answer');
    };
    const recorder = createRecorder(create);
    for (const expected of [1, 2, 2]) {
      await Promise.all([1, 2].map(() => recorder.record(subject as never, event)));
      expect(requests).to.equal(expected);
    }
  });

  it('shortens a message to 1024 bytes, at the end of a character', async () => {
    const notes: string[] = [];
    const recorder = createRecorder((_, { note }) => notes.push(note));
    await recorder.record(subject as never, { ...event, message: '…'.repeat(500) });
    expect(notes).to.deep.equal(['…'.repeat(341)]);
  });
});
