/** Decides which connections and tunnels get one of the limited places of the gRPC port. */
import type { Http2Session } from 'node:http2';
import type { Socket } from 'node:net';
import { ConnectionsByAddress } from '../access/connections-by-address.ts';
import { endedSessionMs, tunnelsShare } from './limits.ts';

/** The same for a socket, for TLS on it, and for its HTTP/2 session. */
type Peer = Pick<Socket, 'remoteAddress' | 'remotePort' | 'localAddress'>;

export interface PlacesOptions {
  readonly connectionsMax: number;
  /** The places that a tunnel needs in addition to that of its connection. */
  readonly perTunnel: number;
  readonly countTunnels: () => number;
  readonly needsLogin: () => boolean;
}

export class ConnectionPlaces {
  readonly #options: PlacesOptions;
  readonly #open = new Map<string, Socket>();
  readonly #sessions = new Map<string, { readonly session: Http2Session; endedMs?: number }>();
  readonly #waiting = new ConnectionsByAddress<string>();

  constructor(options: PlacesOptions) {
    this.#options = options;
  }

  get connections(): number {
    return this.#open.size;
  }

  /** Returns false if there is no place for a new connection. */
  admitConnection(socket: Socket): boolean {
    const name = nameOf(socket);
    // The client has already reset the connection.
    if (socket.remoteAddress === undefined) return false;
    // An earlier connection from the same port has ended, even if its socket has not noticed that.
    this.#close(name);
    if (!this.#makeRoom(1)) return false;
    this.#open.set(name, socket);
    if (this.#options.needsLogin()) this.#waiting.add(name, socket.remoteAddress);
    socket.once('close', () => {
      if (this.#open.get(name) === socket) this.#close(name);
    });
    return true;
  }

  /** Returns false if the connection can't become a tunnel. This node never sees the login in a tunnel. */
  admitTunnel(peer: Peer): boolean {
    const { connectionsMax, perTunnel, countTunnels } = this.#options;
    if ((countTunnels() + 1) * (perTunnel + 1) > connectionsMax * tunnelsShare) return false;
    this.keepPlace(peer);
    return this.#makeRoom(perTunnel);
  }

  /** Called after a login. From now on, the connection does not give way to others. */
  keepPlace(peer: Peer): void {
    this.#waiting.delete(nameOf(peer));
  }

  /** Closes all connections of an address that have not logged in. */
  closeStrangers(address: string): void {
    for (const name of this.#waiting.ofAddress(address)) this.#close(name);
  }

  /** Returns the accepted socket, or undefined if it is closed. */
  findSocket(peer: Peer): Socket | undefined {
    return this.#open.get(nameOf(peer));
  }

  watchSession(session: Http2Session): void {
    const name = nameOf(session.socket);
    if (this.#open.has(name)) this.#sessions.set(name, { session });
  }

  /**
   * Closes the sockets of sessions that have ended. Node.js waits without a limit for the client's end, and for its own
   * last write. With TLS, that write can stay incomplete after a reset, and the session emits no event.
   */
  closeEnded(nowMs: number): void {
    for (const [name, watched] of this.#sessions) {
      if (!watched.session.destroyed) continue;
      watched.endedMs ??= nowMs;
      if (nowMs - watched.endedMs >= endedSessionMs) this.#close(name);
    }
  }

  #makeRoom(places: number): boolean {
    const { connectionsMax, perTunnel, countTunnels, needsLogin } = this.#options;
    while (this.#open.size + countTunnels() * perTunnel + places > connectionsMax) {
      const name = needsLogin() ? this.#waiting.takeLeastWanted() : undefined;
      if (name === undefined) return false;
      this.#close(name);
    }
    return true;
  }

  #close(name: string): void {
    this.#open.get(name)?.destroy();
    this.#open.delete(name);
    this.#sessions.delete(name);
    this.#waiting.delete(name);
  }
}

const nameOf = ({ remoteAddress, remotePort, localAddress }: Peer): string =>
  `${remoteAddress} ${remotePort} ${localAddress}`;
