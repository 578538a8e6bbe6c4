/**
 * Predicts the copies on the fullest node. The planner spreads the copies of a shard over hosts and zones
 * first. So with three zones and three copies, a node that is alone in its zone holds all data. Pure.
 */
import type { PlannerNode } from '@r-db/planner/placement.ts';

export interface CopyLayout {
  readonly shards: number;
  readonly replicationFactor: number;
  /** See `countSharedPlaces`. Default: none. */
  readonly sharedPlaces?: readonly number[];
}

/**
 * Returns the number of hosts and that of zones, each only if some nodes share one. Otherwise the next
 * node can get a place of its own.
 */
export function countSharedPlaces(nodes: readonly PlannerNode[]): number[] {
  return [nodes.map(({ host }) => host), nodes.map(({ zone }) => zone)]
    .map((places) => new Set(places))
    .filter((places) => !places.has(undefined) && places.size < nodes.length)
    .map(({ size }) => size);
}

/** Assumes that Kubernetes spreads the `nodes` evenly over the places. */
export function copiesOfFullestNode(layout: CopyLayout, nodes: number): number {
  const { shards, replicationFactor, sharedPlaces = [] } = layout;
  let copies = (shards * replicationFactor) / nodes;
  for (const places of sharedPlaces.filter((count) => count < nodes)) {
    // Some places have one node more. The smaller ones get the copies that these must not take.
    const larger = nodes % places;
    const left = replicationFactor - larger * Math.ceil(replicationFactor / places);
    const inSmaller = Math.max(
      shards * Math.floor(replicationFactor / places),
      (shards * left) / (places - larger),
    );
    copies = Math.max(copies, inSmaller / Math.floor(nodes / places));
  }
  return Math.ceil(copies);
}
