import type { TLSSocket } from 'node:tls';
import { checkChain } from './check-chain.ts';
import { ensure } from './ensure.ts';
import { chainRecordsMax } from './limits.ts';
import { RecordKeys } from './record-keys.ts';
import { changeCipherRecord, encryptedRecord, handshakeRecord } from './record-types.ts';

const clientHello = 1;
const certificate = 11;
/** Without a chain, ClientKeyExchange (16) or Finished (20) follows the hellos. */
const knownMessages: ReadonlySet<number> = new Set([clientHello, certificate, 16, 20]);
const noBytes: Buffer = Buffer.alloc(0);

/**
 * Reads a client's handshake ahead of OpenSSL, in order to check its chain of certificates. OpenSSL parses only
 * complete messages, and accepts a chain only directly after the hellos. Until then, the gate refuses everything that
 * it can't read, such as early data and compressed certificates.
 */
export class ChainGate {
  /** The bytes of the incomplete record, and of the incomplete message. */
  #records = noBytes;
  #messages = noBytes;
  #recordsLeft = chainRecordsMax;
  #keys: RecordKeys | undefined;
  /** No chain can follow. */
  #isOpen = false;

  /** Takes the next bytes of the client, which can end anywhere. Returns whether OpenSSL may get them. */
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
    if (label === 'CLIENT_HANDSHAKE_TRAFFIC_SECRET') {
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
      ensure(knownMessages.has(type));
      if (type === certificate) checkChain(rest.subarray(4, end), this.#keys !== undefined);
      this.#isOpen = type !== clientHello;
      rest = rest.subarray(end);
    }
    this.#messages = this.#isOpen ? noBytes : copyAlone(rest);
  }
}

/** A view, or a copy in the pool of `Buffer`, would keep more bytes alive while the handshake waits. */
const copyAlone = (bytes: Buffer): Buffer => Buffer.from(new Uint8Array(bytes).buffer);
