/** Encodes messages for subscribers, once for each version of the protocol. */
import { serverLimits } from '../../runtime/limits.ts';
import type { LocalPublication } from './subscriptions.ts';

/**
 * A whole message. It has one part if it is short. Otherwise all clients that get the message share the memory of its
 * channel and its text, so the parts never change.
 */
export type PushFrame = readonly Uint8Array[];

/** The bytes of the channel, for the frames of all patterns. An entry ends with its publication. */
const encodedChannels = new WeakMap<LocalPublication, Uint8Array>();

/** A message as the subscribers of a channel get it, or those of a pattern. */
export class PushFrames {
  /** Bytes of the pattern, the channel and the text. */
  readonly bytes: number;
  readonly #publication: LocalPublication;
  readonly #pattern: string | undefined;
  #resp2: PushFrame | undefined;
  #resp3: PushFrame | undefined;

  constructor(publication: LocalPublication, pattern?: string) {
    this.bytes = (pattern?.length ?? 0) + publication.channel.length + publication.message.length;
    this.#publication = publication;
    this.#pattern = pattern;
  }

  for(protocol: 2 | 3): PushFrame {
    if (protocol === 3) {
      this.#resp3 ??= this.#encode('>');
      return this.#resp3;
    }
    this.#resp2 ??= this.#encode('*');
    return this.#resp2;
  }

  #encode(type: '>' | '*'): PushFrame {
    const publication = this.#publication;
    const { channel, message, isSharded, isForMonitors } = publication;
    // The message already is a reply.
    if (isForMonitors === true) return [message];
    const pattern = this.#pattern;
    const words =
      pattern === undefined ? [isSharded ? 'smessage' : 'message'] : ['pmessage', pattern];
    const texts = words.map((word) => `$${word.length}\r\n${word}\r\n`).join('');
    const head = `${type}${words.length + 2}\r\n${texts}$${channel.length}\r\n`;
    const middle = `\r\n$${message.length}\r\n`;
    if (channel.length >= serverLimits.sharedPushBytesMin) {
      const name = encodedChannels.get(publication) ?? encodeText(channel);
      encodedChannels.set(publication, name);
      return [encodeText(head), name, encodeText(middle), message, lineEnd];
    }
    const parts = [encodeText(head + channel + middle), message, lineEnd];
    return this.bytes < serverLimits.sharedPushBytesMin ? [Buffer.concat(parts)] : parts;
  }
}

const encodeText = (text: string): Buffer => Buffer.from(text, 'latin1');

const lineEnd = Buffer.from('\r\n');
