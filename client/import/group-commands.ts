/**
 * Groups the commands of a live source by their database. At each SELECT, the port `any` waits for the
 * commit of all earlier commands. So in the order of the source, each command could need its own commit.
 */
import { unreachable } from '@r-db/proto/unreachable.ts';
import type { DatabaseMap } from './database-map.ts';
import { type Execution, planExecution } from './replicated-keys.ts';
import type { ReplicatedCommand } from './replication-link.ts';

export interface PlannedCommand extends ReplicatedCommand {
  readonly database: number;
  readonly execution: Exclude<Execution, { readonly kind: 'ignore' | 'select' }>;
}

/**
 * Returns the commands that change data, and the database that the source has selected after them.
 * The commands of a database keep their order, and none passes a flush.
 */
export function groupCommands(
  commands: readonly ReplicatedCommand[],
  firstDatabase: number,
  databaseMap: DatabaseMap,
): { readonly planned: readonly PlannedCommand[]; readonly lastDatabase: number } {
  const groups: PlannedCommand[][] = [];
  const pending: PlannedCommand[] = [];
  const takeGroups = () => Map.groupBy(pending.splice(0), (one) => one.database).values();
  let database = firstDatabase;
  for (const { words, offset } of commands) {
    const execution = planExecution(words, database, databaseMap);
    switch (execution.kind) {
      case 'ignore':
        break;
      case 'select':
        database = execution.database;
        break;
      case 'flush':
        groups.push(...takeGroups(), [{ words, offset, database, execution }]);
        break;
      case 'transfer':
        // It only makes keys stale, so it can take its place in each database that it changes.
        for (const { database } of execution.changed) {
          pending.push({ words, offset, database, execution });
        }
        break;
      case 'execute':
      case 'copy':
        pending.push({ words, offset, database, execution });
        break;
      default:
        unreachable(execution);
    }
  }
  return { planned: [...groups, ...takeGroups()].flat(), lastDatabase: database };
}
