/** Messages between the agent in the main thread and the `ShardHost` in the replication home. */

import type { MessagePort } from 'node:worker_threads';
import type { ReplicaState } from '@r-db/proto/node-replicas.ts';
import { unreachable } from '@r-db/proto/unreachable.ts';
import type { ShardHost } from './shard-host.ts';
import type { ShardReport } from './shard-reports.ts';

/** Travels to the thread: `workerData`, both ports in the transfer list (`linkPorts`). */
export interface HostLink {
  /** The agent serves a LeaseStore to the thread over this port. */
  readonly leases: MessagePort;
  /** The agent sends orders, and the host sends reports. */
  readonly orders: MessagePort;
}

export const linkPorts = ({ leases, orders }: HostLink): MessagePort[] => [leases, orders];

export type Order =
  /**
   * The node has its Lease and can begin to lead. `ended` lists earlier starts of this very pod.
   */
  | { readonly kind: 'start'; readonly ended: readonly string[] }
  | { readonly kind: 'shutdown' }
  /** The host answers with `replicas` and the same number. */
  | { readonly kind: 'report-replicas'; readonly question: number };

/** The state of a replica, as the leader on this node knows it. */
export interface FollowerState {
  readonly shard: number;
  readonly node: string;
  /** Log entries that the replica lacks. Undefined: not known yet. */
  readonly lagEntries: number | undefined;
}

export type FromHost =
  | { readonly kind: 'report'; readonly report: ShardReport }
  /** The host has accepted its volume, and knows the stored copies. */
  | { readonly kind: 'volume-open' }
  /** The replicas that this node holds at this moment. */
  | {
      readonly kind: 'replicas';
      readonly question: number;
      readonly replicas: readonly ReplicaState[];
      readonly followers: readonly FollowerState[];
      readonly connectedNodes: readonly string[];
    }
  /**
   * All shards have stopped. This node has handed over or left every shard where that was possible.
   */
  | { readonly kind: 'stopped' };

export interface FollowOrdersOptions {
  readonly link: HostLink;
  readonly host: Pick<
    ShardHost,
    'start' | 'volumeOpened' | 'shutdown' | 'replicas' | 'followers' | 'network'
  >;
  /** Opens the port for other nodes. */
  readonly startServers: () => void;
}

/** Carries out the orders of the agent. The caller passes on the host's reports (`sendReport`). */
export function followOrders({ link, host, startServers: listen }: FollowOrdersOptions): void {
  const send = (message: FromHost): void => link.orders.postMessage(message);
  let isShutDown = false;
  void host.volumeOpened.then(() => send({ kind: 'volume-open' }));
  link.orders.on('message', (order: Order) => {
    switch (order.kind) {
      case 'start':
        if (isShutDown) return;
        listen();
        host.start(order.ended);
        return;
      case 'report-replicas': {
        const { question } = order;
        send({
          kind: 'replicas',
          question,
          replicas: host.replicas(),
          followers: host.followers(),
          connectedNodes: host.network?.links.map(({ node }) => node) ?? [],
        });
        return;
      }
      case 'shutdown':
        isShutDown = true;
        void host.shutdown().then(() => send({ kind: 'stopped' }));
        return;
      default:
        unreachable(order);
    }
  });
}

export function sendReport({ orders }: HostLink, report: ShardReport): void {
  orders.postMessage({ kind: 'report', report } satisfies FromHost);
}
