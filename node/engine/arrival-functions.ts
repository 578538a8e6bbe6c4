/** The functions of the engine for clients that wait for elements, as with BLPOP. */
export interface ArrivalFunctions {
  /**
   * Counts the lists and sorted sets that appear in the cell of a slot, which includes some other slots. The number
   * can wrap around. After `ParkReason.Empty`, the result of the call contains the slot as `address`, this number
   * as `offset`, and as `length` how long the client waits, in milliseconds (0: without a limit). Run the command
   * again when the number has changed.
   */
  arrivals(slot: number): number;
  /** Returns the counter for arrivals at a key, which some other keys share. Overwrites the input window. */
  findArrivalCounter(key: Uint8Array, database: number): number;
  /** The number can wrap around. */
  readArrivalCounter(counter: number): number;
}
