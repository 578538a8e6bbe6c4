/** Bounds of the test cluster, each with its reason. Names contain the unit. */

/**
 * The API server answers `readyz` after about 4 s on two idle cores. A busy machine takes longer.
 */
export const apiServerReadyMs = 60_000;

/** Nodes are Ready and CoreDNS answers about 5 s after the API server, on two idle cores. */
export const nodesReadyMs = 60_000;

/** containerd opens its socket within a second. */
export const containerdReadyMs = 30_000;

/** A killed process ends within milliseconds, unless the kernel is busy with its memory. */
export const processEndMs = 5_000;

/** A server that exits gives the reason in its last lines. */
export const shownLogLinesMax = 10;

/** Test files that run at the same time. Two processors can serve their dozen pods. */
export const concurrentFilesMax = 3;

/** kubectl collects its garbage only at this size, which a usual call doesn't reach. */
export const kubectlHeapBytesMax = 256 * 1024 * 1024;

/** Shortest pause between two checks of a condition that has no event. */
export const pollMs = 50;

/** The pause grows by this multiple of the check's duration. So checks take a fifth of the time. */
export const pauseFactor = 4;

/** Longest pause. A longer one would delay the tests more than their checks do. */
export const pollMsMax = 1_000;

/**
 * Output of a tool that a caller may need completely. More output means that the tool is out of
 * control.
 */
export const outputBytesMax = 64 * 1024 * 1024;

/**
 * The path of a Unix socket has at most 107 bytes. The longest one below the state folder belongs
 * to the kubelet.
 */
export const stateFolderBytesMax = 60;

if (pollMs * 20 > processEndMs) throw new RangeError('pollMs is too coarse for processEndMs');
