/** Parses the annotation `rdb.dev/accept-data-loss`, with which a person accepts a loss of data. */
import { annotations } from '../object-names.ts';
import type { Observed } from '../observe-cluster.ts';
import type { RDbCluster } from '../rdbcluster.ts';

export interface Acceptance {
  /** Shards whose loss is accepted. */
  readonly shards: ReadonlySet<number>;
  /** The writers of stored copies whose last writes may be lost, as `memberText`. */
  readonly writers: ReadonlySet<string>;
  /** Hash of the pod template for which nodes may be replaced. */
  readonly templateHash: string | undefined;
  /** Why the annotation is invalid. Undefined if it is valid or missing. */
  readonly problem: string | undefined;
}

const noAcceptance: Acceptance = {
  shards: new Set(),
  writers: new Set(),
  templateHash: undefined,
  problem: undefined,
};
const hashPattern = /^[0-9a-f]{12}$/;
const writerPattern = /^[a-z0-9-]+\/[0-9a-f]{16}$/;
const rangePattern = /^(\d{1,4})(?:-(\d{1,4}))?$/;

export function readAcceptance(
  cluster: RDbCluster,
  { shardCount }: Pick<Observed, 'shardCount'>,
): Acceptance {
  const text = cluster.metadata.annotations?.[annotations.acceptDataLoss]?.trim();
  if (text === undefined) return noAcceptance;
  if (hashPattern.test(text)) return { ...noAcceptance, templateHash: text };
  const parts = text.split(',').map((part) => part.trim());
  if (parts.every((part) => writerPattern.test(part))) {
    return { ...noAcceptance, writers: new Set(parts) };
  }
  const shards = new Set<number>();
  for (const part of parts) {
    const match = rangePattern.exec(part);
    const from = Number(match?.[1]);
    const to = Number(match?.[2] ?? match?.[1]);
    if (match === null || from > to || to >= shardCount) {
      return { ...noAcceptance, problem: describeProblem(text, shardCount) };
    }
    for (let shard = from; shard <= to; shard++) shards.add(shard);
  }
  return { ...noAcceptance, shards };
}

function describeProblem(text: string, shards: number): string {
  return (
    `annotation ${annotations.acceptDataLoss} is ${JSON.stringify(text.slice(0, 80))}: it must contain ` +
    `shards from 0 to ${shards - 1}, such as 3,7-9, or the hash of a pod template or the stored copies that a message names`
  );
}
