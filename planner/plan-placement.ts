/**
 * Plans which nodes hold each shard, the preferred leader first. Existing copies stay if possible.
 * The steps, from the most to the least important:
 *
 * 1. Continue the moves that have begun (`keep-copies.ts`).
 * 2. Place missing copies, and those of leaving nodes (`place-copies.ts`).
 * 3. Move copies from lost nodes (`replace-lost-copies.ts`), and from those that have no memory for them (`relieve-nodes.ts`).
 * 4. Spread copies over hosts and zones (`spread-copies.ts`).
 * 5. Even out the data and the load of nodes (`balance-nodes.ts`).
 */
import { balanceNodes } from './balance-nodes.ts';
import { Board } from './board.ts';
import { findProblem } from './find-problem.ts';
import { keepCopies } from './keep-copies.ts';
import { listMoves } from './list-moves.ts';
import { choosePreferredLeaders, placeMissingCopies } from './place-copies.ts';
import type { Placement, PlacementProblem, PlannerInput } from './placement.ts';
import { relieveFullNodes } from './relieve-nodes.ts';
import { replaceLostCopies } from './replace-lost-copies.ts';
import { crowdingOf, spreadCopies } from './spread-copies.ts';

/**
 * If the copies of leaving nodes fit nowhere else, they stay, and `problems` explains it. The same
 * applies to missing copies.
 */
export function planPlacement(input: PlannerInput): Placement {
  const { board, problem } = placeCopies(input);
  const hasLeaving = input.nodes.some(({ state }) => state === 'Leaving');
  if (problem === undefined || !hasLeaving) return finishPlan(input, board, problem);
  const nodes = input.nodes.map((node) =>
    node.state === 'Leaving' ? { ...node, state: 'Away' as const } : node,
  );
  const staying = { ...input, nodes };
  return finishPlan(staying, placeCopies(staying).board, problem);
}

function placeCopies(input: PlannerInput) {
  const board = new Board(input, (shard, nodeOf) => keepCopies(input, shard, nodeOf));
  const incomplete = placeMissingCopies(board, input);
  replaceLostCopies(board, input);
  relieveFullNodes(board, input);
  choosePreferredLeaders(board, input);
  return { board, problem: findProblem(board, input, incomplete) };
}

function finishPlan(
  input: PlannerInput,
  board: Board,
  problem: PlacementProblem | undefined,
): Placement {
  if (input.spread === 'Required') spreadCopies(board, () => true);
  const crowded = board.shards.filter((shard) => crowdingOf(board, shard) === Infinity);
  const found = problem ?? findProblem(board, input, crowded);
  if (input.balance) {
    board.copiesLeft = input.optionalCopiesMax ?? Infinity;
    spreadCopies(board, ({ mayMove }) => mayMove);
    balanceNodes(board, { maySwap: input.copiesAtOnce !== 1 });
  }
  return {
    assignments: board.shards.map(({ holders }) => holders.map(({ name }) => name)),
    moves: listMoves(input, board),
    problems: found === undefined ? [] : [found],
  };
}

/**
 * Returns the difference between the largest and the smallest number of shards that a node should
 * lead.
 */
export function leaderUnevenness(
  assignments: readonly (readonly string[])[],
  nodes: readonly { readonly name: string }[],
): number {
  const leaders = nodes.map(({ name }) => assignments.filter(([first]) => first === name).length);
  return Math.max(...leaders) - Math.min(...leaders);
}
