/** Evaluates the required node affinity of pods, by the rules of the scheduler of Kubernetes. */
import type {
  V1Affinity,
  V1NodeSelectorRequirement,
  V1NodeSelectorTerm,
} from '@kubernetes/client-node';
import type { Host } from '../hosts.ts';

type LabelledHost = Pick<Host, 'name' | 'labels'>;

export function matchesNodeAffinity(host: LabelledHost, affinity: V1Affinity | undefined): boolean {
  const required = affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  return required?.nodeSelectorTerms?.some((term) => matchesTerm(host, term)) ?? true;
}

/** An empty term matches no host. The only field that Kubernetes accepts is the name. */
function matchesTerm({ name, labels }: LabelledHost, term: V1NodeSelectorTerm): boolean {
  const { matchExpressions = [], matchFields = [] } = term;
  return (
    matchExpressions.length + matchFields.length > 0 &&
    matchExpressions.every((one) => meetsRequirement(labels[one.key], one)) &&
    matchFields.every((one) => meetsRequirement(name, one))
  );
}

function meetsRequirement(
  value: string | undefined,
  { operator, values = [] }: V1NodeSelectorRequirement,
): boolean {
  if (value === undefined) return operator === 'NotIn' || operator === 'DoesNotExist';
  if (operator === 'In') return values.includes(value);
  if (operator === 'NotIn') return !values.includes(value);
  if (operator === 'Gt') return Number(value) > Number(values[0]);
  if (operator === 'Lt') return Number(value) < Number(values[0]);
  return operator === 'Exists';
}
