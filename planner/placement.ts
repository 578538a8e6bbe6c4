/** Input and result of the planner. */

/**
 * - `Serving`: the node can get copies.
 * - `Away`: it has not been ready for some time, or it is stalled. Its copies stay, and new ones go to
 *   other nodes if possible.
 * - `Draining`: like `Away`, and other nodes lead its shards. The host of the node will be shut down.
 * - `Lost`: like `Away`, and its copies that are not in sync move to nodes that can take them.
 * - `Leaving`: all its copies move to other nodes.
 */
export type PlannerNodeState = 'Serving' | 'Away' | 'Draining' | 'Lost' | 'Leaving';

export interface PlannerNode {
  readonly name: string;
  /** Undefined until the pod has been scheduled. Such a node counts as a host of its own. */
  readonly host?: string | undefined;
  readonly zone?: string | undefined;
  readonly state: PlannerNodeState;
  /** Memory budget for data. Undefined if unknown: then nothing limits the copies of the node. */
  readonly capacityBytes?: number | undefined;
}

export interface PlannerShard {
  /**
   * Nodes with a copy, the preferred leader first. The first `replicationFactor` nodes are the
   * intended ones. Further nodes have copies that can go when all intended ones are in sync. So a
   * move that has begun is visible, and the planner continues it. Empty for a new shard.
   */
  readonly assignment: readonly string[];
  /** Node of the leader. Its copy counts as assigned. */
  readonly leader?: string | undefined;
  /** Nodes with a copy in sync. */
  readonly inSync: ReadonlySet<string>;
  /** Size of one copy. 0 if unknown. */
  readonly bytes: number;
  /** Operations that the leader executes, as an average over minutes. 0 if unknown. */
  readonly operationsPerSecond: number;
  /** A person has placed the shard. It makes only necessary moves. */
  readonly isPinned?: boolean | undefined;
}

export interface PlannerInput {
  /** Ordered by ordinal. */
  readonly nodes: readonly PlannerNode[];
  /** Index: shard. */
  readonly shards: readonly PlannerShard[];
  readonly replicationFactor: number;
  /** `Required`: copies of a shard never share a host, even if some copies are then missing. */
  readonly spread?: 'Preferred' | 'Required' | undefined;
  /** False: only necessary moves. */
  readonly balance: boolean;
  /**
   * Copies that nodes can receive at the same time. With 1, nodes don't swap copies, because half a
   * swap makes the balance worse. Undefined: no limit.
   */
  readonly copiesAtOnce?: number | undefined;
  /**
   * The plan makes at most this many copies that only improve the balance or the spread. It is an
   * improvement without any later move. Undefined: no limit.
   */
  readonly optionalCopiesMax?: number | undefined;
}

export type MoveReason =
  /** The shard has fewer copies than `replicationFactor`. */
  | 'MissingCopy'
  | 'NodeLeaving'
  /** The source can't catch up, because its copies need more than its memory budget. */
  | 'NodeFull'
  /** The host of the leader will be shut down. */
  | 'HostDrained'
  /** The assignment names a node that does not exist. */
  | 'NodeUnknown'
  /** Copies of the shard share a host or a zone. */
  | 'Spread'
  /** The source has more data or load than other nodes. */
  | 'Balance'
  /** An earlier plan has begun this move, or a person. */
  | 'Begun';

export interface PlannedMove {
  readonly shard: number;
  /** `Copy`: `to` gets a copy of the data. `Leader`: `to` should lead, and already has a copy. */
  readonly kind: 'Copy' | 'Leader';
  /** The node whose copy or leadership goes. Undefined for an additional copy. */
  readonly from?: string | undefined;
  readonly to: string;
  /** Bytes to copy. 0 for a leader. */
  readonly bytes: number;
  readonly reason: MoveReason;
  /** False for moves that only improve the balance or the spread. */
  readonly isNecessary: boolean;
  /** False while `to` has no room, because copies must leave it first. */
  readonly canStart: boolean;
}

/** Why the wanted placement is impossible. `problemText` explains it in a sentence. */
export type PlacementProblem =
  | { readonly kind: 'TooFewNodes'; readonly copies: number; readonly nodes: number }
  /** Only with `spread: Required`. */
  | { readonly kind: 'TooFewHosts'; readonly copies: number; readonly hosts: number }
  | {
      readonly kind: 'NoRoom';
      /** Nodes that can hold copies. */
      readonly nodes: number;
      /** Bytes of all copies of all shards. */
      readonly neededBytes: number;
      /** Bytes that moves can fill on these nodes. */
      readonly roomBytes: number;
      /** The first shard that fits on no node. */
      readonly shard: number;
      readonly shardBytes: number;
    };

export interface Placement {
  /** Wanted nodes of each shard, the preferred leader first. Index: shard. */
  readonly assignments: readonly (readonly string[])[];
  /** Differences from the current assignments. Necessary moves come first. */
  readonly moves: readonly PlannedMove[];
  readonly problems: readonly PlacementProblem[];
}
