/**
 * Checks the message ClientHello (RFC 8446, section 4.1.2) before OpenSSL gets it. OpenSSL accepts 128 KiB, and turns
 * its lists into objects that are fifty times as large. They stay until the connection closes. Node.js has no option against that.
 */
import { encryptedRecord, handshakeRecord } from '@r-db/tls/record-types.ts';
import { limits } from './limits.ts';

const clientHello = 1;
const supportedGroups = 10;
const keyShare = 51;
/** OpenSSL makes no objects of these extensions: server name, padding, ticket, pre-shared key, encrypted hello. */
const opaqueExtensions: ReadonlySet<number> = new Set([0, 21, 35, 41, 0xfe0d, keyShare]);

/** The groups for the key exchange, with their numbers. They are the default ones of OpenSSL 3.5. */
export const keyGroups = {
  X25519MLKEM768: 0x11ec,
  X25519: 29,
  secp256r1: 23,
  X448: 30,
  secp384r1: 24,
  secp521r1: 25,
  ffdhe2048: 256,
  ffdhe3072: 257,
};

/**
 * `retried`: the hello has no key of `keyGroups`, so the server asks for a second one.
 * `costly`: it is final, but offers no fast group. In TLS 1.2, the client's next message can then take 10 ms.
 */
export type HelloState = 'incomplete' | 'refused' | 'retried' | 'costly' | 'final';

/** Returns the state of the last hello in the first bytes of a connection. They can end anywhere. */
export function checkHellos(bytes: Buffer): HelloState {
  let messages = joinHandshakeRecords(bytes);
  if (messages === undefined) return 'refused';
  for (;;) {
    if (messages.length < 4) return 'incomplete';
    const end: number = 4 + messages.readUIntBE(1, 3);
    if (messages[0] !== clientHello || end > limits.helloBytesMax) return 'refused';
    if (messages.length < end) return 'incomplete';
    const state = checkHello(messages.subarray(4, end));
    if (messages.length === end) return state;
    // A client must await the answer to its final hello.
    if (state !== 'retried') return 'refused';
    messages = messages.subarray(end);
  }
}

export function hasEncryptedRecord(bytes: Buffer): boolean {
  for (let at = 0; at + 5 <= bytes.length; at += 5 + bytes.readUInt16BE(at + 3)) {
    if (bytes[at] === encryptedRecord) return true;
  }
  return false;
}

/** Returns undefined if the records are too many or invalid. */
function joinHandshakeRecords(bytes: Buffer): Buffer | undefined {
  const parts: Buffer[] = [];
  for (let at = 0, records = 1; at + 5 <= bytes.length; records++) {
    if (records > limits.helloRecordsMax || bytes[at + 1] !== 3) return undefined;
    const end = at + 5 + bytes.readUInt16BE(at + 3);
    if (bytes[at] === handshakeRecord) parts.push(bytes.subarray(at + 5, end));
    at = end;
  }
  return Buffer.concat(parts);
}

function checkHello(body: Buffer): HelloState {
  // The version and the random number come first. Then come the session, the ciphers and the compression methods.
  let at = 34;
  for (const width of [1, 2, 1]) {
    if (at + width > body.length) return 'refused';
    at += width + body.readUIntBE(at, width);
  }
  let listBytes = body.length;
  let state: HelloState = 'final';
  for (const { type, data } of readEntries(body.subarray(at))) {
    if (opaqueExtensions.has(type)) listBytes -= data.length;
    if (type === keyShare && !hasKnownKey(data)) state = 'retried';
    if (type === supportedGroups && state === 'final' && !hasFastGroup(data)) state = 'costly';
  }
  return listBytes > limits.helloListBytesMax ? 'refused' : state;
}

const groupNumbers: ReadonlySet<number> = new Set(Object.values(keyGroups));

function hasKnownKey(list: Buffer): boolean {
  const keys = readEntries(list).take(limits.helloKeysMax);
  return keys.some(({ type }) => groupNumbers.has(type));
}

function hasFastGroup(list: Buffer): boolean {
  for (let at = 2; at + 2 <= list.length; at += 2) {
    const group = list.readUInt16BE(at);
    if (group === keyGroups.X25519 || group === keyGroups.secp256r1) return true;
  }
  return false;
}

interface Entry {
  readonly type: number;
  readonly data: Buffer;
}

/** Reads a list of extensions or keys. OpenSSL rejects a list whose lengths don't agree. */
function* readEntries(list: Buffer): Generator<Entry> {
  for (let at = 2; at + 4 <= list.length;) {
    const end = at + 4 + list.readUInt16BE(at + 2);
    yield { type: list.readUInt16BE(at), data: list.subarray(at + 4, end) };
    at = end;
  }
}
