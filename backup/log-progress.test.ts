import { expect } from 'chai';
import { describe, it } from 'mocha';
import { progressEveryMs } from './limits.ts';
import { logProgress } from './log-progress.ts';

describe('the progress of a backup or restore', () => {
  it('is logged at intervals, but not at the end', () => {
    const lines: string[] = [];
    let done = 0;
    const onProgress = logProgress(
      (line) => lines.push(line),
      () => (done * progressEveryMs) / 2,
    );
    while (done < 6) onProgress(++done, 6);
    expect(lines).to.deep.equal(['2 of 6 shards', '4 of 6 shards']);
  });
});
