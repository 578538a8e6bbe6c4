/** Runs a node as a separate process. The test's process serves its Leases. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { realScheduler } from '@r-db/kubernetes/scheduler.ts';
import { serveLeasesOnSocket } from '@r-db/leases/channel-socket.ts';
import type { LeaseAdmin } from '@r-db/leases/lease-store.ts';
import { MemoryLeases } from '@r-db/leases/memory-leases.ts';
import { freePort } from '../../dev/free-ports.ts';
import { makeLeases } from '../../dev/make-leases.ts';
import type { MemoryCgroup } from '../../dev/memory-cgroup.ts';
import { compileCache } from '../../dev/node-environment.ts';
import { nodeProgram } from '../../dev/node-program.ts';
import { allocatorSettings } from '../../dev/supervised-node.ts';

/** The Leases of the cluster `demo` with one node, and a folder for its files. */
export class TestCluster implements AsyncDisposable {
  readonly folder: string;
  readonly leases: LeaseAdmin;
  readonly shards: number;
  readonly #serving: AsyncDisposable;

  private constructor(parts: {
    readonly folder: string;
    readonly leases: LeaseAdmin;
    readonly shards: number;
    readonly serving: AsyncDisposable;
  }) {
    this.folder = parts.folder;
    this.leases = parts.leases;
    this.shards = parts.shards;
    this.#serving = parts.serving;
  }

  static async start(shards = 8): Promise<TestCluster> {
    const folder = mkdtempSync(join(tmpdir(), 'rdb-node-'));
    const leases = new MemoryLeases({ scheduler: realScheduler }).client('test');
    await makeLeases(leases, {
      cluster: 'demo',
      clusterId: 'b7a1',
      nodes: 1,
      shards,
      replicationFactor: 1,
    });
    const serving = await serveLeasesOnSocket({ path: join(folder, 'leases'), store: leases });
    return new TestCluster({ folder, leases, shards, serving });
  }

  async environment(): Promise<Record<string, string>> {
    return {
      PATH: process.env['PATH'] ?? '',
      RDB_CLUSTER: 'demo',
      RDB_CLUSTER_ID: 'b7a1',
      RDB_NODE: 'demo-0',
      RDB_POD_UID: 'pod',
      RDB_SHARDS: String(this.shards),
      RDB_HASH_SEED: '0123456789abcdef',
      RDB_PEER_KEY: 'ab'.repeat(32),
      RDB_THREADS: '1',
      RDB_BIND_ADDRESS: '127.0.0.1',
      RDB_ADVERTISE_HOST: '127.0.0.1',
      RDB_RESP_PORT: String(await freePort()),
      RDB_SENTINEL_PORT: String(await freePort()),
      RDB_ANY_PORT: String(await freePort()),
      RDB_GRPC_PORT: String(await freePort()),
      RDB_PEER_PORT: String(await freePort()),
      RDB_METRICS_PORT: String(await freePort()),
      RDB_MEMORY_LIMIT: '1Gi',
      RDB_LEASES: `socket:${join(this.folder, 'leases')}`,
      RDB_SHUTDOWN_GRACE_SECONDS: '5',
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#serving[Symbol.asyncDispose]();
    rmSync(this.folder, { recursive: true, force: true });
  }
}

export class ChildNode implements AsyncDisposable {
  readonly environment: Readonly<Record<string, string>>;
  readonly child: ChildProcess;
  /** The whole output of the process. */
  output = '';
  readonly #exited: Promise<unknown>;
  #changed: (() => void) | undefined;

  constructor(
    environment: Readonly<Record<string, string>>,
    flags: readonly string[] = [],
    memoryCgroup?: MemoryCgroup,
  ) {
    this.environment = environment;
    const command = { file: process.execPath, args: [nodeProgram, ...flags] };
    const { file, args } = memoryCgroup?.wrap(command.file, command.args) ?? command;
    this.child = spawn(file, args, {
      env: { NODE_COMPILE_CACHE: compileCache, ...allocatorSettings, ...environment },
    });
    for (const stream of [this.child.stdout, this.child.stderr]) {
      stream?.on('data', (chunk: Buffer) => {
        this.output += chunk.toString();
        this.#changed?.();
      });
    }
    this.#exited = once(this.child, 'close').then(() => this.#changed?.());
  }

  get respPort(): number {
    return Number(this.environment['RDB_RESP_PORT']);
  }

  /** Resolves when the output contains `text`. Rejects if the process ends before that. */
  async waitForOutput(text: string): Promise<void> {
    while (!this.output.includes(text)) {
      if (this.child.exitCode !== null || this.child.signalCode !== null) {
        throw new Error(`ended without the output ${JSON.stringify(text)}:\n${this.output}`);
      }
      await new Promise<void>((resolve) => {
        this.#changed = resolve;
      });
    }
  }

  /** Resolves when the node leads every shard. */
  async waitForLeadership(shards: number): Promise<void> {
    for (let shard = 0; shard < shards; shard++) {
      await this.waitForOutput(`"shard":${shard},"epoch":`);
    }
  }

  /** Waits for the end of the process, and returns its exit code. */
  async waitForExit(): Promise<number | null> {
    await this.#exited;
    return this.child.exitCode;
  }

  http(path: string, headers: Readonly<Record<string, string>> = {}): Promise<Response> {
    const url = `http://127.0.0.1:${this.environment['RDB_METRICS_PORT']}${path}`;
    return fetch(url, { headers: { ...headers, connection: 'close' } });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.child.kill('SIGKILL');
    await this.#exited;
  }
}
