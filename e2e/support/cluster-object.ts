/** Changes an RDbCluster, and watches its conditions. */
import { waitUntil } from '../cluster/run-command.ts';
import { readObject } from './api-server.ts';
import { type Condition, kubectl } from './kubectl.ts';

export interface ClusterName {
  readonly namespace: string;
  readonly name: string;
}

export const patchSpec = ({ namespace, name }: ClusterName, spec: object): Promise<string> =>
  kubectl('patch', 'rdb', name, '-n', namespace, '--type=merge', '-p', JSON.stringify({ spec }));

/** Waits until the condition has the reason, and returns its message. */
export async function waitForCondition(
  { namespace, name }: ClusterName,
  { type, reason }: Pick<Condition, 'type' | 'reason'>,
  withinMs: number,
): Promise<string> {
  let message = '';
  await waitUntil(`${name} has ${type}=${reason}`, withinMs, async () => {
    const { status } = await readObject<{ status?: { conditions?: readonly Condition[] } }>(
      'RDbCluster',
      { namespace, name },
    );
    const condition = status?.conditions?.find((one) => one.type === type);
    message = condition?.message ?? '';
    return condition?.reason === reason;
  });
  return message;
}
