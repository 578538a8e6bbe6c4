/** The process of the operator: settings, clocks, sockets and signals. */
import { randomBytes } from 'node:crypto';
import type { Connection } from '@r-db/kubernetes/api-server-connection.ts';
import { inClusterConnection } from '@r-db/kubernetes/in-cluster.ts';
import { KubernetesClient } from '@r-db/kubernetes/kubernetes-client.ts';
import { realScheduler } from '@r-db/kubernetes/scheduler.ts';
import { destination, pino } from 'pino';
import { ConfigurationError, messageOf } from './errors.ts';
import { serveHttp } from './http-server.ts';
import { limits } from './limits.ts';
import { Operator } from './operator.ts';
import { type Configuration, help, readConfiguration } from './operator-config.ts';

const argv = process.argv.slice(2);
if (argv.includes('--help')) {
  process.stdout.write(help());
} else {
  await runOperator(settingsOrExit());
}

function settingsOrExit(): Configuration {
  try {
    return readConfiguration(process.env, argv);
  } catch (error) {
    if (!(error instanceof ConfigurationError)) throw error;
    process.stderr.write(`${error.message}\n`);
    process.exit(2);
  }
}

async function runOperator(configuration: Configuration): Promise<void> {
  const log = pino(
    {
      level: configuration.logLevel,
      base: { operator: configuration.identity },
      timestamp: () => `,"time":"${new Date().toISOString()}"`,
      formatters: { level: (label) => ({ level: label }) },
    },
    // Write synchronously, so that no line is lost if the process crashes.
    destination({ fd: 1, sync: true }),
  );
  const connection = await connectToApiServer(configuration.kubeconfig).catch((error: unknown) => {
    log.fatal({ error: messageOf(error) }, 'can not connect to the API server');
    process.exit(1);
  });
  const operator = new Operator({
    ...configuration,
    log,
    scheduler: realScheduler,
    client: (onRequest) =>
      new KubernetesClient({ connection, onRequest, answerBytesMax: limits.answerBytesMax }),
    nowMs: () => Date.now(),
    random: Math.random,
    randomHex: (bytes) => randomBytes(bytes).toString('hex'),
    onLost(reason) {
      log.error({ reason }, 'leadership lost');
      process.exit(1);
    },
  });
  const http = await serveHttp({
    port: configuration.metricsPort,
    metrics: async () => ({
      contentType: operator.metrics.registry.contentType,
      body: await operator.metrics.registry.metrics(),
    }),
    unready: () => operator.unready(),
  }).catch((error: unknown) => {
    log.fatal({ error: messageOf(error) }, `port ${configuration.metricsPort} can't be opened`);
    process.exit(1);
  });
  operator.start();
  log.info({ port: http.port, namespaces: configuration.watchNamespaces }, 'started');
  let stopping = false;
  const stop = (signal: string): void => {
    if (stopping) return;
    stopping = true;
    log.info({ signal }, 'stopping');
    setTimeout(() => process.exit(1), limits.stopMs).unref();
    void operator[Symbol.asyncDispose]()
      .then(() => http[Symbol.asyncDispose]())
      .catch((error: unknown) => log.warn({ error: messageOf(error) }, 'stopping'))
      .finally(() => process.exit(0));
  };
  process.on('SIGTERM', stop);
  process.on('SIGINT', stop);
}

/**
 * Connects with a kubeconfig if there is one, else as a pod. The kubeconfig parser is large, so it
 * is loaded only if needed.
 */
async function connectToApiServer(kubeconfig: string | undefined): Promise<Connection> {
  if (kubeconfig === undefined) return inClusterConnection(process.env);
  const { kubeconfigConnection } = await import('@r-db/kubernetes/kubeconfig.ts');
  return kubeconfigConnection(kubeconfig);
}
