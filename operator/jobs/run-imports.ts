/**
 * Imports the data of Redis or Valkey that users describe as RDbImports. Each one is a Job that runs once.
 * Its pod serves its progress, and gets the order to take over as an annotation.
 */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { canonicalJson, type Json } from '../canonical-json.ts';
import { type NewCondition, updateConditions } from '../condition-format.ts';
import {
  annotationOf,
  controllerOf,
  type KubernetesObject,
  keyOf,
  type ObjectKey,
} from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import { isApiError, type View } from '../object-api.ts';
import { annotations } from '../object-names.ts';
import { explainRestoreWait } from '../plan/judge-restore.ts';
import { imageOf } from '../plan/node-image.ts';
import { allNodesServe } from '../plan/serving-copies.ts';
import { type Context, requestRecheck, type Tools } from '../reconcile-context.ts';
import { findWriterObstacle } from './filling-jobs.ts';
import { adaptImportAdvice } from './import-advice.ts';
import { buildImportJob } from './import-job.ts';
import { fileMessages, importCondition } from './import-reasons.ts';
import { type JobState, readJobState, reasonIn } from './job-state.ts';
import {
  asImport,
  type ImportProgress,
  type RDbImport,
  type RDbImportStatus,
} from './rdbimport.ts';
import { createJob, deleteJob, explainStart } from './write-jobs.ts';

interface ObservedImport {
  readonly source: RDbImport;
  readonly job: KubernetesObject | undefined;
  readonly state: JobState | undefined;
}

/** The new status, without what is the same for all. */
interface JudgedImport extends ImportProgress {
  readonly job?: string | undefined;
  readonly imported: NewCondition;
}

export async function runImports(context: Context, view: View): Promise<void> {
  const { tools, cluster } = context;
  const imports = await observeImports(view, keyOf(cluster), context.nowMs);
  let busy = imports.find(({ state }) => state?.kind === 'running')?.source.metadata.name;
  for (const observed of imports) {
    const { source, state } = observed;
    const judged =
      state === undefined
        ? await startImport(context, source, { busy, view })
        : await judgeJob(context, observed, state);
    if (state === undefined && judged.job !== undefined) busy ??= source.metadata.name;
    await reportImport(tools, source, judged);
  }
}

/** Reports that a cluster is missing, and ends its Jobs. */
export async function endImports(tools: Tools, view: View, cluster: ObjectKey): Promise<void> {
  for (const { source, job, state } of await observeImports(view, cluster, tools.nowMs())) {
    const text = `RDbCluster ${cluster.name} does not exist in this namespace: create it, or delete this RDbImport`;
    const imported =
      source.status?.job === undefined
        ? importCondition('Imported', 'ClusterMissing', text)
        : importCondition('Imported', 'ImportFailed', 'The cluster was deleted');
    // The result comes last, because no later reconcile looks at an import that has one.
    if (job !== undefined && state?.kind === 'running') await deleteJob(tools, job);
    await reportImport(tools, source, { ...progressOf(source), job: source.status?.job, imported });
  }
}

/** Returns the imports that have no result yet, the oldest first. */
async function observeImports(
  view: View,
  cluster: ObjectKey,
  nowMs: number,
): Promise<ObservedImport[]> {
  const imports = (await view.listOfCluster(resourceTypes.RDbImport, cluster))
    .map(asImport)
    .filter(({ metadata, status }) => metadata.deletionTimestamp === undefined && !hasEnded(status))
    .sort((left, right) => (orderOf(left) < orderOf(right) ? -1 : 1));
  if (imports.length === 0) return [];
  const jobs = await view.listOfCluster(resourceTypes.Job, cluster);
  const pods = await view.listOfCluster(resourceTypes.Pod, cluster);
  return imports.map((source) => {
    const job = jobs.find((one) => controllerOf(one)?.uid === source.metadata.uid);
    return { source, job, state: job && readJobState(job, pods, nowMs) };
  });
}

const hasEnded = (status: RDbImportStatus | undefined): boolean =>
  ['ImportComplete', 'ImportFailed'].includes(status?.conditions?.[0]?.reason ?? '');

const orderOf = ({ metadata }: RDbImport): string =>
  `${metadata.creationTimestamp} ${metadata.name}`;

const progressOf = ({ status = {} }: RDbImport): ImportProgress => {
  const { keys, missing, lagBytes, comparedKeys } = status;
  return JSON.parse(JSON.stringify({ keys, missing, lagBytes, comparedKeys }));
};

async function startImport(
  context: Context,
  source: RDbImport,
  { busy, view }: { readonly busy: string | undefined; readonly view: View },
): Promise<JudgedImport> {
  const { cluster, tools } = context;
  const wanted = buildImportJob(cluster, source, imageOf(context));
  const name = wanted.metadata.name;
  if (source.status?.job !== undefined) {
    // The cache can lag behind the creation of the Job.
    const known = await tools.api.get(resourceTypes.Job, keyOf(wanted));
    const text = `Somebody deleted Job ${name} before it was complete`;
    const imported =
      known === undefined
        ? importCondition('Imported', 'ImportFailed', text)
        : importCondition('Imported', lastPhaseOf(source));
    return { ...progressOf(source), job: name, imported };
  }
  const obstacle = findObstacle(context, busy) ?? (await findWriterObstacle(context, view));
  if (obstacle !== undefined) return { imported: importCondition('Imported', 'Waiting', obstacle) };
  const refusal = await createJob(tools, wanted);
  if (refusal !== undefined) {
    return { imported: importCondition('Imported', 'CannotStart', refusal) };
  }
  return { job: name, imported: importCondition('Imported', 'Copying') };
}

