/** Shows frames between nodes in a trace. */

import { messageText } from '../replication/core/message-text.ts';
import { FrameReader } from '../replication/peers/frame-reader.ts';
import { limits } from '../replication/peers/limits.ts';
import { readFrame } from '../replication/peers/peer-frames.ts';
import type { Process } from './simulated-process.ts';

const printed = (text: string): string => text.replace(/[^\x20-\x7e]+/g, '~');

export function frameText({ self }: Process, bytes: Uint8Array): string {
  const texts: string[] = [];
  const context = {
    self,
    write: () => new Uint8Array(0),
    read: () => undefined,
    freeBytes: () => 0,
  };
  const reader = new FrameReader(limits.frameBytesMax, (frame) =>
    readFrame(frame, self, context, {
      heartbeat: ({ number }) => texts.push(`heartbeat ${number}`),
      heartbeatAnswer: ({ number, refused }) =>
        texts.push(`answer ${number}${refused.length > 0 ? ` ${JSON.stringify(refused)}` : ''}`),
      message: ({ shard, message }) => texts.push(`${shard}: ${printed(messageText(message))}`),
      leave: (incarnation) => texts.push(`leave ${incarnation}`),
      refusal: ({ message }) => texts.push(`refusal: ${message}`),
      request: (number, { shard }) => texts.push(`request ${number} for ${shard}`),
      answer: (number, { outcome }) => texts.push(`request ${number}: ${outcome}`),
      publication: ({ channel }) => texts.push(`message for ${channel}`),
      piece: ({ length }) => texts.push(`piece of ${length} bytes`),
      receipt: (confirmed) => texts.push(`receipt for ${confirmed} bytes`),
    }),
  );
  reader.readChunk(bytes);
  return texts.join('; ');
}
