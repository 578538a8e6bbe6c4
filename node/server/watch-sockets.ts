import { findMemoryStatistics } from '../config/cgroup.ts';
import type { Services } from '../resp/resp-context.ts';
import { ClientLog } from '../runtime/client-log.ts';
import type { Logger } from '../runtime/log.ts';
import type { ProcessMemory } from '../runtime/process-memory.ts';
import { clientSockets } from '../sockets/client-sockets.ts';
import { observeKernelQueues, readKernelFile } from '../sockets/kernel-queues.ts';
import { outputMeter } from '../sockets/traffic-meters.ts';
import { socketMemoryLimits } from './limits.ts';
import { SocketMemory } from './socket-memory.ts';

/** Bounds the kernel's buffers for the clients of a data thread, until the thread ends. */
export function watchSockets(
  services: Services,
  memory: ProcessMemory & { readonly limitBytes: number },
  log: Logger,
): void {
  const { clock, statistics, thread } = services;
  const { respPort, anyPort, sentinelPort, grpcPort, externalPort, externalNodePort } =
    services.settings();
  const ports = [respPort, anyPort, sentinelPort, grpcPort, externalPort, externalNodePort];
  const clientLog = new ClientLog(log, clock.monotonicMs);
  const socketMemory = new SocketMemory({
    kernel: observeKernelQueues(ports, {
      groupFile: findMemoryStatistics(readKernelFile, memory.limitBytes),
    }),
    sockets: clientSockets,
    freeBytes: memory.freeBytes,
    clock,
    onCutOff: ({ clients, bytes }) => {
      statistics.rows[thread]?.add('slowConsumers', clients);
      const cause = `the sockets of clients held ${Math.round(bytes / 2 ** 20)} MiB in the kernel`;
      const advice = 'raise the memory limit, or find the clients that do not read their replies';
      clientLog.writeLine('warn', `${cause}, so the node has closed ${clients} of them: ${advice}`);
    },
  });
  const check = (): void => socketMemory.checkSockets();
  setInterval(check, socketMemoryLimits.checkMs).unref();
  outputMeter.onMuchTraffic = () => process.nextTick(check);
}
