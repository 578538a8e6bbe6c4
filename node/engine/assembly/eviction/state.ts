/** The state of eviction, which all threads share. */
import { EVICTION } from '../arena-layout';

@unmanaged
export class Eviction {
  /** What happens to writes that find no memory: one of the constants POLICY_*. */
  policy: u32;
  /** Units of memory that eviction keeps free. */
  spareUnits: u32;
  /** Units that this node lacks. */
  missingUnits: u32;
  /** 1: writes wait for memory. */
  waiting: u32;
  /** 1: no key can be evicted, so writes are refused. */
  stuck: u32;
  /** The most units that a refused write needed. */
  refusedUnits: u32;
  /** The length of the scale of early eviction, in units. 0: any key can be evicted. */
  earlyUnits: u32;
}

// @ts-ignore: decorator
@inline
export function evictionState(): Eviction {
  return changetype<Eviction>(EVICTION);
}
