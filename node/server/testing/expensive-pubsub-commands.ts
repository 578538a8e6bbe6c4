/** The most expensive known arguments of the Pub/Sub commands, for `expensive-commands.ts`. */
import {
  all,
  argumentsMax,
  keys,
  listen,
  mebibytes,
  one,
  pipeline,
  stars,
} from './example-builders.ts';
import { encode } from './raw-client.ts';

const channels = keys(1000, ':channel');
const allChannels = keys(argumentsMax, ':channel');
/** Each match of a pattern takes long. */
const slowPatterns = Array.from({ length: 500 }, (_, index) => `${'*a'.repeat(50)}${index}`);

export const expensivePubsub: Readonly<Record<string, () => Buffer>> = {
  PUBLISH: all(
    listen,
    one('PSUBSCRIBE', ...slowPatterns),
    pipeline(100, (key) => ['PUBLISH', `${'a'.repeat(200)}${key}`, 'x']),
    one('PUNSUBSCRIBE'),
    one('SUBSCRIBE', 'news'),
    pipeline(20_000, () => ['PUBLISH', 'news', 'message']),
    one('PUBLISH', 'news', mebibytes(8)),
    one('PUBLISH', 'a'.repeat(60_000), mebibytes(8)),
    // The last messages can follow the reply to the next command.
    one('UNSUBSCRIBE'),
  ),
  SUBSCRIBE: all(listen, () => encode(['SUBSCRIBE', ...Array(6).fill(allChannels).flat()])),
  UNSUBSCRIBE: all(
    listen,
    () => encode(['SUBSCRIBE', ...allChannels]),
    pipeline(1000, () => ['UNSUBSCRIBE', 'nosuch']),
    one('UNSUBSCRIBE'),
  ),
  PSUBSCRIBE: all(listen, () => encode(['PSUBSCRIBE', ...allChannels])),
  PUNSUBSCRIBE: all(listen, () => encode(['PSUBSCRIBE', ...allChannels]), one('PUNSUBSCRIBE')),
  SPUBLISH: all(
    listen,
    one('SSUBSCRIBE', 'news'),
    pipeline(10_000, () => ['SPUBLISH', 'news', 'message']),
    one('SUNSUBSCRIBE'),
  ),
  SSUBSCRIBE: all(listen, () => encode(['SSUBSCRIBE', ...channels])),
  SUNSUBSCRIBE: all(listen, () => encode(['SSUBSCRIBE', ...channels]), one('SUNSUBSCRIBE')),
  'PUBSUB CHANNELS': all(
    listen,
    () => encode(['SUBSCRIBE', ...allChannels]),
    pipeline(10, () => ['PUBSUB', 'CHANNELS', stars]),
    one('PUBSUB', 'CHANNELS'),
  ),
  'PUBSUB NUMSUB': () => encode(['PUBSUB', 'NUMSUB', ...channels]),
  'PUBSUB NUMPAT': pipeline(1000, () => ['PUBSUB', 'NUMPAT']),
  'PUBSUB SHARDCHANNELS': pipeline(1000, () => ['PUBSUB', 'SHARDCHANNELS']),
  'PUBSUB SHARDNUMSUB': () => encode(['PUBSUB', 'SHARDNUMSUB', ...channels]),
};
