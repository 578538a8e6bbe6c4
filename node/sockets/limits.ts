export const limits = {
  /** Below this socket memory of the host, the control group is not read, because that takes a lock of the kernel. */
  quietHostBytes: 16 * 2 ** 20,
  /** Memory for each waiting byte of a client that doesn't read. Less: idle clients can be charged for its overhead. */
  stalledOverheadMax: 64,
  /** The same for all other sockets. More: busy clients are charged for memory that is in no queue. */
  otherOverheadMax: 4,
  /** Above this, memory outside of all queues counts for idle connections. Less: more scans must parse their lines. */
  hiddenBytesMin: 16 * 2 ** 20,
  /**
   * Length of one read, as in the streams of Node.js. Larger: pipelined commands arrive in fewer,
   * longer chunks.
   */
  inputBytes: 64 * 1024,
  /**
   * Reads shorter than this share their views of the buffer. Larger: each length costs a hundred
   * bytes more in each thread.
   */
  inputViewsMax: 512,
  /** Copied replies of a connection with TLS that are not sent yet. Longer: slow readers use more memory. */
  secureBytesMax: 16 * 1024,
  /** The number of these replies. More: their objects use more memory. */
  secureWritesMax: 16,
  /** Longer output goes to TLS in such pieces. With the overhead of its record, one fits into a buffer of 16 KiB. */
  securePieceBytes: 16 * 1024 - 64,
  /** A paused connection with TLS begins no further read if so much input waits. Longer: slow readers use more memory. */
  secureReadAheadBytes: 16 * 1024,
  /** Bytes that a relay passes to TLS at once. Longer: TLS keeps a larger buffer, and decrypts more for a paused reader. */
  relayedPieceBytes: 16 * 1024,
  /** Input or output of a thread between two checks of its memory. Less: the checks take noticeable time. */
  meteredBytes: 2 * 1024 * 1024,
  /** Memory of a waiting chunk in addition to its bytes. Measured: 380. */
  chunkObjectBytes: 400,
  /** Shorter chunks are merged while they wait. Longer: more copies. Shorter: more memory for their objects. */
  shortChunkBytes: 8 * 1024,
  /** While the memory of sockets is short, a client gets this time for its last replies. Slow readers have the same. */
  lingeringSocketMs: 30_000,
  /** Such sockets of a thread. More: their objects and file descriptors exceed the budget for connections. */
  lingeringSocketsMax: 512,
  /** Silence before the kernel probes a connection that isn't read. Shorter: brief network faults end it. */
  probedKeepAliveSeconds: 30,
  /** Time for a client to begin with TLS and to complete the handshake. Longer: strangers use more memory. */
  handshakeMs: 10_000,
  /**
   * TLS handshakes of new connections take the thread for this long, at most. Then others are served. A single
   * handshake takes about a millisecond. Longer: if all clients of a failed node arrive, others wait.
   */
  handshakeSliceMs: 2,
  /**
   * While new connections arrive, the next slice waits for this multiple of the last one, at most.
   * Larger: a flood of connections slows handshakes more. Smaller: a flood of handshakes delays probes more.
   */
  acceptTimeFactor: 3,
  /**
   * All bytes of a client's handshake, if it can contain certificates. Four of them with RSA keys of 4,096 bits
   * need half of this. Larger: a stranger's chain stalls the thread for longer.
   */
  handshakeBytesMax: 16 * 1024,
  /** A ClientHello. Ordinary ones have up to 2 KiB, and a session ticket can add the client's certificate. */
  helloBytesMax: 12 * 1024,
  /** Its lists, such as ciphers and issuers. Ordinary ones have 400 bytes. Each byte can need 50 in OpenSSL. */
  helloListBytesMax: 1024,
  /** Enough for the longest hello in the shortest usual records, of 512 bytes. */
  helloRecordsMax: 64,
  /** OpenSSL can ignore later keys of a hello. Ordinary clients send up to three. */
  helloKeysMax: 4,
  /**
   * Handshakes at one port of a thread that have only a part of their certificates. Each can need
   * hundreds of KiB, so the oldest is closed. Fewer: this hits ordinary clients when many connect at once.
   */
  partialHandshakesMax: 64,
  /** Further ones first wait for their rest. Longer: strangers can delay each client with a certificate for longer. */
  partialHandshakeWaitMs: 1000,
  /**
   * Processor time for one step of such a handshake. An RSA key of 4,096 bits needs about half of it. The
   * address of the client then pauses for a multiple of the excess. Smaller factor: strangers get more of the thread.
   */
  handshakeStepMs: 10,
  handshakePauseFactor: 20,
  /**
   * New keys and session tickets of one TLS connection in each period. A handshake has seven, and ordinary
   * clients change their keys after millions of records. More: strangers can keep a thread busy without data.
   */
  tlsSecretsMax: 32,
  tlsSecretsPeriodMs: 10_000,
} as const;
