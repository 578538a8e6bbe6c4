/**
 * The connection to the API server of a kubeconfig.
 *
 * `KubeConfig` of @kubernetes/client-node reads files, tokens and exec plugins. Its agents open a
 * TLS connection for every request, so they are used only with a proxy.
 */
import { Agent as HttpAgent } from 'node:http';
import type { AgentOptions, Agent as HttpsAgent, RequestOptions } from 'node:https';
import { isIP } from 'node:net';
import { checkServerIdentity } from 'node:tls';
import { KubeConfig } from '@kubernetes/client-node';
import { AgentPool, type Connection } from './api-server-connection.ts';

const tlsFields = ['ca', 'cert', 'key', 'pfx', 'passphrase', 'servername', 'rejectUnauthorized'];

/** Throws if the file can't be read, or if its context has no cluster. */
export function kubeconfigConnection(file: string, context?: string): Connection {
  const config = new KubeConfig();
  config.loadFromFile(file);
  if (context !== undefined) config.setCurrentContext(context);
  return connectionOf(config);
}

/** Like `kubeconfigConnection`, but for the text of a kubeconfig. */
export function kubeconfigTextConnection(text: string): Connection {
  const config = new KubeConfig();
  config.loadFromString(text);
  return connectionOf(config);
}

function connectionOf(config: KubeConfig): Connection {
  const cluster = config.getCurrentCluster();
  if (cluster === null || !URL.canParse(cluster.server)) {
    throw new Error(`kubeconfig: context "${config.getCurrentContext()}" has no cluster`);
  }
  const server = new URL(cluster.server);
  const pool = new AgentPool(server);
  return {
    server,
    namespace: config.getContextObject(config.getCurrentContext())?.namespace,
    async access() {
      const options: RequestOptions = {};
      await config.applyToHTTPSOptions(options);
      const headers: Record<string, string> = {};
      for (const [name, value] of Object.entries(options.headers ?? {})) {
        if (typeof value === 'string') headers[name] = value;
      }
      if (options.auth) {
        headers['Authorization'] = `Basic ${Buffer.from(options.auth).toString('base64')}`;
      }
      const proxied = cluster.proxyUrl !== undefined && options.agent instanceof HttpAgent;
      const nameCheck = checkAddressOnly(options.servername);
      if (!proxied) return { headers, agent: pool.agent({ ...tlsOf(options), ...nameCheck }) };
      const agent = options.agent as HttpsAgent;
      Object.assign(agent.options, nameCheck);
      return { headers, agent };
    },
    close: () => pool.close(),
  };
}

/** `tls-server-name` can be an IP address, which Node.js refuses to send. Like kubectl, only look for it in the certificate. */
function checkAddressOnly(name = ''): AgentOptions {
  if (isIP(name) === 0) return {};
  return {
    servername: '',
    checkServerIdentity: (_, certificate) => checkServerIdentity(name, certificate),
  };
}

function tlsOf(options: RequestOptions): AgentOptions {
  return Object.fromEntries(
    tlsFields
      .map((field) => [field, options[field as keyof RequestOptions]] as const)
      .filter(([, value]) => value !== undefined && value !== null),
  );
}
