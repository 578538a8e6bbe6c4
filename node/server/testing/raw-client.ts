/** A client that sends exactly the bytes that a test passes. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { ReceivedBytes } from './received-bytes.ts';

export class RawClient implements AsyncDisposable {
  readonly socket: Socket;
  readonly #received = new ReceivedBytes();
  #ended = false;
  #wake: (() => void) | undefined;

  private constructor(socket: Socket) {
    this.socket = socket;
    socket.on('data', (chunk: Buffer) => {
      this.#received.append(chunk);
      this.#wake?.();
    });
    for (const event of ['end', 'close', 'error']) {
      socket.on(event, () => {
        this.#ended = true;
        this.#wake?.();
      });
    }
  }

  static async connect(port: number): Promise<RawClient> {
    const socket = connect({ port, host: '127.0.0.1', allowHalfOpen: true, noDelay: true });
    await once(socket, 'connect');
    return new RawClient(socket);
  }

  send(bytes: string | Uint8Array): this {
    this.socket.write(typeof bytes === 'string' ? Buffer.from(bytes, 'latin1') : bytes);
    return this;
  }

  /** Sends a command as an array of bulk strings. */
  command(...words: readonly (string | Uint8Array)[]): this {
    return this.send(encode(words));
  }

  /** Reads exactly `length` bytes as Latin-1. Throws if the connection ends before that. */
  async read(length: number): Promise<string> {
    while (this.#received.length < length) await this.#receiveMore();
    return this.#received.takeText(length);
  }

  /** Reads one line, and returns it without its end. */
  async line(): Promise<string> {
    while (this.#received.lineLength() < 0) await this.#receiveMore();
    return this.#received.takeText(this.#received.lineLength()).slice(0, -2);
  }

  /** Reads until the server closes its side. */
  async rest(): Promise<string> {
    await this.#until(() => this.#ended);
    return await this.read(this.#received.length);
  }

  /** Sends a command. Throws as soon as the reply differs, also if it is shorter. */
  async expect(words: readonly (string | Uint8Array)[], reply: string): Promise<void> {
    this.command(...words);
    const wanted = Buffer.from(reply, 'latin1');
    let equalBytes = 0;
    const canBeReply = () => {
      const length = Math.min(this.#received.length, wanted.length);
      const added = this.#received.view().subarray(equalBytes, length);
      if (added.equals(wanted.subarray(equalBytes, length))) equalBytes = length;
      return equalBytes === length;
    };
    await this.#until(() => this.#received.length >= wanted.length || !canBeReply());
    if (this.#received.length < wanted.length || !canBeReply()) {
      const found = this.#received.view().toString('latin1');
      throw new Error(
        `${words.join(' ')}: ${JSON.stringify(found)} instead of ${JSON.stringify(reply)}`,
      );
    }
    await this.read(wanted.length);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.socket.destroy();
  }

  async #receiveMore(): Promise<void> {
    if (this.#ended) {
      throw new Error(`ended after ${JSON.stringify(this.#received.view().toString('latin1'))}`);
    }
    await this.#nextEvent();
  }

  async #until(done: () => boolean): Promise<void> {
    while (!done() && !this.#ended) await this.#nextEvent();
  }

  #nextEvent(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }
}

export function encode(words: readonly (string | Uint8Array)[]): Buffer {
  let command = `*${words.length}\r\n`;
  for (const word of words) {
    const text = typeof word === 'string' ? word : Buffer.from(word).toString('latin1');
    command += `$${text.length}\r\n${text}\r\n`;
  }
  return Buffer.from(command, 'latin1');
}
