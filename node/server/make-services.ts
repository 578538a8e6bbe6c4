/** Builds the services that the commands of one data thread share. */
import { UserDirectory } from '../access/user-directory.ts';
import { InfoBaseline } from '../resp/info-counters.ts';
import { KeyspaceNotifications } from '../resp/notifications/keyspace-notifications.ts';
import { PubSub } from '../resp/pubsub/pubsub.ts';
import type { Services } from '../resp/resp-context.ts';
import { SlicedReads } from '../resp/sliced-reads.ts';
import { SlowLog } from '../resp/slow-log.ts';
import { Tracking } from '../resp/tracking/tracking.ts';
import { ClientLog } from '../runtime/client-log.ts';
import { ClientTime } from '../runtime/client-time.ts';
import type { Logger } from '../runtime/log.ts';
import { Rates } from '../runtime/rates.ts';
import { ProcessStatistics } from '../runtime/statistics.ts';
import { Turn } from '../runtime/turn.ts';
import { ScriptRunner } from '../scripts/script-runner.ts';
import type { ThreadStart } from './thread-messages.ts';

/** The parts that the thread creates or updates itself. */
interface ThreadParts
  extends Pick<
    Services,
    'engine' | 'batches' | 'clock' | 'nowMicroseconds' | 'topology' | 'settings' | 'ask'
  > {
  readonly log: Logger;
}

export function makeServices(
  start: ThreadStart,
  { engine, batches, clock, nowMicroseconds, topology, settings, ask, log }: ThreadParts,
): Services {
  const { identity, thread, threads } = start;
  const turn = new Turn();
  const statistics = new ProcessStatistics(start.statistics, threads);
  const row = statistics.rows[thread];
  const time = new ClientTime({ clock, turn });
  engine.readMonotonicMs = clock.monotonicMs;
  const { publicationBytes, subscriptionBytes } = start.memoryBounds.serving;
  const pubsub = new PubSub({
    ...{ engine, batches, time, statistics, thread, ports: start.mesh },
    queuedBytesMax: publicationBytes,
    subscriptionBytesMax: subscriptionBytes,
  });
  const scriptLog = new ClientLog(log, clock.monotonicMs);
  const keyBytesMax = (): number => pubsub.freeBytes;
  return {
    engine,
    batches,
    turn,
    time,
    pubsub,
    tracking: new Tracking({ engine, time, clock, ask, keyBytesMax }),
    notifications: new KeyspaceNotifications({
      ...{ engine, pubsub, time, setting: start.settings.notifyKeyspaceEvents },
    }),
    clock,
    nowMicroseconds,
    identity,
    topology,
    statistics,
    rates: new Rates({ engine, statistics, clock }),
    reads: new SlicedReads(time),
    slowLog: new SlowLog({ thread, threads, nowMs: clock.nowMs }),
    scripts: new ScriptRunner({
      engine,
      memory: start.scripts,
      limitFactor: start.settings.scriptLimitFactor,
      promiseMs: () => settings().promiseMilliseconds,
      nowMicroseconds,
      log: (isWarning, message) => scriptLog.writeLine(isWarning ? 'warn' : 'info', message),
      count: (name) => row?.add(name, 1),
    }),
    infoBaseline: new InfoBaseline(),
    users: new UserDirectory(start.users, (failure) => {
      row?.add(failure === 'wrong' ? 'failedLogins' : 'refusedLogins', 1);
    }),
    thread,
    threads,
    startedMs: start.startedMs,
    settings,
    ask,
  };
}
