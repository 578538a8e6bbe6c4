/** Bounds of this package. Each name has the unit, and each comment the reason. */

/** Default time for a request. */
export const requestTimeoutMs = 10_000;

/**
 * Bytes of one answer. 1,024 Leases or 300 pods take 2 to 4 MiB. A server that sends more than this
 * is the wrong one.
 */
export const responseBytesMax = 64 * 1024 * 1024;

/**
 * Bytes of one line of a watch. An object has at most 1.5 MiB in etcd, and JSON can double that.
 */
export const watchLineBytesMax = 4 * 1024 * 1024;

/** Added to the size of a bounded object for each field and element, which all need memory. */
export const jsonEntryBytes = 16;

/** Levels of a bounded object. Usual ones have about 20. Kubernetes allows 10,000, but `JSON.stringify` and `postMessage` then overflow the stack. */
export const jsonDepthMax = 256;

/** Bytes of a key that `BoundedJson` compares. The keys that it looks for are shorter. */
export const jsonKeyBytesMax = 32;

/** Time for a list that can contain oversized objects. The API server has the same limit. */
export const boundedListTimeoutMs = 60_000;

/**
 * Time without data after which a watch counts as broken. The API server sends a bookmark about
 * every minute. A time shorter than two minutes would close healthy watches of resources that
 * rarely change.
 */
export const watchSilenceMsMax = 150_000;

/**
 * Range for the duration of a watch. The client chooses a random one, so that watches don't end at
 * the same time.
 */
export const watchDurationSecondsMin = 300;
export const watchDurationSecondsMax = 600;

/**
 * Duration after which a watch counts as healthy. The next failure then waits only the shortest
 * delay.
 */
export const watchHealthyMs = 10_000;

/**
 * Delays between attempts. They double from the first to the last, and half of each is random. The
 * first is short, because a node that sees no Leases can't react to a failover. The last limits the
 * load that a hundred nodes put on an API server that has just restarted.
 */
export const retryFirstMsDefault = 50;
export const retryLastMsDefault = 5_000;

/** The longest Retry-After of a server that the client respects. */
export const retryAfterMsMax = 30_000;

/**
 * Connections of this process to the API server. Campaigns for 64 shards need a quarter of them,
 * with 16 requests in flight. Open watches don't count.
 */
export const connectionsMax = 64;

/** Part of a long answer that one turn of the event loop reads. Larger: long answers delay short ones more. */
export const answerSliceBytes = 64 * 1024;

/** A socket that has waited this long for DNS can fail. Longer: more closed sockets stay in memory during a DNS outage. */
export const lookupWaitMsMax = 15_000;
/** Lifetime of a slow answer. It covers the delay between two attempts. Longer: a new address is used later. */
export const lookupKeptMsMax = 2_000;

/** Idle connections that stay open for later requests. */
export const connectionsIdleMax = 16;

/** Time without a packet after which the kernel checks the connection. */
export const keepAliveProbeMs = 5_000;

/**
 * Time between two reads of the service account. The kubelet renews a token when a fifth of its
 * lifetime is left, which is at least two minutes. So more frequent reads gain nothing.
 */
export const serviceAccountMs = 60_000;

/**
 * Connections to the HTTP port of a pod. Each takes some kilobytes. Beyond this, the oldest idle
 * connection is closed.
 */
export const podPortConnectionsMax = 1_024;

/**
 * Above this number of connections, the deadlines are short. A kubelet has one or two connections,
 * a scraper one.
 */
export const podPortConnectionsFew = 32;

/**
 * Deadlines for connections to the HTTP port of a pod, in milliseconds: for a complete request, for
 * the answer including its transfer, and between two checks for late connections. The clients are
 * near and send a request in one packet. The largest page has some megabytes.
 */
export const podPortPatience = {
  few: { requestMs: 2_000, answerMs: 10_000, lookEveryMs: 500 },
  many: { requestMs: 200, answerMs: 1_000, lookEveryMs: 25 },
} as const;

/**
 * Answers from this length on count as long, and only some may be in flight. The kernel buffers up
 * to 10 MB for each client that does not read. Two scrapers need two.
 */
export const podPortLongBytesMin = 65_536;
export const podPortLongAnswersMax = 8;

/** Shorter pages fit into the smallest buffer of a client, so they don't stay in the kernel of the pod. */
export const podPortUnreadBytesMin = 512;
/** Pages of open connections. Above this, the oldest connections end. Less: a flood sooner breaks the transfers of scrapers. */
export const podPortUnreadBytesMax = 16 * 2 ** 20;

/** Bytes of the headers of a request. Scrapers send some hundred. */
export const podPortHeaderBytesMax = 8_192;

/** Bytes after which a connection is closed without an answer. A short body still gets its error. */
export const podPortReceivedBytesMax = 2 * podPortHeaderBytesMax;

/**
 * Time during which a page of metrics is reused. This limits the cost of scrapes to one page each
 * second.
 */
export const metricsKeptMs = 1_000;

if (watchSilenceMsMax < 2 * 60_000) throw new Error('a watch must outlast two bookmarks');
if (watchDurationSecondsMin > watchDurationSecondsMax) throw new Error('empty range');
if (retryFirstMsDefault > retryLastMsDefault) throw new Error('retries must not become faster');