/** Returns why an import can't begin yet. */
function findObstacle(context: Context, busy: string | undefined): string | undefined {
  if (context.cluster.spec.hibernate === true) return 'The cluster hibernates';
  const restoreWait = explainRestoreWait(context);
  if (restoreWait !== undefined) return restoreWait;
  // The Service must lead to all nodes.
  if (!allNodesServe(context.observed)) return 'Some nodes or shards of the cluster are not ready';
  return busy && `RDbImport ${busy} writes into the cluster now`;
}

async function judgeJob(
  context: Context,
  { source, job }: ObservedImport,
  state: JobState,
): Promise<JudgedImport> {
  const { tools, findings, nowMs } = context;
  const judged = { ...progressOf(source), job: job?.metadata.name };
  const messages = source.spec.file === undefined ? {} : fileMessages;
  if (state.kind === 'failed') {
    const reason = adaptImportAdvice(reasonIn(state.output) ?? state.message);
    return {
      ...judged,
      imported: importCondition('Imported', 'ImportFailed', reason || messages.ImportFailed),
    };
  }
  if (state.kind === 'complete') {
    const result = parseProgress(state.output);
    return {
      ...judged,
      ...result?.progress,
      imported: importCondition('Imported', 'ImportComplete', messages.ImportComplete),
    };
  }
  const fault = await explainStart(context, state);
  if (fault !== undefined) {
    return { ...judged, imported: importCondition('Imported', 'CannotStart', fault) };
  }
  const refusal = source.spec.cutOver ? await orderCutOver(tools, source, state.pod) : undefined;
  requestRecheck(findings, limits.importProgressMs);
  const address = state.pod?.status?.podIP;
  const answer = parseProgress(address && (await tools.fetchImportProgress(address)));
  const isSilent = address !== undefined && answer === undefined;
  const subject = `${source.metadata.uid} is silent`;
  const silenceMs = nowMs - tools.history.unchangedSinceMs(subject, String(isSilent), nowMs);
  const isLost = isSilent && silenceMs >= limits.importSilenceMs;
  const phase = isLost ? 'NoAnswer' : (answer?.phase ?? lastPhaseOf(source));
  // An old distance would suggest that the cluster has all changes.
  const { lagBytes: _, ...counts } = judged;
  const imported = importCondition('Imported', phase, refusal ?? messages[phase]);
  return { ...counts, ...answer?.progress, imported };
}

/** Returns why the API server refuses the order. */
async function orderCutOver(
  tools: Tools,
  { spec }: RDbImport,
  pod: KubernetesObject | undefined,
): Promise<string | undefined> {
  const order = spec.acceptMissing ? 'accept-missing' : 'true';
  if (pod === undefined || annotationOf(pod, annotations.cutOver) === order) return undefined;
  const texts = { ...pod.metadata.annotations, [annotations.cutOver]: order };
  const metadata = { ...pod.metadata, annotations: texts };
  try {
    await tools.api.replace(resourceTypes.Pod, { ...pod, metadata });
    return undefined;
  } catch (error) {
    if (!isApiError(error, 'Forbidden', 'Invalid')) throw error;
    return `The order to take over can't be written into pod ${metadata.name}: ${error.message}`;
  }
}

const phases = ['Copying', 'Following', 'DataMissing', 'TakingOver'] as const;

const lastPhaseOf = ({ status }: RDbImport) =>
  [...phases, 'NoAnswer' as const].find((phase) => phase === status?.conditions?.[0]?.reason) ??
  'Copying';

/** Reads the page or the result of the program. Other pods could answer, so it trusts no type. */
function parseProgress(text: string | undefined) {
  try {
    const value = JSON.parse(text ?? '') as Readonly<Record<string, unknown>> | null;
    const numbers = ['keys', 'missing', 'lagBytes', 'comparedKeys'].flatMap((name) =>
      Number.isSafeInteger(value?.[name]) ? [[name, value?.[name]] as const] : [],
    );
    const phase = phases.find((one) => one === value?.['phase']);
    return { phase, progress: Object.fromEntries(numbers) as ImportProgress };
  } catch {
    return undefined;
  }
}

/** Sends an Event about the result, and writes the status if it has changed. */
async function reportImport(
  tools: Tools,
  source: RDbImport,
  { imported, job, ...progress }: JudgedImport,
): Promise<void> {
  const { generation } = source.metadata;
  const before = source.status?.conditions ?? [];
  const status: RDbImportStatus = {
    observedGeneration: generation,
    ...progress,
    ...(job === undefined ? {} : { job }),
    conditions: updateConditions(before, [imported], { generation, nowMs: tools.nowMs() }),
  };
  const text = (one: RDbImportStatus | undefined) => canonicalJson((one ?? {}) as unknown as Json);
  if (text(source.status) === text(status)) return;
  const { reason, message } = imported;
  if (reason === 'ImportComplete' || reason === 'ImportFailed') {
    const type = reason === 'ImportComplete' ? 'Normal' : 'Warning';
    await tools.events.record(source, { reason, type, message, occasion: job ?? '' });
  }
  const changed = { ...source, status } as unknown as KubernetesObject;
  await tools.api.replace(resourceTypes.RDbImport, changed, 'status');
}
