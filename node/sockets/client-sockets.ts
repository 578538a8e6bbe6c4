/**
 * The TCP sockets of this thread's clients, below TLS and HTTP/2. After an ordinary close, the kernel keeps
 * unread replies for minutes, and no process can free them. Only a reset frees them at once.
 */
import { fstatSync } from 'node:fs';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { limits } from './limits.ts';
import { type HandleRequest, peekHandle, type TcpHandle } from './private-handle.ts';

/** Has the object that serves a socket at the moment. */
export interface SocketOwner {
  readonly connection: { destroy(): void };
}

class ClientSockets {
  /** While this is true, each close is a reset. After an orderly end, the client first gets time to read. */
  resetsOnClose = false;
  /** By the inode of the socket. */
  readonly #owners = new Map<number, SocketOwner>();
  /** By TCP handle. libuv refuses a reset during a shutdown, and Node.js would then never close the socket. */
  readonly #shutdowns = new WeakMap<object, 'running' | 'complete'>();
  /** Functions that close the sockets whose clients can still read their last replies, the oldest first. */
  readonly #lingering = new Set<() => void>();

  /** Call this before anything else takes over the accepted socket. */
  addSocket(socket: Socket, owner: SocketOwner): void {
    const handle = peekHandle(socket);
    if (handle?.reset === undefined || handle.fd === undefined || handle.fd < 0) return;
    const { close, reset } = handle;
    const inode = fstatSync(handle.fd).ino;
    this.#owners.set(inode, owner);
    this.#watchShutdown({ caller: handle, tcp: handle });
    const closeNow = (done: () => void): void => {
      const isReset = this.resetsOnClose && this.#shutdowns.get(handle) !== 'running';
      (isReset ? reset : close).call(handle, done);
    };
    // Streams, TLS and HTTP/2 also close sockets by themselves, and all of them end here.
    handle.close = (done) => {
      const isOrderly = this.#owners.delete(inode) && this.#shutdowns.get(handle) === 'complete';
      if (!isOrderly || !this.resetsOnClose) return closeNow(done);
      handle.readStop();
      this.#delayClose(inode, () => closeNow(() => undefined));
      setImmediate(done);
    };
  }

  /** Call this after a handshake, because TLS shuts its TCP socket down in native code. */
  addTls(socket: TLSSocket): void {
    const caller = Reflect.get(socket, '_handle') as (TcpHandle & { _parent?: object }) | null;
    if (caller?._parent !== undefined) this.#watchShutdown({ caller, tcp: caller._parent });
  }

  /** Returns false if this thread has no such socket, or has disconnected it before. */
  disconnectSocket(inode: number): boolean {
    const owner = this.#owners.get(inode);
    this.#owners.delete(inode);
    owner?.connection.destroy();
    return owner !== undefined;
  }

  #delayClose(inode: number, close: () => void): void {
    const destroy = (): void => {
      clearTimeout(timer);
      this.#lingering.delete(destroy);
      this.#owners.delete(inode);
      close();
    };
    const timer = setTimeout(destroy, limits.lingeringSocketMs).unref();
    this.#owners.set(inode, { connection: { destroy } });
    const [closeOldest] = this.#lingering.add(destroy);
    if (this.#lingering.size > limits.lingeringSocketsMax) closeOldest?.();
  }

  #watchShutdown({ caller, tcp }: { readonly caller: TcpHandle; readonly tcp: object }): void {
    const { shutdown } = caller;
    caller.shutdown = (request: HandleRequest) => {
      const { oncomplete } = request;
      request.oncomplete = (status) => {
        this.#shutdowns.set(tcp, 'complete');
        oncomplete?.call(request, status);
      };
      const status = shutdown.call(caller, request);
      if (status === 0) this.#shutdowns.set(tcp, 'running');
      return status;
    };
  }
}

export const clientSockets = new ClientSockets();
