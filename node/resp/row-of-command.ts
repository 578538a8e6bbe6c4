import type { CommandRow } from '../engine/redis-commands.ts';
import { CommandReader } from './any/command-reader.ts';
import { readInline } from './any/inline-command.ts';

const reader = new CommandReader();

/** Returns the row of a whole frame or inline command. Undefined: the command is unknown. */
export function rowOfCommand(command: Uint8Array): CommandRow | undefined {
  const frame = readInline(command, 0, command.length) ?? command;
  return reader.read(frame, 0, frame.length) ? reader.row() : undefined;
}
