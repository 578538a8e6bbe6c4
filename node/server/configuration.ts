/**
 * The configuration of one node: its settings, and values that are derived from them and from the
 * container.
 */
import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import { containerLimits, type ReadFile } from '../config/cgroup.ts';
import {
  readDirectories,
  readDirectory,
  reloadSettings,
} from '../config/configuration-directory.ts';
import { ConfigurationError } from '../config/errors.ts';
import { readFlags, readSetting, readSettings, type Sources } from '../config/read-settings.ts';
import type { Settings } from '../config/schema.ts';
import type { Certificates } from '../sockets/tls-acceptor.ts';
import { readCertificates } from './certificates.ts';
import { computeMemoryBudget, type MemoryBudget } from './memory-budget.ts';

export interface NodeConfiguration extends Settings {
  readonly threads: number;
  readonly advertiseHost: string;
  readonly budget: MemoryBudget;
  /** Undefined: clients use no TLS. */
  readonly certificates: Certificates | undefined;
}

export interface LoadedConfiguration {
  readonly configuration: NodeConfiguration;
  readonly sources: Sources;
  /** One sentence for each rejected setting in the configuration directory, for the log. */
  readonly rejected: readonly string[];
}

/** Reads the configuration. Throws ConfigurationError if a setting is wrong. */
export function readConfiguration(
  environment: Readonly<Record<string, string | undefined>>,
  argv: readonly string[],
  read: ReadFile = readText,
): LoadedConfiguration {
  const given: Sources = { flags: readFlags(argv), environment };
  const directory = readSetting('secretsDirectory', given);
  const sources = directory === undefined ? given : { ...given, secrets: readDirectory(directory) };
  const started = readSettings(sources);
  const hasPasswords = started.password !== undefined || started.passwordsDirectory !== undefined;
  if (started.users !== '' && !hasPasswords) {
    throw new ConfigurationError(
      'RDB_USERS has no effect without passwords: set RDB_PASSWORDS_DIRECTORY, too',
    );
  }
  const { settings, rejected } = reloadSettings(started, sources, readDirectories(started));
  return { configuration: deriveConfiguration(settings, read), sources, rejected };
}

function deriveConfiguration(settings: Settings, read: ReadFile): NodeConfiguration {
  const container = containerLimits(read);
  const threads = settings.threads ?? Math.max(1, Math.ceil(container.cpus ?? 1));
  const [memoryLimitBytes, origin] =
    settings.memoryLimit !== undefined
      ? [settings.memoryLimit, 'RDB_MEMORY_LIMIT']
      : container.memoryBytes !== undefined
        ? [container.memoryBytes, "the container's limit"]
        : [totalmem(), "the machine's memory"];
  const budget = computeMemoryBudget({
    memoryLimitBytes,
    origin,
    percent: settings.memoryBudgetPercent,
    threads,
    connectionsMax: settings.connectionsMax,
    scriptLimitFactor: settings.scriptLimitFactor,
    subscriptionMebibytes: settings.subscriptionMebibytes,
    usesTls: settings.tlsDirectory !== undefined,
    keyBytesMax: settings.keyBytesMax,
    valueBytesMax: settings.valueBytesMax,
    hasVolume: settings.dataDirectory !== undefined,
  });
  const advertiseHost = settings.advertiseHost ?? settings.node;
  return { ...settings, threads, advertiseHost, budget, certificates: readCertificates(settings) };
}

function readText(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return undefined;
  }
}
