/** Runs one command line of `rdb`. Everything that belongs to the process is an argument. */

import type { Readable } from 'node:stream';
import { formatAddress } from '../addresses.ts';
import { SourceError } from '../import/connect-source.ts';
import { PausedSourceError } from '../import/cut-over.ts';
import { timeoutMsDefault } from '../limits.ts';
import { chooseAccess, parseTarget } from '../login.ts';
import manifest from '../package.json' with { type: 'json' };
import { type Client, type ConnectOptions, connect } from '../rdb-client.ts';
import { RdbError } from '../rdb-error.ts';
import { findCommand, type Parsed, parseArguments, timeoutRange, UsageError } from './arguments.ts';
import { chooseCertificates, chooseLogin } from './choose-login.ts';
import type { ClusterCommand, Command } from './cli-command.ts';
import { allOptions, commandHelp, commandTable, help } from './command-table.ts';
import { type AddressDiagnosis, diagnoseAddress } from './diagnose-address.ts';
import { type ExitCode, exitCodeOf, exitCodes } from './exit-codes.ts';
import { Output, type Stream } from './output.ts';

export const addressesDefault = '127.0.0.1:7379';
/** Time for a first node to answer, in milliseconds. Short, because a person waits. */
const connectTimeoutMsMax = 2_000;
/** Time to find out why no node answered, in milliseconds. */
const diagnosisTimeoutMs = 1_000;

export interface Process {
  /** `rdb`, or `kubectl rdb`. */
  readonly program: string;
  readonly args: readonly string[];
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly stdout: Stream;
  readonly stderr: Stream;
  /** Returns standard input. */
  readonly openInput: () => Readable;
  /** Aborts on Ctrl-C. */
  readonly signal: AbortSignal;
  /**
   * Runs a program of another package and returns its exit code. Rejects if the package is missing.
   */
  readonly runProgram: (specifier: string, args: readonly string[]) => Promise<number>;
}

/** None of the addresses answered. */
class NoNodeError extends RdbError {
  readonly diagnoses: readonly AddressDiagnosis[];

  constructor(
    cause: RdbError,
    addresses: readonly string[],
    diagnoses: readonly AddressDiagnosis[],
  ) {
    super('UNAVAILABLE', `no node answered; tried ${addresses.join(', ')}`, { cause });
    this.diagnoses = diagnoses;
  }
}

/** Runs the command line in `process.args` and returns its exit code. */
export async function runCommandLine(process: Process): Promise<number> {
  const { name, args } = findCommand(process.args, allOptions);
  const colour = (process.environment['NO_COLOR'] ?? '') === '';
  const plain = new Output({ ...process, json: false, colour });
  const wantsHelp = name === 'help' || args.includes('--help') || args.includes('-h');
  if (name === 'help' || (name === undefined && (wantsHelp || args.length === 0))) {
    plain.line(help(process.program));
    return wantsHelp ? exitCodes.ok : exitCodes.usage;
  }
  if (name === undefined && args.includes('--version')) {
    plain.line(`rdb ${manifest.version}`);
    return exitCodes.ok;
  }
  const command =
    name !== undefined && Object.hasOwn(commandTable, name) ? commandTable[name] : undefined;
  if (name === undefined || command === undefined) {
    const problem = name === undefined ? 'a command is missing' : `there is no command "${name}"`;
    const names = Object.keys(commandTable).join(', ');
    plain.error(`${process.program}: ${problem}; the commands are ${names}`);
    return exitCodes.usage;
  }
  if ('program' in command) {
    return runProgram(process, command.program, { args, name, output: plain });
  }
  try {
    const parsed = parseArguments(args, command.options);
    if (parsed.flag('help')) {
      plain.line(commandHelp(process.program, name, command));
      return exitCodes.ok;
    }
    checkArgumentCount(command, parsed);
    return await runOnCluster(process, command, {
      parsed,
      output: createOutput(process, parsed, colour),
    });
  } catch (error) {
    return reportError(process, { error, name, output: plain });
  }
}

async function runOnCluster(
  process: Process,
  command: ClusterCommand,
  { parsed, output }: { parsed: Parsed; output: Output },
): Promise<ExitCode> {
  const timeoutMs = parsed.integer('timeout-ms', timeoutRange) ?? timeoutMsDefault;
  const { signal, openInput, environment } = process;
  const addresses = chooseAddresses(parsed.text('addresses'), environment);
  const login = { ...(await chooseLogin(environment)), ...(await chooseCertificates(environment)) };
  const connectTimeoutMs =
    chooseConnectTimeout(environment) ?? Math.min(timeoutMs, connectTimeoutMsMax);
  const options = { ...login, timeoutMs, connectTimeoutMs, signal };
  const client = await connectOrDiagnose(addresses, options);
  try {
    const targets = addresses.map(parseTarget).filter((target) => target !== undefined);
    const access = chooseAccess(targets, login);
    return await command.run(client, {
      ...{ args: parsed, output, timeoutMs, signal, openInput, access },
      importFrom: {
        url: environment['RDB_IMPORT_URL'],
        ca: environment['RDB_IMPORT_CA'],
        certificate: environment['RDB_IMPORT_CERTIFICATE'],
        key: environment['RDB_IMPORT_KEY'],
        cutOverFile: environment['RDB_IMPORT_CUT_OVER_FILE'],
        progressPort: environment['RDB_IMPORT_PROGRESS_PORT'],
        resultFile: environment['RDB_RESULT_FILE'],
      },
    });
  } finally {
    await client.close();
  }
}

