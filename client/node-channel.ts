/** The gRPC connection to one node. */
import { isIP } from 'node:net';
import { createSecureContext } from 'node:tls';
import {
  type ChannelCredentials,
  type ChannelOptions,
  type ClientOptions,
  connectivityState,
  credentials,
  Metadata,
} from '@grpc/grpc-js';
import { BackupClient } from '@r-db/proto/generated/rdb/v1/backup.ts';
import { ClusterClient, type StatsResponse } from '@r-db/proto/generated/rdb/v1/cluster.ts';
import { KeyValueClient } from '@r-db/proto/generated/rdb/v1/key_value.ts';
import { parseAddress } from './addresses.ts';
import { ConnectAttempt } from './connect-attempt.ts';
import {
  keepaliveMs,
  keepaliveTimeoutMs,
  receiveWindowBytes,
  reconnectMsMax,
  reconnectMsMin,
} from './limits.ts';
import { type Access, formatAuthorization, type Login, type TlsOptions } from './login.ts';
import { nameCheckOf, secureContextOptionsOf } from './tls-settings.ts';

const channelOptions: ChannelOptions = {
  'grpc.keepalive_time_ms': keepaliveMs,
  'grpc.keepalive_timeout_ms': keepaliveTimeoutMs,
  'grpc.keepalive_permit_without_calls': 1,
  'grpc.initial_reconnect_backoff_ms': reconnectMsMin,
  'grpc.max_reconnect_backoff_ms': reconnectMsMax,
  // A replaced pod has a new address. By default, the old one would be used for up to 30 s.
  'grpc.dns_min_time_between_resolutions_ms': reconnectMsMin,
  // Values can be longer than the default limit of 4 MiB.
  'grpc.max_receive_message_length': -1,
  'grpc.max_send_message_length': -1,
  'grpc-node.flow_control_window': receiveWindowBytes,
  // This library decides about retries, because it knows which requests must not be executed twice.
  'grpc.enable_retries': 0,
  'grpc.service_config_disable_resolution': 1,
  'grpc.use_local_subchannel_pool': 1,
  'grpc.enable_channelz': 0,
  'grpc.enable_http_proxy': 0,
};

/** The services of a node. They share one connection. */
interface Services {
  readonly keyValue: KeyValueClient;
  readonly cluster: ClusterClient;
  readonly backup: BackupClient;
  /** The host of the node, or that of the tunnel. */
  readonly dialledHost: string;
}

export class NodeChannel {
  readonly address: string;
  /** Whether the connection was ever established. */
  wasReady = false;
  readonly #openServices: () => Services;
  readonly #usesTls: boolean;
  #services: Services;
  /** It exists while the connection is wanted and missing. */
  #attempt: ConnectAttempt | undefined;

  /** `through` returns another node, which leads to this one, or undefined for a direct connection. */
  constructor(address: string, access: Access = {}, through?: () => string | undefined) {
    this.address = address;
    this.#usesTls = access.tls !== undefined;
    this.#openServices = () => openServices(address, access, through?.());
    this.#services = this.#openServices();
  }

  /** Don't keep a service, because a new connection has new ones. */
  get keyValue(): KeyValueClient {
    return this.#services.keyValue;
  }

  get cluster(): ClusterClient {
    return this.#services.cluster;
  }

  get backup(): BackupClient {
    return this.#services.backup;
  }

  /**
   * Resolves when the connection is established. Requests sent after that may arrive, even if they
   * fail. Rejects if connecting fails or takes longer than `timeoutMs`. In that case nothing was
   * sent.
   */
  async waitUntilReady(timeoutMs: number): Promise<void> {
    const deadline = Date.now() + timeoutMs;
    for (;;) {
      this.startConnecting();
      if (this.isReady()) return;
      const channel = this.keyValue.getChannel();
      const state = channel.getConnectivityState(false);
      if (state === connectivityState.TRANSIENT_FAILURE) {
        const certificate = this.#usesTls
          ? ' with TLS, or one side refuses the certificate of the other'
          : '';
        throw new Error(`${this.address} does not answer as a gRPC server${certificate}`);
      }
      if (state === connectivityState.SHUTDOWN) {
        throw new Error(`the connection to ${this.address} is closed`);
      }
      await new Promise<void>((resolve, reject) => {
        channel.watchConnectivityState(state, deadline, (error) => {
          const waitedMs = Math.ceil(timeoutMs);
          if (error) reject(new Error(`${this.address} did not answer within ${waitedMs} ms`));
          else resolve();
        });
      });
    }
  }

  isReady(): boolean {
    const state = this.keyValue.getChannel().getConnectivityState(false);
    if (state !== connectivityState.READY) return false;
    this.wasReady = true;
    this.#endAttempt();
    return true;
  }

  /**
   * Starts to connect, if there is no connection, and returns at once. It begins again if an earlier
   * attempt takes too long. grpc-js has no time-out for that, and would wait for two minutes at the
   * address of a pod that no longer exists.
   */
  startConnecting(): void {
    const state = this.keyValue.getChannel().getConnectivityState(false);
    if (state === connectivityState.SHUTDOWN || this.isReady()) return;
    if (this.#attempt?.hasExpired) {
      this.close();
      this.#services = this.#openServices();
    }
    this.#attempt ??= new ConnectAttempt(this.#services.dialledHost);
    this.keyValue.getChannel().getConnectivityState(true);
  }

  fetchStats(timeoutMs: number): Promise<StatsResponse> {
    const deadline = Date.now() + timeoutMs;
    return new Promise((resolve, reject) => {
      this.cluster.stats({}, new Metadata(), { deadline }, (error, response) => {
        if (error) reject(error);
        else resolve(response);
      });
    });
  }

  close(): void {
    this.#endAttempt();
    this.keyValue.close();
  }

  #endAttempt(): void {
    this.#attempt?.cancelLookup();
    this.#attempt = undefined;
  }
}

function openServices(address: string, { login, tls }: Access, through?: string): Services {
  const options = login === undefined ? {} : sendLogin(login);
  const host = hostOf(address);
  const channelCredentials = tls === undefined ? credentials.createInsecure() : secure(host, tls);
  const keyValue = new KeyValueClient(through ?? address, channelCredentials, {
    ...channelOptions,
    // gRPC always sends a server name in TLS, and Node.js 26 refuses an IP address there.
    ...(isIP(host) > 0 ? { 'grpc.ssl_target_name_override': 'rdb.invalid' } : {}),
    ...(through === undefined ? {} : { 'grpc.http_connect_target': `dns:${address}` }),
    ...options,
  });
  const shared = { channelOverride: keyValue.getChannel(), ...options };
  return {
    keyValue,
    cluster: new ClusterClient(address, channelCredentials, shared),
    backup: new BackupClient(address, channelCredentials, shared),
    dialledHost: hostOf(through ?? address),
  };
}

const hostOf = (address: string): string => parseAddress(address)?.host ?? address;

function secure(host: string, tls: TlsOptions): ChannelCredentials {
  const context = createSecureContext(secureContextOptionsOf(tls));
  return credentials.createFromSecureContext(context, {
    checkServerIdentity: (_sentName, certificate) => nameCheckOf(tls)(host, certificate),
  });
}

/** Adds the name and the password to each call. */
function sendLogin(login: Login): Pick<ClientOptions, 'callInvocationTransformer'> {
  const authorization = formatAuthorization(login);
  return {
    callInvocationTransformer: (call) => {
      call.metadata.set('authorization', authorization);
      return call;
    },
  };
}
