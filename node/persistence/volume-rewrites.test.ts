import { settle } from '@r-db/kubernetes/testing/manual-scheduler.ts';
import { seededRandom } from '@r-db/proto/seeded-random.ts';
import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { epoch } from '../replication/core/identity.ts';
import { type LogEntry, start } from '../replication/core/position.ts';
import type { CopySource, RewriteStep } from '../replication/replica-volume.ts';
import { limits } from './limits.ts';
import type { NodeVolume } from './node-volume.ts';
import { FakeDisk } from './testing/fake-disk.ts';
import { entryOf, firstName, type Opened, openVolume, written } from './testing/open-volume.ts';

/** Enough for the pauses behind 50 entries that take long to load. */
const loadPausesMs = 50 * limits.busyMs;

describe('NodeVolume with a shard that it can store again', () => {
  it('loses nothing that was synced when the power fails', async function () {
    this.timeout(120_000);
    for (let seed = 1; seed <= randomRuns(200); seed++) await failOften(seed);
  });

  it('stores copies again and removes old files, so that the log stays short', async () => {
    const disk = new FakeDisk();
    const shard = new TextShard([], 1);
    const opened = await openVolume(disk, { source: shard });
    shard.begin(opened.volume);
    opened.volume.beginCopy(0, firstName, start);
    opened.volume.endCopy(0, new Uint8Array(0), 0);
    let longest = 0;
    for (let number = 0; number < 300; number++) {
      shard.add(`${number} ${'x'.repeat(5_000)}`);
      await opened.scheduler.advance(limits.syncMs);
      const sizes = [...disk.files.values()].map(({ bytes }) => bytes.length);
      longest = Math.max(
        longest,
        sizes.reduce((sum, size) => sum + size, 0),
      );
    }
    // 1.5 MB were written.
    expect(longest).to.be.within(60_000, 200_000);
    const texts = await loadShard(await openVolume(disk));
    expect(texts).to.deep.equal(shard.history.slice(-3));
  });

  it('lets other work run between short entries that take long to load', async () => {
    const disk = new FakeDisk();
    const source = { rewritePart: () => 'none' as const, costOf: () => limits.replaySliceBytes };
    const { volume, scheduler } = await openVolume(disk, { source });
    const shard = new TextShard([], 1);
    shard.begin(volume);
    volume.beginCopy(0, firstName, start);
    volume.endCopy(0, new Uint8Array(0), 0);
    for (let number = 1; number <= 20; number++) shard.add(`${number}`);
    await scheduler.advance(limits.syncMs);
    const times = new Set<number>();
    const loading = volume.loadCopy(0, {
      ...{ create: () => {}, install: () => 'installed', complete: () => {} },
      apply: () => {
        times.add(scheduler.nowMs());
        return true;
      },
    });
    await scheduler.advance(limits.syncMs);
    await loading;
    expect(times.size).to.equal(20);
  });

  it('stores the copies again that have shrunk most, until a load needs little more memory', async () => {
    const bytes = [30, 30, 30];
    const rewritten: number[] = [];
    const storeCopy = (shard: number): void => {
      opened.volume.beginCopy(shard, firstName, start);
      opened.volume.endCopy(shard, new Uint8Array(0), 0);
    };
    const rewritePart = (shard: number): RewriteStep => {
      rewritten.push(shard);
      storeCopy(shard);
      return 'complete';
    };
    const memory = { budgetBytes: 80, bytesOf: (shard: number) => bytes[shard] ?? 0 };
    const opened: Opened = await openVolume(new FakeDisk(), { source: { rewritePart, memory } });
    for (const shard of bytes.keys()) storeCopy(shard);
    for (const [sizes, expected] of [
      [[30, 30, 30], []],
      [[25, 25, 30], []],
      [
        [25, 21, 0],
        [2, 1],
      ],
      [[25, 50, 0], []],
    ]) {
      Object.assign(bytes, sizes);
      opened.volume.storeEntry(0, entryOf(1, 'change'), 0);
      await opened.scheduler.advance(3 * limits.syncMs);
      expect(rewritten.splice(0), `${sizes}`).to.deep.equal(expected);
    }
  });

  for (const restarts of [false, true]) {
    it(`stores a copy again if its short entries take long to load${restarts ? ', also across restarts' : ''}`, async () => {
      const disk = new FakeDisk();
      const gibibyte = 2 ** 30;
      let shard = new TextShard([], 1);
      const source = { rewritePart: () => shard.rewritePart(), costOf: () => gibibyte };
      let opened = await openVolume(disk, { source });
      shard.begin(opened.volume);
      opened.volume.beginCopy(0, firstName, start);
      opened.volume.endCopy(0, new Uint8Array(0), 0);
      for (let number = 1; number <= 42; number++) {
        shard.add(`${number}`);
        await opened.scheduler.advance(limits.syncMs);
        if (!restarts || number % 4 !== 0) continue;
        await opened.volume[Symbol.asyncDispose]();
        opened = await openVolume(disk, { source });
        shard = new TextShard(await loadShard(opened), number);
        opened.volume.addName(0, firstName);
        shard.begin(opened.volume);
      }
      let entries = 0;
      const last = await openVolume(disk);
      const loading = last.volume.loadCopy(0, {
        ...{ create: () => {}, install: () => 'installed', complete: () => {} },
        apply: ({ length }) => {
          entries += length;
          return true;
        },
      });
      await last.scheduler.advance(limits.syncMs);
      await loading;
      expect(entries).to.be.below(15);
      expect(await loadShard(last)).to.deep.equal(['40', '41', '42']);
    });
  }
});

