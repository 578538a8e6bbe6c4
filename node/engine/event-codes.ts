/** The numbers by which the engine describes the events of keys (assembly/twin/key-events.ts). */

/**
 * Changes that no command describes, because no client asked for them, or because one command makes several. Their numbers
 * follow those of the commands, with a distance.
 */
export const changeKinds = [
  /** The search for expired keys and fields, or a write that only removes such fields. */
  'SWEEP',
  'EVICTION',
  /** SMOVE adds a member to the second set, before it removes it from the first one. */
  'MOVED_MEMBER',
  /** LMOVE from one end of a list to the other one: to its start, or to its end. */
  'ROTATION_LEFT',
  'ROTATION_RIGHT',
  /** XADD that also trims the stream. */
  'TRIMMED_ADDITION',
  /** The subcommands of XGROUP, in the order of group-commands.ts. */
  'GROUP_CREATE',
  'GROUP_SETID',
  'GROUP_DESTROY',
  'GROUP_CREATECONSUMER',
  'GROUP_DELCONSUMER',
  /** INCREX that also sets or removes the expiry. */
  'EXPIRING_INTEGER',
  'EXPIRING_DECIMAL',
  'PERSISTED_INTEGER',
  'PERSISTED_DECIMAL',
  /** HSETEX with a new expiry. */
  'EXPIRING_FIELDS',
  /** A page loses its expired fields. The next change of a key belongs to their hash. */
  'EXPIRED_FIELDS',
] as const;
export type ChangeKind = (typeof changeKinds)[number];
export const firstChangeKind = 1000;

/** Parts of an event. The lowest bits contain the number of the command or of the change plus 1. */
export const eventBits = {
  commandMask: 0x7fff,
  /** The key had expired before the change, but nobody had removed it. */
  replacesExpired: 0x8000,
  /** There was no record of the key, not even an expired one. */
  isNew: 0x1_0000,
  isRemoval: 0x2_0000,
  hadExpiry: 0x4_0000,
  hasExpiry: 0x8_0000,
} as const;

/** Which events the engine reports. */
export const eventModes = { off: 0, losses: 1, all: 2 } as const;
export type EventMode = keyof typeof eventModes;
