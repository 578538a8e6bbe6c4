/**
 * Keeps a call counted while the node works on it. A client can cancel a call at once, but its request still waits for a
 * turn, a shard or a commit.
 */
import type { ServerHttp2Stream } from 'node:http2';
import type { Metadata } from '@grpc/grpc-js';
import type { CallShare } from './call-memory.ts';

const shareKey = Symbol('share');
type Marked<Part> = Part & { [shareKey]?: CallShare };

/** The metadata is the only object that grpc-js gives to both interceptors and handlers. */
interface Call {
  readonly metadata?: Marked<Metadata>;
}

export function attachShare(part: Marked<Metadata | ServerHttp2Stream>, share: CallShare): void {
  part[shareKey] = share;
}

/** False: the call was refused. */
export function hasShare(stream: Marked<ServerHttp2Stream>): boolean {
  return stream[shareKey] !== undefined;
}

/** The memory of the call counts at least until the returned function is called. */
export function holdCall({ metadata }: Call): () => void {
  return metadata?.[shareKey]?.holdBytes() ?? (() => undefined);
}
