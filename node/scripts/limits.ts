/** All bounds of scripts, with their reasons. */
export const scriptLimits = {
  /**
   * Processor time of a script. Its thread does nothing else meanwhile. Less: Redisson can't read all entries of a cache.
   * More: heartbeats are late if the promise is short.
   */
  cpuMicrosecondsMax: 50_000,
  /**
   * The same for a script that writes, outside of a transaction. Less: job queues stop for good, because they repeat a
   * script that was undone. They move 1,000 jobs at once, in 30 to 90 ms. More: other clients wait longer than for any transaction.
   */
  writingMicrosecondsMax: 150_000,
  /** That time never exceeds this part of a promise, which is the interval of heartbeats. */
  writingPromisesMax: 0.2,
  /** Strings, tables and closures that one script makes, and its arguments. They are a part of the memory of a data thread. */
  bytesMax: 2 * 2 ** 20,
  /**
   * A closure, and each variable that it can keep, count so many bytes. That is only a fraction of their size, because
   * most are garbage at once. More: loops with `pcall(function() … end)` fail earlier.
   */
  closureBytes: 8,
  upvalueBytes: 4,
  /** The same for a function that `gmatch` or `loadstring` returns. */
  libraryClosureBytes: 48,
  /** No command has a name of this length, so the rest of a longer one needs no copy. */
  commandNameBytesMax: 128,
  /** Nested calls of `pcall` and `xpcall`, as in Lua. They can recurse without a Lua function. */
  protectedCallsMax: 200,
  /** Source of a script. */
  sourceBytesMax: 64 * 1024,
  /** The same without comments and spaces. Compiling it takes about as long as the longest script. */
  codeBytesMax: 32 * 1024,
  /**
   * Variables in the generated JavaScript: one for each local variable, `and`, `or` and call of a method, and some for
   * a loop or a multiple assignment. V8 needs a second for 12,000 of them. The longest script of BullMQ has 450.
   */
  variablesMax: 2_500,
  /** Sources that a node knows for EVALSHA, with 44 bytes for each. They are a part of the memory of the process. */
  knownSourceBytesMax: 2 ** 20,
  /** Compiled scripts of a thread. Programs that write arguments into their scripts fill this. */
  cachedScriptsMax: 500,
  /**
   * Their length in Lua or in JavaScript, whichever is longer. V8 needs up to 28 times as much memory for crafted ones.
   * Less: applications compile their scripts again and again. Those of BullMQ have 400 KB.
   */
  cachedBytesMax: 2 ** 20,
  /** Each character of the JavaScript of `loadstring` counts so many bytes towards `bytesMax`. */
  loadedCodeFactor: 4,
  /** Sources that the port `any` has sent to other nodes. Job queues have the most, with about 200 KiB. */
  forwardedSourceBytesMax: 2 ** 19,
  /** The reply to a command that doesn't fit into the output window. */
  replyBytesMax: 8 * 2 ** 20,
  /** `cjson` converts a string with escapes in parts of this length, and can look at the clock between them. */
  jsonPartBytes: 2048,
  /** Values that a function of the libraries returns. As in Lua, where more don't fit on the stack. */
  resultsMax: 8_000,
  /** Length of a message that a script logs. */
  logMessageBytesMax: 1024,
  /** A unit of work, as the engine counts it, takes about as long as this number of steps. */
  stepsOfWork: 32,
  /** Units of work to compile a script, in addition to that for its length. */
  workOfCompiling: 200,
  /** Units of work of the shortest script. */
  workOfScript: 8,
} as const;
