/** Bounds of a simulated run of the operator. */
export const simulationLimits = {
  /** Start of the virtual time, in milliseconds since 1970. */
  startMs: Date.parse('2026-01-01T00:00:00Z'),
  /** Random actions before the cluster must settle. */
  steps: 60,
  /** The same for the simulation of volumes. An adoption alone takes many steps. */
  volumeSteps: 150,
  /** The same for the simulation of drains. It replaces each pod several times. */
  drainSteps: 250,
  /** Longest virtual time between two of its actions. Several fit into the grace period of a pod. */
  drainStepMsMax: 3_000,
  /** Longest virtual time between two actions. Above the time that a free shard waits for its node. */
  stepMsMax: 15_000,
  /** Probability that a write of the operator is rejected, or loses its answer. */
  writeFaultChance: 0.05,
  /** Time for which a deleted pod still serves. */
  graceMs: 10_000,
  /** Reconciles until the cluster must be as its spec describes it. */
  settleRounds: 900,
  /** The same for the simulation of volumes, which doesn't wait for splits. */
  volumeRounds: 150,
  /** Virtual time between two reconciles after an event of an outage. The shortest delay of a node is longer. */
  outageStepMs: 4_000,
  /** A person needs this long to act on a condition. An immediate repair would hide what the operator does meanwhile. */
  reactionMs: 30_000,
  /** Virtual time after the last step of an outage until all shards must have leaders. It covers a wrong Secret and all waits. */
  outageEndMs: 3_600_000,
  /**
   * Virtual time without a write after which the cluster counts as settled. It is longer than the pause
   * after a split.
   */
  quietMs: 675_000,
  /** Longest virtual time between two reconciles, as in `limits.resyncMs`. */
  quietStepMsMax: 60_000,
  /** Time at rest in which the operator must write nothing. */
  restMinutes: 30,
  /** Time between two reconciles at rest. */
  restStepMinutes: 3,
} as const;
