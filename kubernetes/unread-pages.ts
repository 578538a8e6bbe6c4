/**
 * After an ordinary close, the kernel keeps an unread page for minutes, and that counts for the container. So these
 * connections stay open until their client closes them or their deadline passes. Then they end with a reset.
 * A client that has read everything and closed its side doesn't notice that.
 */
import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { podPortLongAnswersMax, podPortUnreadBytesMax, podPortUnreadBytesMin } from './limits.ts';

interface PageConnection {
  readonly response: ServerResponse;
  /** Its socket, or the one below TLS. */
  readonly tcp: Socket;
}

export class UnreadPages {
  /** Bytes by TCP socket, the oldest first. */
  readonly #pages = new Map<Socket, number>();
  #bytes = 0;

  /** Call this before the page is sent. */
  addPage({ response, tcp }: PageConnection, bytes: number): void {
    if (bytes < podPortUnreadBytesMin || !response.req.socket.writable || tcp.destroyed) return;
    resetAtClose({ response, tcp });
    this.#pages.set(tcp, bytes);
    this.#bytes += bytes;
    tcp.once('close', () => this.#removePage(tcp));
    for (const oldest of this.#pages.keys()) {
      if (this.#bytes <= podPortUnreadBytesMax || this.#pages.size <= podPortLongAnswersMax) break;
      this.#removePage(oldest.destroy());
    }
  }

  #removePage(tcp: Socket): void {
    this.#bytes -= this.#pages.get(tcp) ?? 0;
    this.#pages.delete(tcp);
  }
}

function resetAtClose({ response, tcp }: PageConnection): void {
  const { socket } = response.req;
  // The flag of `resetAndDestroy` also applies if Node.js destroys the socket by itself.
  const setReset = (isOn: boolean) => Reflect.set(tcp, 'resetAndClosing', isOn);
  setReset(true);
  // The HTTP server then calls `destroySoon` after the answer.
  response.setHeader('connection', 'close');
  socket.destroySoon = () => void socket.end();
  const shutDown = socket._final;
  socket._final = (done) => {
    // libuv refuses a reset during a shutdown, and Node.js would then never close the socket.
    setReset(false);
    shutDown.call(socket, (error) => {
      setReset(true);
      done(error);
    });
  };
}
