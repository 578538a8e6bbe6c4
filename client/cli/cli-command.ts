/** The type of a command. command-table.ts lists all commands. */
import type { Readable } from 'node:stream';
import type { Access } from '../login.ts';
import type { Client } from '../rdb-client.ts';
import type { Options, Parsed } from './arguments.ts';
import type { ExitCode } from './exit-codes.ts';
import type { Output } from './output.ts';

export interface CommandContext {
  readonly args: Parsed;
  readonly output: Output;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  /** User and certificates of the command line, for connections with the Redis protocol. */
  readonly access: Access;
  /** The source of an import, from the environment. */
  readonly importFrom: {
    /** Its URL with the password, which other users could see in an argument. */
    readonly url: string | undefined;
    /** File with the issuer of its certificate. Undefined: one that Node.js trusts. */
    readonly ca: string | undefined;
    /** Files with a certificate that it requires of its clients, and with the key. */
    readonly certificate: string | undefined;
    readonly key: string | undefined;
    /** The cluster takes over when this file contains `true`. Undefined: when somebody presses Enter. */
    readonly cutOverFile: string | undefined;
    /** HTTP port with the progress. Undefined: none. */
    readonly progressPort: string | undefined;
    /** Gets the progress at the end of a successful import. */
    readonly resultFile: string | undefined;
  };
  /** Returns standard input. */
  readonly openInput: () => Readable;
}

interface CommandBase {
  /** The arguments, as the help shows them. */
  readonly usage: string;
  readonly summary: string;
  readonly options: Options;
  /** How many arguments the command accepts. */
  readonly takes: { readonly min: number; readonly max: number };
}

export interface ClusterCommand extends CommandBase {
  readonly run: (client: Client, context: CommandContext) => Promise<ExitCode>;
}

/** Starts a program of the package `@r-db/node`, which gets all arguments unchanged. */
export interface ProgramCommand extends CommandBase {
  readonly program: string;
}

export type Command = ClusterCommand | ProgramCommand;
