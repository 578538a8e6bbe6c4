/** The plan of a simulated outage. It is plain data, so that a failing plan can be shortened and become a test. */
import { seededRandom } from '@r-db/proto/seeded-random.ts';
import type { TotalLoss } from '../rdbcluster.ts';

/** `deleted`: the kubelet reports the end of the pod. `vanished`: it doesn't. `crashed`: only the container ends. */
export type Ending = 'deleted' | 'vanished' | 'crashed';

/** Numbers are ordinals of nodes or seconds. Time only passes in `wait`. */
export type OutageStep =
  | readonly ['wait', seconds: number]
  | readonly ['nodes' | 'copies', count: number]
  | readonly ['hibernate' | 'wake']
  | readonly ['end', how: Ending, node: number | 'all']
  /** All containers end, and each volume loses some of its last writes. */
  | readonly ['power-failure']
  /** The next process of this node starts late, or reads its volume for a long time. */
  | readonly ['late' | 'slow', node: number, seconds: number]
  /** Each process of this node fails while it reads its volume, and the next one starts after this time. */
  | readonly ['damage', node: number, seconds: number]
  /** The pod and the claim of this node are deleted, or the only host that has its volume. */
  | readonly ['delete-volume' | 'delete-host', node: number]
  /** The shard Leases get the content that they had before the first step. */
  | readonly ['restore-leases']
  | readonly ['delete-leases']
  /** No process can start until a person repairs the Secret. */
  | readonly ['wrong-secret', seconds: number]
  /** The operator reaches no node. */
  | readonly ['silence', seconds: number]
  | readonly ['restart-operator']
  /** From now on, the operator has old caches, and some of its writes fail. */
  | readonly ['faulty-api'];

export interface OutagePlan {
  /** Decides the faults of `faulty-api`. */
  readonly seed: number;
  readonly nodes: number;
  readonly copies: number;
  readonly totalLoss: TotalLoss;
  readonly steps: readonly OutageStep[];
}

export const nodesMax = 5;

const endings = ['deleted', 'deleted', 'vanished', 'crashed'] as const;

/**
 * The shards move, then nodes stop, and start again. A loss needs several events that fit together. So new nodes are
 * late more often than others, and most faults occur while no node runs.
 */
export function planOutage(seed: number): OutagePlan {
  const random = seededRandom(seed);
  const below = (count: number): number => Math.floor(random() * count);
  const choose = <const T>(items: readonly T[]): T => items[below(items.length)] as T;
  const copies = choose([1, 1, 2, 2, 3]);
  const nodes = copies + choose([0, 0, 0, 1, 2]);
  const chooseSize = (): OutageStep => ['nodes', copies + below(nodesMax - copies + 1)];
  const endNode = (node: number | 'all'): OutageStep => ['end', choose(endings), node];
  const away = below(nodes);
  const changes: OutageStep[] = [
    choose([['nodes', nodesMax], chooseSize()]),
    ...choose<OutageStep[]>([[], [], [['copies', 1 + below(3)]], [endNode(away)]]),
    ['wait', choose([12, 28, 28, 28])],
    ...choose<OutageStep[]>([[], [['late', away, 20], endNode(away), ['wait', 8]]]),
  ];
  const delays = Array.from({ length: nodesMax }, (_, node) => node)
    .filter((node) => random() < (node < nodes ? 0.15 : 0.7))
    .map((node): OutageStep => [choose(['late', 'late', 'slow']), node, choose([40, 40, 400])]);
  const stop = choose<OutageStep[]>([
    [['hibernate'], ['wait', 4], ['wait', 20]],
    [endNode('all')],
    [choose([endNode('all'), ['power-failure']])],
    [endNode(below(nodesMax))],
  ]);
  const start: OutageStep[] = [['wake'], ['wait', 8], ['wait', 4], ['wait', 12]];
  const outage = [...stop, ...start];
  const faults: readonly (readonly [chance: number, OutageStep])[] = [
    [0.4, ['delete-leases']],
    [0.3, ['restart-operator']],
    [0.2, ['silence', choose([4, 40])]],
    [0.2, ['faulty-api']],
    [0.2, chooseSize()],
    [0.15, ['wrong-secret', 900]],
  ];
  const insertFault = (fault: OutageStep, usualIndex: number): void => {
    outage.splice(random() < 0.7 ? usualIndex : below(outage.length), 0, fault);
  };
  for (const [chance, fault] of faults) {
    if (random() < chance) insertFault(fault, stop.length + below(outage.length - stop.length));
  }
  const afterStop = outage.indexOf(stop.at(-1) as OutageStep) + 1;
  if (random() < 0.7) insertFault(['restore-leases'], afterStop);
  const steps = [...changes, ...delays, ...outage];
  return { seed, nodes, copies, totalLoss: choose(['Hold', 'Reset']), steps };
}

/** Adds up to three bad volumes to an outage. Its Leases are not restored, because no volume may be left to show that. */
export function planBadVolumes(seed: number): OutagePlan {
  const plan = planOutage(seed);
  const random = seededRandom(seed + 1_000_000);
  const below = (count: number): number => Math.floor(random() * count);
  const choose = <const T>(items: readonly T[]): T => items[below(items.length)] as T;
  const steps = plan.steps.filter(([kind]) => kind !== 'restore-leases');
  const wakeIndex = steps.findIndex(([kind]) => kind === 'wake');
  for (let count = 1 + below(3); count > 0; count--) {
    const node = below(choose([plan.nodes, nodesMax]));
    const fault = choose<OutageStep>([
      ['damage', node, 0],
      ['damage', node, choose([20, 300])],
      ['delete-volume', node],
      ['delete-host', node],
    ]);
    steps.splice(random() < 0.7 ? wakeIndex : below(steps.length + 1), 0, fault);
  }
  return { ...plan, steps };
}
