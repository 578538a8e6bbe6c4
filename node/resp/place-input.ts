/**
 * Decides where held input grows: on the heap, or in the arena.
 *
 * | Input                      | First choice                 | If that has no room                    |
 * | -------------------------- | ---------------------------- | -------------------------------------- |
 * | before the login           | heap                         |                                        |
 * | short, incomplete          | heap                         | arena                                  |
 * | short, waits for its shard | heap, or arena if many wait  | heap, then arena if it began there     |
 * | long, incomplete           | arena                        |                                        |
 * | long, waits for its shard  | arena                        | heap, on a full node or in a cache     |
 */
import type { HeldBuffer } from './held-buffer.ts';
import { inputLimits } from './limits.ts';

export interface InputGrowth {
  /** Bytes that the buffer must hold. */
  readonly length: number;
  /** Bytes of the incomplete command, as far as they are known. */
  readonly needed: number;
  /** Whether the client has not logged in. */
  readonly isStranger: boolean;
}

/** Grows the buffer. Returns false if a bound is reached, and sets `memoryIsFull` to the reason. */
export function placeInput(buffer: HeldBuffer, growth: InputGrowth): boolean {
  const { length } = growth;
  buffer.memoryIsFull = false;
  if (growth.isStranger) return placeInputOfStranger(buffer, length);
  const isShort =
    capacityFor(length) <= inputLimits.heldLocalBytesMax &&
    // An incomplete command is still short after it has begun in the arena.
    (buffer.address === 0 || !buffer.isWhole());
  if (!isShort) return placeLongInput(buffer, growth) || placeLongInputOnHeap(buffer, length);
  const hasGrown = buffer.isWhole()
    ? placeShortWaitingInput(buffer, length)
    : placeShortIncompleteInput(buffer, length);
  // Short input can wait for the heap, even if data uses the whole budget.
  buffer.memoryIsFull = false;
  return hasGrown;
}

/** Doubling copies each byte a constant number of times, even if a command arrives in many pieces. */
function capacityFor(length: number): number {
  let capacity = 128;
  while (capacity < length) capacity *= 2;
  return capacity;
}

/** A buffer in the arena could evict keys, or make the node refuse writes. */
function placeInputOfStranger(buffer: HeldBuffer, length: number): boolean {
  const { engine, hasRoomForStrangers } = buffer.allowance;
  const bytesMax = hasRoomForStrangers ? engine.input.length : inputLimits.heldLocalBytesMax;
  const capacity = capacityFor(length);
  return capacity <= bytesMax && buffer.growOnHeap(capacity);
}

function placeShortIncompleteInput(buffer: HeldBuffer, length: number): boolean {
  const capacity = capacityFor(length);
  // The records of TLS end inside of commands, so a few hundred pipelines can fill the heap at once.
  if (buffer.growOnHeap(capacity)) return true;
  buffer.isDisplaced = true;
  return buffer.growInArena(capacity);
}

function placeShortWaitingInput(buffer: HeldBuffer, length: number): boolean {
  const capacity = capacityFor(length);
  const prefersArena = buffer.allowance.prefersArena && length > inputLimits.heldKeptBytesMax;
  if ((prefersArena && buffer.growInArena(length)) || buffer.growOnHeap(capacity)) return true;
  // A command that has begun in the arena must not lose its connection when it waits for its shard.
  return buffer.isDisplaced && buffer.growInArena(capacity);
}

function placeLongInput(buffer: HeldBuffer, { length, needed }: InputGrowth): boolean {
  const { heldFirstBytes, heldExactGrowthsMax } = inputLimits;
  // A client gets room for the announced length only after it has sent part of the command.
  const isAnnounced = needed >= length && (needed <= heldFirstBytes || length > heldFirstBytes);
  const wanted = Math.max(length, Math.min(capacityFor(length), buffer.allowance.commandBytesMax));
  if (!isAnnounced) return buffer.growInArena(wanted);
  // With many arguments, `needed` grows in thousands of small steps, and each would copy all bytes.
  const hasManyParts = buffer.growths >= heldExactGrowthsMax && wanted > needed;
  return (hasManyParts && buffer.growInArena(wanted)) || buffer.growInArena(needed);
}

/** Only closing the connection could refuse whole commands. So they wait on the heap while the arena is full. */
function placeLongInputOnHeap(buffer: HeldBuffer, length: number): boolean {
  const { engine } = buffer.allowance;
  const waits = buffer.isWhole() && (buffer.memoryIsFull || engine.evictsKeys());
  // Bytes on the heap can only run through the input window.
  return waits && length <= engine.input.length && buffer.growOnHeap(length);
}
