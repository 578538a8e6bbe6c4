/**
 * The HTTP server of the metrics port: /metrics, /healthz and /readyz, and for the operator
 * /replicas and /figures. No answer waits for the API server or for other nodes.
 */
import type { Server } from 'node:http';
import { metricsKeptMs } from '@r-db/kubernetes/limits.ts';
import {
  type AcceptConnection,
  createPodServer,
  type Page,
  shared,
} from '@r-db/kubernetes/pod-port.ts';
import { listen } from '../runtime/listen.ts';
import { type Certificates, TlsAcceptor } from '../sockets/tls-acceptor.ts';
import type { Exposition } from './exposition.ts';
import { type Answerer, operatorPage } from './operator-pages.ts';

export interface HttpSources {
  metrics(openMetrics: boolean): Promise<Exposition>;
  /** Returns why the process is unhealthy; undefined: it is healthy. */
  livenessProblem(): string | undefined;
  /** Returns why the node is not ready; undefined: it is ready. */
  readinessProblem(): string | undefined;
  readonly answerer: Answerer;
  /**
   * Returns the state of each replica on this node (proto/node-replicas.ts); undefined: it is not
   * available now.
   */
  replicas(): Promise<string | undefined>;
  /** Returns the figures for the status of the cluster (proto/node-figures.ts). */
  figures(): Promise<string>;
}

export interface MetricsServer {
  readonly http: Server;
  /** Applies to later connections. Does nothing if the server has started without certificates. */
  setCertificates(certificates: Certificates): void;
}

/** Starts the server. With certificates, clients can also use TLS. Rejects with the error of `listen`. */
export async function startMetricsServer(
  sources: HttpSources,
  address: { readonly host: string; readonly port: number },
  certificates?: Certificates,
): Promise<MetricsServer> {
  const metrics = shared(metricsKeptMs, async (openMetrics: boolean) => {
    const { body, contentType } = await sources.metrics(openMetrics);
    return { status: 200, body: Buffer.from(body), contentType };
  });
  const tls = certificates && new TlsAcceptor(withPlain(certificates));
  const accept: AcceptConnection | undefined =
    tls &&
    ((socket, onAccepted) =>
      tls.accept(socket, {
        onAccepted,
        onPlain: () => socket.destroy(),
        onFailure: () => undefined,
      }));
  const server = createPodServer((path, request) => {
    switch (path) {
      case '/healthz':
        return probePage(sources.livenessProblem());
      case '/readyz':
        return probePage(sources.readinessProblem());
      case '/metrics':
        return metrics(request.headers.accept?.includes('application/openmetrics-text') ?? false);
      case '/replicas':
        return operatorPage(sources.answerer, { path, request }, () => sources.replicas());
      case '/figures':
        return operatorPage(sources.answerer, { path, request }, () => sources.figures());
      default:
        return { status: 404, body: 'There are /metrics, /healthz and /readyz\n' };
    }
  }, accept);
  await listen(server, { ...address, reusePort: false });
  return { http: server, setCertificates: (changed) => tls?.update(withPlain(changed)) };
}

/**
 * Probes of the kubelet and most Prometheus servers use no TLS. OpenSSL would add the authorities to the chain,
 * and the operator refuses unusual ones.
 */
function withPlain(certificates: Certificates): Certificates {
  return { ...certificates, authorities: undefined, clients: 'None', acceptsPlain: true };
}

function probePage(problem: string | undefined): Page {
  if (problem === undefined) return { status: 200, body: 'ok\n' };
  return { status: 503, body: `${problem}\n` };
}
