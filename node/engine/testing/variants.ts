/** Builds of the engine that several tests use. */
import { variantModule } from '../build.ts';
import { testsWide } from './wide.ts';

/**
 * A build with small tables, a small directory and no inline values, that compacts all the time. So
 * it tests cases that are rare in the released build. If compression is enabled, this build and the others
 * compress every short value.
 */
export function narrowModule(wide = testsWide): Promise<WebAssembly.Module> {
  const limits = {
    inlineValueBytesMax: 0,
    tableGroupsMax: 1,
    directoryDepthMax: 3,
    patchKeptBytesMin: 18,
    patchEditedBytesMin: 16,
  };
  return variantModule(
    'narrow',
    {
      limits,
      poisonFreed: true,
      checkRuns: true,
      checkHeap: true,
      compactEagerly: true,
      compressEagerly: true,
    },
    wide,
  );
}

/** A build that fills freed memory, so that a late reader can't find it unchanged by chance. */
export function poisonModule(wide = testsWide): Promise<WebAssembly.Module> {
  return variantModule(
    'poison',
    {
      poisonFreed: true,
      checkRuns: true,
      checkHeap: true,
      compressEagerly: true,
    },
    wide,
  );
}

/**
 * A build that can break rules. It suspends readers while they use a record, and moves records all
 * the time.
 */
export function breakableModule(wide = testsWide): Promise<WebAssembly.Module> {
  return variantModule(
    'breakable',
    {
      breakable: true,
      poisonFreed: true,
      pauseReaders: true,
      compactEagerly: true,
      compressEagerly: true,
    },
    wide,
  );
}

/**
 * A build whose replays have a slice for each change, and long commands one for each member. So other threads come between
 * the slices all the time.
 */
export function slicedModule(wide = testsWide): Promise<WebAssembly.Module> {
  return variantModule(
    'sliced',
    {
      limits: {
        replayedEntriesMax: 1,
        sealedEntriesMax: 50,
        sliceMembers: 1,
        rangeSliceMembers: 1,
        slicedBytesMin: 1,
        slicedSortedBytesMin: 1,
        smallCollectionBytesMax: 64,
        collectionPageBytes: 64,
        smallSortedSetBytesMax: 40,
        treeLeafBytesMax: 64,
        treeNodeBytesMax: 48,
      },
      poisonFreed: true,
    },
    wide,
  );
}

/** A build with very short pages, so that small collections have many. It also has small tables. */
export function pagedModule(wide = testsWide): Promise<WebAssembly.Module> {
  return variantModule(
    'paged',
    {
      limits: {
        smallCollectionBytesMax: 64,
        collectionPageBytes: 64,
        tableGroupsMax: 2,
        directoryDepthMax: 4,
        smallListBytesMax: 40,
        discardedElementsMax: 12,
        removedMembersMax: 200,
        smallSortedSetBytesMax: 40,
        treeLeafBytesMax: 64,
        treeNodeBytesMax: 48,
        sliceMembers: 2,
        rangeSliceMembers: 3,
        slicedBytesMin: 1,
        slicedSortedBytesMin: 1,
      },
      poisonFreed: true,
      checkHeap: true,
      compactEagerly: true,
    },
    wide,
  );
}
