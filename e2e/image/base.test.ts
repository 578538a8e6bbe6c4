import { expect } from 'chai';
import { describe, it } from 'mocha';
import { placeLibraries } from './base.ts';

describe('the libraries of the image', () => {
  it('are where the loader finds them without the settings of this machine', () => {
    const loader = '/lib64/ld-linux-x86-64.so.2';
    const libc = '/lib/x86_64-linux-gnu/libc.so.6';
    const places = placeLibraries([loader, libc, '/opt/compiler/lib/libatomic.so.1']);
    expect([...places.values()]).to.deep.equal([
      loader,
      libc,
      '/lib/x86_64-linux-gnu/libatomic.so.1',
    ]);
  });
});