/**
 * A shard whose data is the last three texts. Each entry adds one. `history` contains all texts that
 * were ever written.
 */
class TextShard implements CopySource {
  readonly history: string[];
  readonly #inEpoch: number;
  #volume: NodeVolume | undefined;
  #sequence = 0;
  #pending: LogEntry | undefined;
  #parts = 0;

  constructor(history: readonly string[], inEpoch: number) {
    this.history = [...history];
    this.#inEpoch = inEpoch;
  }

  begin(volume: NodeVolume): void {
    this.#volume = volume;
  }

  /** The last entry is always pending. */
  add(text: string): void {
    const applied = this.#sequence;
    this.#sequence++;
    this.#pending = entryOf(this.#sequence, text, this.#inEpoch);
    this.#volume?.storeEntry(0, this.#pending, applied);
    this.history.push(text);
  }

  rewritePart(): RewriteStep {
    const volume = this.#volume;
    if (volume === undefined) return 'none';
    const applied = this.#sequence - (this.#pending === undefined ? 0 : 1);
    this.#parts++;
    if (this.#parts === 1) {
      volume.rewriteCopy(0, { epoch: epoch(this.#inEpoch), sequence: applied });
      if (this.#pending !== undefined) volume.storeEntry(0, this.#pending, applied);
      return 'part';
    }
    const committed = this.#pending === undefined ? this.history : this.history.slice(0, -1);
    volume.storeCut(0, Buffer.from(JSON.stringify(committed.slice(-3))), applied);
    if (this.#parts < 4) return 'part';
    this.#parts = 0;
    volume.endCopy(0, new Uint8Array(0), applied);
    return 'complete';
  }
}

/** Loads the copy of a `TextShard`. */
async function loadShard({ volume, scheduler }: Opened): Promise<string[]> {
  let texts: string[] = [];
  const loaded = volume.loadCopy(0, {
    create: () => {
      texts = [];
    },
    apply: (entries) => {
      const added = entries.map(({ content }) => Buffer.from(content).toString());
      texts = [...texts, ...added].slice(-3);
      return true;
    },
    install: (cut) => {
      texts = JSON.parse(Buffer.from(cut).toString()) as string[];
      return 'installed';
    },
    complete: () => {},
  });
  await scheduler.advance(limits.gatherLoadsMs + loadPausesMs);
  await loaded;
  return texts;
}

/** Writes and fails several times. Each start must find everything that was synced before. */
async function failOften(seed: number): Promise<void> {
  const random = seededRandom(seed);
  let disk = new FakeDisk();
  let shard = new TextShard([], 1);
  let opened = await openVolume(disk, { source: shard });
  shard.begin(opened.volume);
  opened.volume.beginCopy(0, firstName, start);
  opened.volume.endCopy(0, new Uint8Array(0), 0);
  for (let round = 1; round <= 4; round++) {
    const at = `seed ${seed}, round ${round}`;
    let synced = round === 1 ? -1 : shard.history.length;
    for (let step = Math.floor(random() * 60); step > 0; step--) {
      shard.add(`${round} ${step} ${'x'.repeat(random() * 9_000)}`);
      if (random() < 0.5) await settle();
      if (random() < 0.8) continue;
      await written(opened.volume);
      const { length } = shard.history;
      await opened.scheduler.advance(limits.syncMs);
      synced = length;
    }
    disk = disk.failPower(random);
    const { history } = shard;
    shard = new TextShard([], round + 1);
    opened = await openVolume(disk, { source: shard });
    if (opened.copies.size === 0) {
      expect(synced, at).to.equal(-1);
      return;
    }
    const texts = await loadShard(opened);
    const length = texts.length === 0 ? 0 : history.lastIndexOf(texts.at(-1) ?? '') + 1;
    expect(length, at).to.be.at.least(synced);
    expect(texts, at).to.deep.equal(history.slice(Math.max(length - 3, 0), length));
    shard = new TextShard(history.slice(0, length), round + 1);
    opened.source.rewritePart = () => shard.rewritePart();
    shard.begin(opened.volume);
    opened.volume.addName(0, firstName);
  }
}
