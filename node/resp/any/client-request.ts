/** The contract between the router (request-router.ts) and the senders of its requests. */

/** Commands of one client for one shard. */
export interface ClientRequest {
  /** The lowest and the highest slot of the keys. The shard can split until the request is answered. */
  readonly firstSlot: number;
  readonly lastSlot: number;
  /**
   * The node that executes the commands. Without a connection to it, there are no replies. If it refuses
   * them until the deadline, the replies are errors. Undefined: the leader of the slots.
   */
  readonly node?: string | undefined;
  /** Whole commands in the Redis protocol. */
  readonly commands: Uint8Array;
  /** Number of commands. */
  readonly count: number;
  readonly protocol: 2 | 3;
  /** The database of all keys. */
  readonly database: number;
  /** The patterns of the keys that scripts can use. Undefined: all keys, or there is no script. */
  readonly keys?: readonly string[] | undefined;
  /** Whether a command writes. */
  readonly writes: boolean;
  /** The command removes all keys. It has no request ID, so `writes` is false. */
  readonly isFlush?: boolean;
  /** The commands are one transaction, from MULTI to EXEC. */
  readonly isTransaction?: boolean;
  /** Bytes that the router counts for the client already. Replies up to this length always have room. */
  readonly heldBytes?: number;
  /** Length of the replies that the client only gets together with those of this request. */
  readonly collectedBytes?: number;
  /** The client has closed its connection. */
  readonly isGone: boolean;
  /** The client has closed its side of the connection. Then a write doesn't wait for a leader, because a newer one can come first. */
  readonly hasLeft?: boolean;
  /** Some writes are the rest of a request that had a lost attempt. */
  readonly hasLostAttempt?: boolean;
  /**
   * Called once, perhaps before `send` returns. The replies to the last commands can be missing
   * (see `ForwardedAnswer`), and the leader has not executed these commands. The caller releases the bytes.
   */
  onReplies(replies: Uint8Array, attempts?: Attempts): void;
}

/** A sender needs these facts before it sends commands again in a new request. */
export interface Attempts {
  /** The commands must not be sent again, also if the replies are redirects. */
  readonly isFinal: boolean;
  /** An attempt had no known outcome. It can still take effect unless the leader commits a later one. */
  readonly hasLostAttempt: boolean;
  /** The number of the last attempt that went to another node; 0: none did. */
  readonly forwardedNumber: number;
}
