import type { TLSSocket } from 'node:tls';
import { checkChain, readChain } from './check-chain.ts';
import { ensure } from './ensure.ts';
import { chainRecordsMax } from './limits.ts';
import { RecordKeys } from './record-keys.ts';
import { changeCipherRecord, encryptedRecord, handshakeRecord } from './record-types.ts';

const certificate = 11;

interface Sender {
  /** The label of its keys for the handshake of TLS 1.3, in the event `keylog`. */
  readonly secret: string;
  /** The types of the messages that can precede its chain, and of those that can replace it. */
  readonly before: readonly number[];
  readonly instead: readonly number[];
}

const senders: Readonly<Record<'client' | 'server', Sender>> = {
  // ClientHello; ClientKeyExchange and Finished.
  client: { secret: 'CLIENT_HANDSHAKE_TRAFFIC_SECRET', before: [1], instead: [16, 20] },
  // ServerHello, EncryptedExtensions and CertificateRequest. Only for TLS 1.3 without resumption.
  server: { secret: 'SERVER_HANDSHAKE_TRAFFIC_SECRET', before: [2, 8, 13], instead: [] },
};
const noBytes: Buffer = Buffer.alloc(0);

/**
 * Reads the handshake of the other side ahead of OpenSSL, in order to check its chain of certificates. OpenSSL parses only
 * complete messages, and accepts only one chain, soon after the hellos. Until then, the gate refuses everything that
 * it can't read, such as early data and compressed certificates.
 */
export class ChainGate {
  readonly #sender: Sender;
  /** The bytes of the incomplete record, and of the incomplete message. */
  #records = noBytes;
  #messages = noBytes;
  #recordsLeft = chainRecordsMax;
  #keys: RecordKeys | undefined;
  #isOpen = false;

  constructor(sender: keyof typeof senders) {
    this.#sender = senders[sender];
  }

  /** No chain can follow. */
  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Takes the next bytes of the sender, which can end anywhere. Returns whether OpenSSL may get them. */
  admitBytes(bytes: Buffer): boolean {
    try {
      if (!this.#isOpen) this.#readRecords(bytes);
      return true;
    } catch {
      return false;
    }
  }

  /** Takes the arguments of the event `keylog`. */
  addSecret(line: Buffer, socket: Pick<TLSSocket, 'getCipher'>): void {
    const [label, , hex = ''] = String(line).trim().split(' ');
    // TLS 1.2 logs this with the last message of the server. In a resumed session, that directly follows the hellos.
    if (label === 'CLIENT_RANDOM') this.#isOpen = true;
    if (label === this.#sender.secret) {
      this.#keys = new RecordKeys(socket.getCipher()?.standardName, Buffer.from(hex, 'hex'));
    }
  }

  #readRecords(bytes: Buffer): void {
    let rest: Buffer = Buffer.concat([this.#records, bytes]);
    while (!this.#isOpen && rest.length >= 5) {
      const end = 5 + rest.readUInt16BE(3);
      if (rest.length < end) break;
      ensure(this.#recordsLeft-- > 0);
      if (rest[0] !== changeCipherRecord) {
        this.#readMessages(this.#unwrapRecord(rest.subarray(0, end)));
      }
      rest = rest.subarray(end);
    }
    this.#records = this.#isOpen ? noBytes : copyAlone(rest);
  }

  #unwrapRecord(record: Buffer): Buffer {
    if (this.#keys === undefined) {
      ensure(record[0] === handshakeRecord);
      return record.subarray(5);
    }
    const content = this.#keys.openRecord(record);
    ensure(record[0] === encryptedRecord && content.at(-1) === handshakeRecord);
    return content.subarray(0, -1);
  }

  #readMessages(bytes: Buffer): void {
    let rest: Buffer = Buffer.concat([this.#messages, bytes]);
    while (!this.#isOpen && rest.length >= 4) {
      const type = rest.readUInt8(0);
      const end = 4 + rest.readUIntBE(1, 3);
      if (rest.length < end) break;
      const { before, instead } = this.#sender;
      ensure([...before, certificate, ...instead].includes(type));
      const isTls13 = this.#keys !== undefined;
      if (type === certificate) checkChain(readChain(rest.subarray(4, end), isTls13));
      this.#isOpen = !before.includes(type);
      rest = rest.subarray(end);
    }
    this.#messages = this.#isOpen ? noBytes : copyAlone(rest);
  }
}

/** A view, or a copy in the pool of `Buffer`, would keep more bytes alive while the handshake waits. */
const copyAlone = (bytes: Buffer): Buffer => Buffer.from(new Uint8Array(bytes).buffer);
