/** Runs kubectl and helm for the tests, and parses their output. */
import { kubectlHeapBytesMax } from '../cluster/limits.ts';
import { type Ran, runCommand, tryCommand } from '../cluster/run-command.ts';
import { testEnvironment } from './environment.ts';

export interface KubernetesObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly uid?: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
    readonly resourceVersion?: string;
    readonly creationTimestamp?: string;
    readonly ownerReferences?: readonly { readonly uid: string; readonly name: string }[];
  };
  readonly [field: string]: unknown;
}

export interface Condition {
  readonly type: string;
  readonly status: string;
  readonly reason: string;
  readonly message: string;
}

/** With the defaults of Go, kubectl spends a third of its processor time on collecting garbage. */
const environment = { ...process.env, GOGC: 'off', GOMEMLIMIT: `${kubectlHeapBytesMax}` };

/** Runs kubectl. Throws CommandFailed with its output. */
export function kubectl(...args: readonly string[]): Promise<string> {
  return runCommand(words(args), { environment });
}

/** Runs kubectl and returns its exit code and output. */
export function tryKubectl(args: readonly string[], input?: string): Promise<Ran> {
  return tryCommand(words(args), input === undefined ? { environment } : { environment, input });
}

/** `kubectl get ARGS -o json`. */
export async function getJson<T>(...args: readonly string[]): Promise<T> {
  return JSON.parse(await kubectl('get', ...args, '-o', 'json')) as T;
}

/** Returns the items of a `kubectl get` list. */
export async function getItems<T = KubernetesObject>(...args: readonly string[]): Promise<T[]> {
  return (await getJson<{ items: T[] }>(...args)).items;
}

/** Applies objects like a user. JSON is valid YAML. */
export async function apply(...objects: readonly unknown[]): Promise<string> {
  const input = objects.map((object) => JSON.stringify(object)).join('\n---\n');
  return await runCommand(words(['apply', '-f', '-']), { environment, input });
}

/** Runs `kubectl wait` until a condition holds. Throws CommandFailed at the deadline. */
export async function wait(condition: string, seconds: number, ...args: readonly string[]) {
  await kubectl('wait', `--for=${condition}`, `--timeout=${seconds}s`, ...args);
}

export function helm(...args: readonly string[]): Promise<string> {
  return runCommand([testEnvironment().helm, ...args]);
}

/** Creates a namespace that admits only pods of the `restricted` standard. Idempotent. */
export async function makeNamespace(name: string): Promise<void> {
  await apply({
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: {
      name,
      labels: {
        'rdb.dev/test': 'e2e',
        'pod-security.kubernetes.io/enforce': 'restricted',
        'pod-security.kubernetes.io/enforce-version': 'latest',
      },
    },
  });
  await wait('create', 30, '-n', name, 'serviceaccount/default');
}

/**
 * Deletes a namespace and waits until it is empty, but not longer than the deadline. Then it
 * prints the pods with their last log lines, and the tests continue. `deletion.e2e.ts` checks how
 * long a deletion takes.
 */
export async function deleteNamespace(name: string, deadlineMs = 45_000): Promise<void> {
  const timeout = `--timeout=${deadlineMs / 1000}s`;
  const { code } = await tryKubectl(['delete', 'namespace', name, '--ignore-not-found', timeout]);
  if (code !== 0) await printPods(name);
}

async function printPods(namespace: string): Promise<void> {
  const { stdout } = await tryKubectl(['get', 'pods', '-n', namespace, '-o', 'wide']);
  process.stdout.write(`${namespace} is still being deleted:\n${stdout}`);
  const names = stdout
    .split('\n')
    .slice(1)
    .flatMap((line) => line.split(' ', 1)[0] || []);
  for (const pod of names) {
    const { stdout: lines } = await tryKubectl(['logs', '-n', namespace, pod, '--tail=20']);
    process.stdout.write(`last lines of ${pod}:\n${lines}`);
  }
}

function words(args: readonly string[]): readonly string[] {
  const { kubectl: program, kubeconfig } = testEnvironment();
  return [program, '--kubeconfig', kubeconfig, ...args];
}
