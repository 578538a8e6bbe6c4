/**
 * Single words of 32 bits that all threads share, behind the state of eviction (assembly/arena-layout.ts). Their
 * addresses follow from this list, so they can't overlap. The compiler gets them as `SHARED_…`.
 */
export const sharedWords = [
  'committedListeners',
  'copyListeners',
  'arrivalWaiters',
  'arrivalEvent',
  'eventMode',
] as const;

const firstAddress = 2560;

/** The rings of changed keys begin in the next cache line. */
export const keyRingsAddress = firstAddress + Math.ceil((sharedWords.length * 4) / 64) * 64;

export function addressOfWord(name: (typeof sharedWords)[number]): number {
  return firstAddress + sharedWords.indexOf(name) * 4;
}