async function connectOrDiagnose(
  addresses: readonly string[],
  options: Omit<ConnectOptions, 'addresses'>,
): Promise<Client> {
  try {
    return await connect({ ...options, addresses });
  } catch (error) {
    if (!(error instanceof RdbError)) throw error;
    if (error.reason === 'INVALID') throw new UsageError(error.message);
    if (error.reason !== 'UNAVAILABLE') throw error;
    // A URL can ask for TLS, and its password must not be printed.
    const targets = addresses.flatMap((text) => parseTarget(text) ?? []);
    const { tls } = chooseAccess(targets, options);
    const tried = targets.map(({ address }) => formatAddress(address));
    const diagnoses = await Promise.all(
      tried.map((address) => diagnoseAddress(address, diagnosisTimeoutMs, tls)),
    );
    throw new NoNodeError(error, tried, diagnoses);
  }
}

/**
 * The addresses of the option; without it those of RDB_ADDRESSES; else the first node of a local
 * cluster.
 */
export function chooseAddresses(
  option: string | undefined,
  environment: Process['environment'],
): string[] {
  const { RDB_ADDRESSES: given, RDB_TLS_DIRECTORY: tls, RDB_ADVERTISE_HOST: host } = environment;
  // In a pod with TLS, the certificate contains the name of the pod.
  const own = tls && host ? host : addressesDefault;
  const list = option ?? (given || own);
  return list.split(',').map((address) => address.trim());
}

/**
 * Returns the time for a first node to answer, in milliseconds. The operator sets this variable for its Jobs,
 * because the NetworkPolicy admits a new pod only after some seconds.
 */
export function chooseConnectTimeout(environment: Process['environment']): number | undefined {
  const { RDB_CONNECT_TIMEOUT_MS: text } = environment;
  return text ? Number(text) : undefined;
}

function createOutput(process: Process, parsed: Parsed, colour: boolean): Output {
  const format = parsed.text('output') ?? 'text';
  if (format !== 'text' && format !== 'json') {
    throw new UsageError(`--output must be text or json, and is "${format}"`);
  }
  return new Output({ ...process, json: format === 'json', colour });
}

function checkArgumentCount({ usage, takes }: Command, { positionals }: Parsed): void {
  if (positionals.length < takes.min) throw new UsageError(`an argument is missing: ${usage}`);
  if (positionals.length > takes.max) {
    throw new UsageError(
      `"${positionals[takes.max]}" is one argument too many; the arguments are: ${usage || 'none'}`,
    );
  }
}

function reportError(
  { program, signal, environment }: Process,
  { error, name, output }: { error: unknown; name: string; output: Output },
): ExitCode {
  const isPaused = error instanceof PausedSourceError;
  if (signal.aborted && !isPaused) return exitCodes.interrupted;
  if (error instanceof UsageError) {
    output.error(`${program} ${name}: ${error.message}`);
    output.error(`"${program} ${name} --help" lists arguments and options.`);
    return exitCodes.usage;
  }
  if (!(error instanceof RdbError)) throw error;
  output.error(`${program} ${name}: ${error.message}`);
  if (error instanceof SourceError || isPaused) return exitCodeOf(error);
  if (error.reason === 'UNAUTHENTICATED') {
    output.error('Set RDB_PASSWORD, and RDB_USER for another user than "default".');
  }
  if (error.reason === 'UNAVAILABLE') {
    const diagnoses = error instanceof NoNodeError ? error.diagnoses : [];
    for (const { text } of diagnoses) output.error(`- ${text}`);
    const maybeDown = diagnoses.length === 0 || diagnoses.some(({ maybeRight }) => maybeRight);
    if (maybeDown) output.error(unreachableHint(environment));
    output.error('To ask other nodes, use --addresses host:port,host:port or RDB_ADDRESSES.');
  }
  return exitCodeOf(error);
}

/** Inside a pod of a cluster, RDB_NODE is the pod's name, and `rdb` asks the node of that pod. */
function unreachableHint(environment: Process['environment']): string {
  const pod = environment['RDB_NODE'];
  return pod === undefined
    ? 'Is a cluster running? "npm start" or "rdb dev" starts one on this machine.'
    : `This is pod ${pod}: "kubectl logs ${pod}" shows why its node does not answer.`;
}

async function runProgram(
  process: Process,
  specifier: string,
  { args, name, output }: { args: readonly string[]; name: string; output: Output },
): Promise<number> {
  try {
    return await process.runProgram(specifier, args);
  } catch (error) {
    output.error(
      `${process.program} ${name}: ${error instanceof Error ? error.message : String(error)}`,
    );
    return exitCodes.failed;
  }
}
