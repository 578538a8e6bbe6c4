/**
 * The TCP sockets of this thread's clients, below TLS and HTTP/2. After an ordinary close, the kernel keeps
 * unread replies for minutes, and no process can free them. Only a reset frees them at once.
 */
import { fstatSync } from 'node:fs';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { type HandleRequest, peekHandle, type TcpHandle } from './private-handle.ts';

/** Has the object that serves a socket at the moment. */
export interface SocketOwner {
  readonly connection: { destroy(): void };
}

class ClientSockets {
  /** While this is true, each close of a socket is a reset. */
  resetsOnClose = false;
  /** By the inode of the socket. */
  readonly #owners = new Map<number, SocketOwner>();
  /** Their shutdown is unfinished. libuv refuses a reset then, and Node.js would never close them. */
  readonly #shutting = new WeakSet<object>();

  /** Call this before anything else takes over the accepted socket. */
  addSocket(socket: Socket, owner: SocketOwner): void {
    const handle = peekHandle(socket);
    if (handle?.reset === undefined || handle.fd === undefined || handle.fd < 0) return;
    const { close, reset } = handle;
    const inode = fstatSync(handle.fd).ino;
    this.#owners.set(inode, owner);
    this.#watchShutdown({ caller: handle, tcp: handle });
    // Streams, TLS and HTTP/2 also close sockets by themselves, and all of them end here.
    handle.close = (done) => {
      this.#owners.delete(inode);
      const isReset = this.resetsOnClose && !this.#shutting.has(handle);
      (isReset ? reset : close).call(handle, done);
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

  #watchShutdown({ caller, tcp }: { readonly caller: TcpHandle; readonly tcp: object }): void {
    const { shutdown } = caller;
    caller.shutdown = (request: HandleRequest) => {
      const { oncomplete } = request;
      request.oncomplete = (status) => {
        this.#shutting.delete(tcp);
        oncomplete?.call(request, status);
      };
      const status = shutdown.call(caller, request);
      if (status === 0) this.#shutting.add(tcp);
      return status;
    };
  }
}

export const clientSockets = new ClientSockets();
