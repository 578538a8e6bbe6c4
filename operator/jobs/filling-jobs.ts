import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { labelNames } from '@r-db/proto/leases.ts';
import { keyOf } from '../kubernetes-objects.ts';
import type { View } from '../object-api.ts';
import type { Context } from '../reconcile-context.ts';
import { isRunning } from './job-state.ts';

/** True while a restore or an import runs. Its Job can fail if a pod ends. */
export async function isBeingFilled({ cluster }: Context, view: View): Promise<boolean> {
  const jobs = await view.listOfCluster(resourceTypes.Job, keyOf(cluster));
  return jobs.some((job) => {
    const component = job.metadata.labels?.[labelNames.component];
    return (component === 'restore' || component === 'import') && isRunning(job);
  });
}
