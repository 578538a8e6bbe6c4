/**
 * Turns a socket into an authenticated peer. No other file in this folder reads bytes of an unknown
 * sender.
 *
 * dialer -> listener   opening:     step, nonce, number of proofs, a proof by each key, hello
 * listener -> dialer   answer:      step, nonce, proof, hello
 * dialer -> listener   conclusion:  step, proof
 *
 * Each of them is a frame: its length (4 bytes, big endian), then the bytes. The listener sends
 * nothing and parses no hello before it has seen a valid proof.
 *
 * With a TLS socket, the same happens inside of the TLS connection. A node doesn't know in advance
 * whether another one accepts TLS. So it begins without, and the answer contains that. Then the
 * dialer closes the connection before anything else was sent, and connects with TLS.
 */

import { randomBytes } from 'node:crypto';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import {
  PeerHello,
  type PeerRefusal,
  PeerRefusalReason,
} from '@r-db/proto/generated/rdb/v1/peer.ts';
import { peerKeysMax } from '@r-db/proto/limits.ts';
import { isProof, nonceBytes, proofBytes } from '@r-db/proto/peer-keys.ts';
import type { ByteSocket, SocketListener } from '../../sockets/byte-socket.ts';
import { openSocket } from '../../sockets/open-socket.ts';
import { limits } from './limits.ts';
import { helloOf, type PeerIdentity, refusalOf } from './peer-hello.ts';
import { proveOpening, proveTranscript, step, type Transcript } from './peer-proofs.ts';

const headerBytes = 4;
const nothing = Buffer.alloc(0);
const bindingLabel = 'EXPORTER-r_db-peers';
const bindingBytes = 32;
/**
 * Offsets of the parts of a frame. If a part is missing, it is short or empty, so no proof matches.
 */
const nonceAt = 1;
const countAt = nonceAt + nonceBytes;
const answerProofAt = nonceAt + nonceBytes;

/** A node that has proven the key of the cluster, with the connection to it. */
export interface AuthenticatedPeer {
  readonly socket: ByteSocket;
  readonly hello: PeerHello;
  /** The key that both sides have used. */
  readonly key: Buffer;
  readonly usesTls: boolean;
}

export interface IntroductionOptions {
  /** The socket must be paused. It can still be connecting, also with TLS if this side dials. */
  readonly socket: Socket;
  /** Whether this node accepts TLS from others. */
  readonly acceptsTls: boolean;
  readonly self: PeerIdentity;
  /** Keys of the cluster, newest first. */
  readonly keys: readonly Buffer[];
  /** The node that was dialed. Undefined: this side accepted the connection. */
  readonly dialed: string | undefined;
  /** Takes over the connection. Returns the listener that gets its bytes from now on. */
  readonly onPeer: (peer: AuthenticatedPeer, introduction: Introduction) => SocketListener;
  /** Called instead if the dialed node accepts TLS, and this connection doesn't use it. */
  readonly onTlsOffered?: () => void;
  /**
   * Called once, unless `onPeer` is called. `refusal`: the reason why this node rejects the other
   * side.
   */
  readonly onFailed: (
    introduction: Introduction,
    error: NodeJS.ErrnoException | undefined,
    refusal: PeerRefusal | undefined,
  ) => void;
}

export class Introduction {
  readonly dialed: string | undefined;
  /** IP address of the other side. Empty while the socket is connecting. */
  readonly address: string;
  readonly #options: IntroductionOptions;
  readonly #nonce = randomBytes(nonceBytes);
  readonly #hello: Uint8Array;
  #socket: ByteSocket | undefined;
  #binding: readonly Buffer[] = [];
  /** Gets the bytes after the introduction. */
  #next: SocketListener | undefined;
  #held = nothing;
  /** The conclusion that the listener expects after its answer. */
  #expected: { readonly conclusion: Buffer; readonly peer: AuthenticatedPeer } | undefined;
  #isOver = false;

