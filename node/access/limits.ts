/** Bounds for users and passwords. Each comment gives the reason for the value. */
export const accessLimits = {
  /**
   * Wrong passwords that are checked at once for one address and user, and how many more in each
   * second. More: a password can be guessed earlier. Fewer: clients that share the address wait longer
   * after the mistake of one of them.
   */
  failuresMax: 20,
  failuresPerSecond: 1,
  /** The last wrong passwords of a counter, which don't count again. Fewer: forgotten clients stop the others. */
  wrongPasswordsKept: 4,
  /**
   * From this length, a right password also works above the limit. Generated passwords are this long.
   * Shorter: more passwords that people have chosen can be guessed at full speed.
   */
  longPasswordBytes: 32,
  /** Counters of failures, about 300 bytes each. */
  countersMax: 4096,
  /**
   * How many of them a single address can use. Fewer: a wrong password stops other users of the address more often. More:
   * fewer addresses are enough to replace all counters.
   */
  countersPerAddress: 64,
  /** Different key patterns of users whose scripts are checked without reading the patterns again: some kilobytes each. */
  scriptPermissionsKept: 100,
  /**
   * Length of a command before the login. The value is that of Redis for one argument. More: strangers
   * can use more memory.
   */
  strangerBytesMax: 16 * 1024,
  /**
   * Commands that are checked in one step, in about 1 ms. An inline command counts as several. Fewer: a pipeline needs more
   * requests on the port `any`. More: other clients wait longer.
   */
  stepCommandsMax: 512,
  inlineCommandCost: 16,
  /**
   * Steps for a chunk if there is no memory to store its rest. A refused command is a step, too. Fewer: pipelines fail while
   * memory is short. More: clients can delay heartbeats then.
   */
  stepsAtOnceMax: 32,
  /**
   * Steps of a connection without a login, each with one command, before others have their turn. Fewer: a login needs more turns. More: thousands of
   * such connections can delay users and heartbeats.
   */
  strangerStepsMax: 2,
  /** These steps if the rest has no room. Fewer: pipelines fail that begin with HELLO, SETNAME, SETINFO twice, and AUTH. */
  strangerStepsAtOnceMax: 5,
  /** An inline command without a login. More: splitting the lines of many strangers can delay heartbeats. */
  strangerLineBytesMax: 1024,
  strangerWordsMax: 32,
  /** A first command with a login up to this length doesn't wait for its turn. Longer: strangers can delay heartbeats. */
  promptLoginBytesMax: 256,
  /**
   * Subscriptions of a connection to the port `sentinel`, and the length of their names. rueidis needs six.
   * More: strangers can use memory that no other bound counts.
   */
  sentinelSubscriptionsMax: 16,
  sentinelChannelBytesMax: 32,
  /** The longest login is HELLO 3 AUTH user password SETNAME name. */
  loginArgumentsMax: 7,
  /** TLS records of a connection without a login in one turn. A login fits even if each byte has its own record. */
  strangerRecordsMax: 512,
  /**
   * TLS connections of a thread that have sent more input before their login than the thread could handle. Each keeps up to
   * 150 KiB. Fewer: this closes clients whose long pipelines don't begin with the login, if many connect at once.
   */
  backloggedStrangersMax: 32,
} as const;
