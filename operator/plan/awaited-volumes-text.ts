/** The message of the condition Progressing while lost shards wait for volumes. */
import { linesText, namesText, rangesText } from '../condition-format.ts';
import type { Context } from '../reconcile-context.ts';
import { acceptShardsCommand } from './condition-texts.ts';
import { policyForLoss } from './loss-policy.ts';
import type { AwaitedVolumes } from './plan-recovery.ts';

interface ShardWait extends AwaitedVolumes {
  readonly shard: number;
  readonly isAccepted: boolean;
  /** The awaited nodes whose attempts to read their volumes fail. */
  readonly failing: readonly string[];
}

export function awaitedVolumesText(context: Context): string {
  const waits = listWaits(context);
  const nodes = sortedNamesText(waits.flatMap((wait) => wait.nodes));
  return linesText([
    `Shards ${shardsText(waits)} wait for the volumes of ${nodes}, which can have the latest data. ` +
      "If these nodes don't start, bring them back",
    ...describeEnds(context, waits),
    ...describeFailingReaders(waits),
    ...offerAcceptance(context, waits),
  ]);
}

function listWaits({ findings, acceptance }: Context): ShardWait[] {
  const { awaitedVolumes, failingReaders } = findings;
  const retrying = new Set(awaitedVolumes.values().flatMap((volumes) => volumes.retrying ?? []));
  return [...awaitedVolumes].map(([shard, volumes]) => ({
    ...volumes,
    shard,
    isAccepted: acceptance.shards.has(shard),
    failing: volumes.nodes.filter((node) => failingReaders.has(node) || retrying.has(node)),
  }));
}

/** Describes what happens without a person. Failing attempts and `Hold` prevent an empty start. */
function describeEnds(context: Context, waits: readonly ShardWait[]): string[] {
  const recovering = waits.filter(({ afterwards }) => afterwards === 'recover');
  // An accepted template also accepts the loss of the data on the nodes that it replaces.
  const holds = policyForLoss(context) === 'Hold' && context.acceptance.templateHash === undefined;
  const emptied = waits.filter(
    (wait) => wait.afterwards === 'lost' && !isExtended(wait) && (wait.isAccepted || !holds),
  );
  if (recovering.length + emptied.length === 0) return [];
  const allRead = recovering.length > 0 ? 'the volumes of all members are there or ' : '';
  return [
    ...describeEnd(recovering, 'continue with other copies'),
    ...describeEnd(emptied, 'restart with empty data'),
    `spec.failover.totalLoss: Hold prevents that, unless ${allRead}you have accepted the loss`,
  ];
}

function describeEnd(waits: readonly ShardWait[], effect: string): string[] {
  if (waits.length === 0) return [];
  const seconds = Math.min(...waits.map(({ waitMs }) => waitMs)) / 1000;
  return [`After ${seconds} s in all, shards ${shardsText(waits)} ${effect}`];
}

function describeFailingReaders(waits: readonly ShardWait[]): string[] {
  if (!waits.some(isExtended)) return [];
  const nodes = sortedNamesText(waits.flatMap(({ failing }) => failing));
  return [`Each attempt of ${nodes} to read its volume fails, and extends the wait`];
}

/** A shard without another copy only gets the command if its volume seems unreadable. */
function offerAcceptance(context: Context, waits: readonly ShardWait[]): string[] {
  const offered = waits.filter(({ hasCopy, failing }) => hasCopy || failing.length > 0);
  if (offered.every(({ isAccepted }) => isAccepted)) return [];
  const effects: string[] = [];
  if (offered.some(({ hasCopy }) => hasCopy)) {
    effects.push('continue with other copies, which can lack later writes');
  }
  const empty = offered.filter(({ hasCopy }) => !hasCopy);
  if (empty.length > 0) effects.push(`restart shards ${shardsText(empty)} with empty data`);
  const command = acceptShardsCommand(context, listShards(offered));
  return [`Only if these volumes are lost, ${effects.join(', and ')}: ${command}`];
}

const isExtended = ({ failing, isAccepted }: ShardWait): boolean =>
  failing.length > 0 && !isAccepted;

const listShards = (waits: readonly ShardWait[]): number[] => waits.map(({ shard }) => shard);

const shardsText = (waits: readonly ShardWait[]): string => rangesText(listShards(waits));

const sortedNamesText = (nodes: readonly string[]): string => namesText([...new Set(nodes)].sort());