  constructor(options: IntroductionOptions) {
    const { socket, self, dialed, acceptsTls } = options;
    this.#options = options;
    this.dialed = dialed;
    this.address = socket.remoteAddress ?? '';
    this.#hello = PeerHello.encode(helloOf(self, dialed ?? '', acceptsTls)).finish();
    const isDialingTls = dialed !== undefined && isSecure(socket);
    if (!socket.connecting && !isDialingTls) {
      this.#open(socket);
      return;
    }
    const onError = (error: NodeJS.ErrnoException): void => this.#fail({ error });
    socket.once('error', onError);
    socket.once(isDialingTls ? 'secureConnect' : 'connect', () => {
      if (this.#isOver) return;
      socket.off('error', onError);
      this.#open(socket);
    });
  }

  /**
   * The other side has sent a valid proof. It can be a recorded one, until the conclusion arrives.
   */
  get hasProof(): boolean {
    return this.#expected !== undefined;
  }

  /** Aborts an introduction that has not finished. */
  close(refusal?: PeerRefusal): void {
    this.#fail({ refusal });
  }

  #open(socket: Socket): void {
    socket.setNoDelay(true);
    if (isSecure(socket)) {
      this.#binding = [socket.exportKeyingMaterial(bindingBytes, bindingLabel, nothing)];
    }
    const listener: SocketListener = {
      received: (bytes) => {
        if (this.#next === undefined) this.#received(bytes);
        else this.#next.received(bytes);
      },
      sent: () => this.#next?.sent(),
      ended: () => {
        if (this.#next === undefined) this.#fail({ refusal: this.#refusalOfSilence() });
        else this.#next.ended();
      },
      closed: (error) => {
        if (this.#next === undefined) this.#fail({ error });
        else this.#next.closed(error);
      },
    };
    this.#socket = openSocket(socket, listener);
    if (this.dialed !== undefined) this.#sendOpening();
  }

  #received(bytes: Uint8Array): void {
    this.#held = Buffer.concat([this.#held, bytes]);
    while (!this.#isOver && this.#held.length >= headerBytes) {
      const end = headerBytes + this.#held.readUInt32BE();
      if (end > limits.helloBytesMax) {
        this.#fail({ refusal: noKey(`${this.#other} speaks another protocol`) });
        return;
      }
      if (end > this.#held.length) return;
      const frame = this.#held.subarray(headerBytes, end);
      this.#held = this.#held.subarray(end);
      this.#frame(frame);
    }
    if (!this.#isOver) return;
    const rest = this.#held;
    this.#held = nothing;
    if (rest.length > 0) this.#next?.received(rest);
  }

  #frame(frame: Buffer): void {
    if (this.dialed !== undefined) this.#readAnswer(frame);
    else if (this.#expected === undefined) this.#readOpening(frame);
    else this.#readConclusion(frame, this.#expected);
  }

  #sendOpening(): void {
    const { keys } = this.#options;
    const proofs = keys.map((key) => proveOpening(key, this.#nonce, this.#hello, this.#binding));
    this.#send(step.opening, this.#nonce, Buffer.of(keys.length), ...proofs, this.#hello);
  }

  /** The listener calls this. */
  #readOpening(frame: Buffer): void {
    const dialerNonce = frame.subarray(nonceAt, countAt);
    const count = Math.min(frame[countAt] ?? 0, peerKeysMax);
    const proofs = Array.from({ length: count }, (_, index) => {
      const at = countAt + 1 + index * proofBytes;
      return frame.subarray(at, at + proofBytes);
    });
    const dialerHello = frame.subarray(countAt + 1 + count * proofBytes);
    const key = this.#options.keys.find((one) => {
      const expected = proveOpening(one, dialerNonce, dialerHello, this.#binding);
      return proofs.some((proof) => isProof(proof, expected));
    });
    if (frame[0] !== step.opening || key === undefined) {
      this.#fail({ refusal: noKey(`${this.#other} does not have the key of this cluster`) });
      return;
    }
    const [listenerNonce, listenerHello] = [this.#nonce, this.#hello];
    const binding = this.#binding;
    const transcript = { dialerNonce, dialerHello, listenerNonce, listenerHello, binding };
    const answer = proveTranscript(key, 'answer', transcript);
    this.#send(step.answer, listenerNonce, answer, listenerHello);
    const peer = this.#peerOf(dialerHello, key);
    if (peer === undefined) return;
    this.#expected = { conclusion: proveTranscript(key, 'conclusion', transcript), peer };
  }

  /** The dialer calls this. */
  #readAnswer(frame: Buffer): void {
    const listenerNonce = frame.subarray(nonceAt, answerProofAt);
    const proof = frame.subarray(answerProofAt, answerProofAt + proofBytes);
    const listenerHello = frame.subarray(answerProofAt + proofBytes);
    const [dialerNonce, dialerHello] = [this.#nonce, this.#hello];
    const transcript: Transcript = {
      ...{ dialerNonce, dialerHello, listenerNonce, listenerHello },
      binding: this.#binding,
    };
    const key = this.#options.keys.find((one) =>
      isProof(proof, proveTranscript(one, 'answer', transcript)),
    );
    if (frame[0] !== step.answer || key === undefined) {
      this.#fail({ refusal: noKey(`${this.#other} does not have the key of this cluster`) });
      return;
    }
    const peer = this.#peerOf(listenerHello, key);
    if (peer === undefined) return;
    const { onTlsOffered } = this.#options;
    if (peer.hello.acceptsTls && this.#binding.length === 0 && onTlsOffered !== undefined) {
      this.#isOver = true;
      peer.socket.destroy();
      onTlsOffered();
      return;
    }
    this.#send(step.conclusion, proveTranscript(key, 'conclusion', transcript));
    this.#handOver(peer);
  }

  /** The listener calls this. */
  #readConclusion(
    frame: Buffer,
    { conclusion, peer }: { readonly conclusion: Buffer; readonly peer: AuthenticatedPeer },
  ): void {
    if (frame[0] === step.conclusion && isProof(frame.subarray(1), conclusion)) {
      this.#handOver(peer);
    } else {
      this.#fail({ refusal: noKey(`${this.#other} repeats a recorded introduction`) });
    }
  }

  /**
   * Returns undefined if the peer was rejected. Both sides compare the hellos, so both know the
   * reason.
   */
  #peerOf(bytes: Uint8Array, key: Buffer): AuthenticatedPeer | undefined {
    let hello: PeerHello;
    try {
      hello = PeerHello.decode(bytes);
    } catch {
      const message = `${this.#other} has sent a hello that can't be read`;
      this.#fail({ refusal: { reason: PeerRefusalReason.BROKEN, message } });
      return undefined;
    }
    const refusal = refusalOf(this.#options.self, hello, this.dialed);
    if (refusal === undefined) {
      const usesTls = this.#binding.length > 0;
      return { socket: this.#socket as ByteSocket, hello, key, usesTls };
    }
    this.#fail({ refusal });
    return undefined;
  }

  #handOver(peer: AuthenticatedPeer): void {
    this.#isOver = true;
    this.#next = this.#options.onPeer(peer, this);
  }

  #send(kind: number, ...parts: readonly Uint8Array[]): void {
    const bytes = Buffer.concat([Buffer.alloc(headerBytes), Buffer.of(kind), ...parts]);
    bytes.writeUInt32BE(bytes.length - headerBytes);
    this.#socket?.write(bytes);
  }

  /** A listener that accepts none of the proofs closes the connection without a message. */
  #refusalOfSilence(): PeerRefusal | undefined {
    if (this.dialed === undefined) return undefined;
    return noKey(
      `${this.dialed} closed the connection: a node is overloaded, or it is shutting down, or has another RDB_PEER_KEY`,
    );
  }

  get #other(): string {
    if (this.dialed !== undefined) return `the process that listens for ${this.dialed}`;
    // The kernel has no address for a connection that was reset.
    return this.address || 'a stranger that has left already';
  }

  #fail({
    error,
    refusal,
  }: {
    error?: Error | undefined;
    refusal?: PeerRefusal | undefined;
  }): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#held = nothing;
    // The kernel still sends the bytes that it already has.
    const socket = this.#socket ?? this.#options.socket;
    socket.destroy();
    this.#options.onFailed(this, error, refusal);
  }
}

function isSecure(socket: Socket): socket is TLSSocket {
  return 'encrypted' in socket;
}

function noKey(message: string): PeerRefusal {
  return { reason: PeerRefusalReason.KEY, message };
}
