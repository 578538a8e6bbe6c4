import { POLICY_REFUSE } from '../generated/constants';
import { header } from '../arena-layout';
import { evictionState } from '../eviction/state';
import { compression } from './state';

/**
 * On a full node, compressed copies take new slabs from the reserve, and the old values leave gaps in other slabs.
 * If writes filled these gaps, the reserve would never return, and compression would stop forever.
 * So while this is true, the gaps are kept for compaction. Nodes that evict keys get their reserve back by that.
 */
export function mustReturnReserve(): bool {
  if (!compression().enabled || evictionState().policy != POLICY_REFUSE) return false;
  return header().usedUnits > header().budgetUnits;
}
