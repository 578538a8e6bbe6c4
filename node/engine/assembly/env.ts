/**
 * Functions of JavaScript that the engine calls. The compiler imports them from a module with the name of this file
 * (../exports.ts).
 */

/** Runs the script of the current command. `protocol`: the RESP version of the client. */
export declare function runScript(thread: u32, command: i32, protocol: u32): i32;

/** Returns the time of a monotonic clock. It needs no system call. */
export declare function readMonotonicMs(): f64;

/** Returns the processor time of this thread, divided by RDB_SCRIPT_LIMIT_FACTOR. */
export declare function readCpuMicroseconds(): f64;

/**
 * Keeps the message of the current command until the call ends. `index`: the number of messages that this call has
 * kept. Returns the number of subscribers of this node in the lower 32 bits, and the work of finding them in the upper
 * ones. If the patterns of subscribers take too long, it returns -1 minus the work.
 */
export declare function keepMessage(thread: u32, index: u32, isSharded: bool): f64;

/**
 * Keeps an event for keyspace notifications (twin/key-events.ts). `key`: the address of the name, which is valid until this
 * function returns.
 */
export declare function keepEvent(event: u32, key: f64, length: u32): void;
