import { expect } from 'chai';
import { describe, it } from 'mocha';
import { VolumeError } from './errors.ts';
import { readStoredCopies } from './stored-copies.ts';
import { FakeDisk } from './testing/fake-disk.ts';
import { openVolume } from './testing/open-volume.ts';
import { checkOwner, readLogSalt } from './volume-owner.ts';

const owner = { node: 'demo-0', hashSeed: '0123456789abcdef' };
/** An empty copy of shard 0, as a build with the first format has written it. */
const firstLog = Buffer.from(
  'cmRiMWaW2/RCAAAANWqf6QAAAAABAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAFt7' +
    'ImluY2FybmF0aW9uIjoiZGVtby0wL2EiLCJnZW5lcmF0aW9uIjoxLCJlcG9jaCI6MCwic2VxdWVuY2UiOjB9XXJk' +
    'YjE249MYAAAAAAAAAAAAAAAABAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAABAYEA=',
  'base64',
);

/** Changes `owner.json` of a new volume, and returns the reason why a node refuses it. */
async function refusalAfter(change: (text: string) => string): Promise<string> {
  const disk = new FakeDisk();
  await checkOwner(disk, 'data', owner);
  const file = disk.files.get('data/owner.json');
  if (file === undefined) throw new Error('there is no owner');
  const changed = Buffer.from(change(file.bytes.toString()));
  file.bytes = changed;
  const error: unknown = await checkOwner(disk, 'data', owner).catch((thrown: unknown) => thrown);
  expect(disk.files.get('data/owner.json')?.bytes).to.equal(changed);
  expect([...disk.files.keys()]).to.deep.equal(['data/owner.json']);
  return String(error);
}

describe('the owner of a volume', () => {
  it('must be this node of this cluster', async () => {
    const refusal = await refusalAfter((text) => text.replace(/(?<=Check":")\w+/, 'other'));
    expect(refusal).to.match(
      /its hashSeedCheck is other, not \w{16}. Choose another folder, or restore/,
    );
    expect(refusal).not.to.contain(owner.hashSeed);
    const ofNeighbour = await refusalAfter((text) => text.replace('demo-0', 'demo-1'));
    expect(ofNeighbour).to.contain('its node is demo-1, not demo-0');
  });

  it('has the hash seed, so that the volume stays readable without any Secret', async () => {
    const disk = new FakeDisk();
    await checkOwner(disk, 'data', owner);
    expect(JSON.parse(String(disk.files.get('data/owner.json')?.bytes))).to.include(owner);
  });

  it('survives a power failure, also if the first process ended before its sync', async () => {
    const disk = new FakeDisk();
    const { fault } = disk;
    disk.fault = (call) => {
      if (call === 'sync') throw new Error('killed');
    };
    await checkOwner(disk, 'data', owner).catch(() => undefined);
    disk.fault = fault;
    await checkOwner(disk, 'data', owner);
    const content = disk.failPower(() => 0).files.get('data/owner.json')?.bytes;
    expect(String(content)).to.contain('demo-0');
  });

  it('is damaged if a field is missing, and does not seem newer or foreign', async () => {
    for (const field of ['format', 'node', 'hashSeedCheck']) {
      const disk = new FakeDisk();
      await disk.create('data/log/first');
      const text = JSON.stringify({ format: 1, hashSeedCheck: 'ab', ...owner }).replace(field, 'x');
      await (await disk.create('data/owner.json')).write(Buffer.from(text), 0);
      const refusal = await checkOwner(disk, 'data', owner).catch(String);
      expect(refusal, field).to.contain('data/owner.json is damaged');
    }
  });

  it('is refused, or has the same salt, after each flipped bit', async () => {
    const disk = new FakeDisk();
    const salt = await checkOwner(disk, 'data', owner);
    await disk.create('data/log/first');
    const file = disk.files.get('data/owner.json');
    if (file === undefined) throw new Error('there is no owner');
    const whole = file.bytes;
    const variants = [Buffer.from(String(whole).replace('"format":2', '"format":1'))];
    for (let bit = 0; bit < 8 * whole.length; bit++) {
      const flipped = Buffer.from(whole);
      flipped.writeUInt8(whole.readUInt8(bit >> 3) ^ (1 << (bit % 8)), bit >> 3);
      variants.push(flipped);
    }
    for (const bytes of variants) {
      file.bytes = bytes;
      for (const read of [checkOwner, readLogSalt]) {
        const found = await read(disk, 'data', owner).catch((thrown: unknown) => thrown);
        if (!(found instanceof VolumeError)) expect(found, String(bytes)).to.deep.equal(salt);
      }
    }
  });

  it('can have the first format, whose log stays readable', async () => {
    const disk = new FakeDisk();
    const first = '{"format":1,"node":"demo-0","hashSeedCheck":"fb8e20fc2e4c3f24","hashSeed":"ab"}';
    await (await disk.create('data/owner.json')).write(Buffer.from(first), 0);
    await (await disk.create('data/log/0000000000000000')).write(firstLog, 0);
    expect([...(await readStoredCopies(disk, 'data')).keys()]).to.deep.equal([0]);
    expect([...(await openVolume(disk)).copies.keys()]).to.deep.equal([0]);
    expect(String(disk.files.get('data/owner.json')?.bytes)).to.equal(first);
  });

  it('must not be another application', async () => {
    const disk = new FakeDisk();
    await disk.create('data/appendonly.aof');
    const refusal = await openVolume(disk).catch(String);
    expect(refusal).to.contain('data has files of another application, such as appendonly.aof');
    expect([...disk.files.keys()]).to.deep.equal(['data/appendonly.aof']);
  });

  it('must not be another application that only has a folder log', async () => {
    const disk = new FakeDisk();
    await disk.create('data/log/audit.txt');
    const refusal = await openVolume(disk).catch(String);
    expect(refusal).to.contain('data has files of another application, such as log/audit.txt');
    expect([...disk.files.keys()]).to.deep.equal(['data/log/audit.txt']);
  });

  it('is not shown by files of the storage system, or by those that a person adds later', async () => {
    const disk = new FakeDisk();
    for (const name of ['lost+found', '.snapshot', '#recycle', '@eaDir', 'lock']) {
      await disk.create(`data/${name}`);
    }
    await openVolume(disk);
    await disk.create('data/notes.txt');
    await openVolume(disk);
  });

  it('must not be a newer build', async () => {
    const refusal = await refusalAfter((text) => text.replace('"format":2', '"format":3'));
    expect(refusal).to.contain('a newer build of r_db has written data, in format 3');
  });
});
