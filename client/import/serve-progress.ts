/** Serves the progress of an import over HTTP, and waits for the order to take over in a file. */
import { readFile } from 'node:fs/promises';
import { createServer, type Socket } from 'node:net';
import { setTimeout as wait } from 'node:timers/promises';
import type { ImportReport } from './import-report.ts';
import { cutOverPollMs, progressConnectionMs } from './limits.ts';

/** The operator shows it in the status of an RDbImport. It names no servers and no keys. */
export function summarizeProgress({ keys, sources, problems }: ImportReport) {
  const phases = sources.map(({ phase }) => phase);
  const isCopying = phases.length === 0 || phases.includes('copying');
  const following = problems.length > 0 ? 'DataMissing' : 'Following';
  const phase = phases.includes('following') ? following : 'TakingOver';
  const sum = (values: readonly number[]) => values.reduce((all, one) => all + one, 0);
  const lags = sources.flatMap(({ lagBytes }) => lagBytes ?? []);
  const isSilent = sources.some((one) => one.phase === 'following' && one.lagBytes === undefined);
  return {
    phase: isCopying ? 'Copying' : phase,
    keys,
    missing: sum(problems.map(({ count }) => count)),
    ...(lags.length === 0 || isSilent ? {} : { lagBytes: sum(lags) }),
    comparedKeys: sum(sources.map(({ comparedKeys }) => comparedKeys)),
  };
}

/** `port` 0: any free one. */
export async function serveProgress(
  report: ImportReport,
  port: number,
): Promise<AsyncDisposable & { readonly port: number }> {
  const sockets = new Set<Socket>();
  // There is only one page. The HTTP server of Node.js would parse and answer a flood of requests.
  const server = createServer((socket) => {
    sockets.add(socket);
    socket.on('error', () => undefined).once('close', () => sockets.delete(socket));
    socket.setTimeout(progressConnectionMs, () => socket.destroy());
    socket.once('data', () => socket.end(progressPage(report), () => socket.destroy()));
  });
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(port, resolve);
  });
  const address = server.address();
  return {
    port: typeof address === 'object' && address !== null ? address.port : port,
    async [Symbol.asyncDispose]() {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}

function progressPage(report: ImportReport): string {
  const body = JSON.stringify(summarizeProgress(report));
  const headers = ['content-type: application/json', `content-length: ${Buffer.byteLength(body)}`];
  return ['HTTP/1.1 200 OK', ...headers, 'connection: close', '', body].join('\r\n');
}

/** Yields the content of the file again and again, until the signal ends that. The file can be missing. */
export async function* readOrders(file: string, signal: AbortSignal): AsyncGenerator<string> {
  while (!signal.aborted) {
    yield (await readFile(file, 'utf8').catch(() => '')).trim();
    await wait(cutOverPollMs, undefined, { signal }).catch(() => undefined);
  }
}
