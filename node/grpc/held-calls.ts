/**
 * Keeps a call counted while the node works on it. A client can cancel a call at once, but its request still waits for a
 * turn, a shard or a commit.
 */
import type { Metadata } from '@grpc/grpc-js';
import type { CallShare } from './call-memory.ts';

const shareKey = Symbol('share');

/** The metadata is the only object that grpc-js gives to both interceptors and handlers. */
interface Call {
  readonly metadata?: Metadata & { [shareKey]?: CallShare };
}

export function attachShare(metadata: NonNullable<Call['metadata']>, share: CallShare): void {
  metadata[shareKey] = share;
}

/** The memory of the call counts at least until the returned function is called. */
export function holdCall({ metadata }: Call): () => void {
  return metadata?.[shareKey]?.holdBytes() ?? (() => undefined);
}
