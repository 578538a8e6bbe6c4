/**
 * Starts a cluster of Redis or Valkey. Its masters have the same number of replicas. It writes
 * nothing to disk except the list of its nodes.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { freePort } from '@r-db/node/dev/free-ports.ts';
import { shardToSlots } from '@r-db/proto/slots.ts';
import { BenchError } from '../errors.ts';
import { limits } from '../limits.ts';
import { type Child, outputOf, startChild } from '../process.ts';
import { ask, lines } from './ask-server.ts';

/** The programs of Redis, or of Valkey, which has the same protocol and the same commands. */
export interface RedisPrograms {
  readonly title: string;
  readonly server: string;
  /** The command line tool, which moves slots between masters. */
  readonly cli: string;
  readonly debianPackage: string;
}

export const redisPrograms: RedisPrograms = {
  title: 'Redis',
  server: 'redis-server',
  cli: 'redis-cli',
  debianPackage: 'redis-server',
};

/** `directory` has the programs. Without it, they are on the PATH. */
export function valkeyPrograms(directory?: string): RedisPrograms {
  const path = (name: string): string => (directory === undefined ? name : join(directory, name));
  return {
    title: 'Valkey',
    server: path('valkey-server'),
    cli: path('valkey-cli'),
    debianPackage: 'valkey-server',
  };
}

interface RedisClusterShape {
  readonly programs?: RedisPrograms;
  readonly masters: number;
  /** Replicas of each master. 1 by default. */
  readonly replicas?: number;
  readonly nodeTimeoutMs: number;
}

interface RedisNode {
  readonly port: number;
  readonly busPort: number;
  child: Child | undefined;
}

export class RedisCluster implements AsyncDisposable {
  readonly version: string;
  readonly nodes: RedisNode[] = [];
  readonly masters: number;
  readonly #programs: RedisPrograms;
  readonly #nodeTimeoutMs: number;
  readonly #directory: string;

  static async start(shape: RedisClusterShape): Promise<RedisCluster> {
    const { masters, replicas = 1, programs = redisPrograms } = shape;
    const printed = await outputOf(programs.server, ['--version'], programs.debianPackage);
    const version = /v=([\d.]+)/.exec(printed)?.[1] ?? 'unknown';
    const directory = await mkdtemp(join(tmpdir(), 'rdb-bench-redis-'));
    const cluster = new RedisCluster({ ...shape, programs, version, directory });
    try {
      for (let i = 0; i < (1 + replicas) * masters; i++) await cluster.#startNode();
      await cluster.#form();
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
    return cluster;
  }

  private constructor(
    made: RedisClusterShape & {
      readonly programs: RedisPrograms;
      readonly version: string;
      readonly directory: string;
    },
  ) {
    this.version = made.version;
    this.masters = made.masters;
    this.#programs = made.programs;
    this.#nodeTimeoutMs = made.nodeTimeoutMs;
    this.#directory = made.directory;
  }

  /** Starts another master and connects it to the others. It has no slots. Returns its ID. */
  async addMaster(port: number): Promise<string> {
    const index = await this.#startNode(port);
    await this.#meet(index);
    await this.#untilConnected();
    await this.#untilAgreed();
    return await this.#idOf(index);
  }

  /** Ends a master without slots, after all other nodes have forgotten it. */
  async removeMaster(id: string, port: number): Promise<void> {
    await this.#runClusterCommand('del-node', id);
    const index = this.nodes.findIndex((node) => node.port === port);
    await this.nodes.splice(index, 1)[0]?.child?.[Symbol.asyncDispose]();
  }

  /**
   * Runs `--cluster rebalance`, which moves slots until each master has the part of its weight.
   * `weights` are `ID=WEIGHT`. The default is 1.
   */
  async rebalance(weights: readonly string[] = []): Promise<void> {
    const options = weights.length === 0 ? [] : ['--cluster-weight', ...weights];
    await this.#runClusterCommand('rebalance', '--cluster-use-empty-masters', ...options);
    await this.#untilAgreed();
    // The tool of Valkey 9.1 reports success even if it leaves slots half moved.
    const seen = await Promise.all(this.nodes.map(({ port }) => nodesSeenBy(port)));
    if (seen.flat().some((line) => line.includes(' ['))) {
      throw new BenchError(`${this.#programs.cli} has not finished moving the slots`);
    }
  }

  /** Sends SIGKILL to the master that owns the slots of this group. */
  async killMasterOf(group: number): Promise<void> {
    const { firstSlot } = shardToSlots(group, this.masters);
    for (const node of this.nodes) {
      if (node.child === undefined) continue;
      const seen = await nodesSeenBy(node.port);
      const mine = seen.find((line) => line.includes('myself,master'));
      if (mine === undefined || !mine.includes(` ${firstSlot}-`)) continue;
      process.kill(node.child.pid, 'SIGKILL');
      node.child = undefined;
      return;
    }
    throw new BenchError(`no master has slot ${firstSlot}`);
  }

  /** Starts the killed process again, and waits until each master has its replica. */
  async restore(): Promise<void> {
    for (const node of this.nodes) if (node.child === undefined) await this.#run(node);
    await this.#untilWhole();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.nodes.map(({ child }) => child?.[Symbol.asyncDispose]()));
    await rm(this.#directory, { recursive: true, force: true });
  }

  async #form(): Promise<void> {
    for (const [i, { port }] of this.nodes.entries()) {
      const { firstSlot, lastSlot } = shardToSlots(i % this.masters, this.masters);
      // Otherwise each master adds its slots in the same epoch, and the cluster must first resolve
      // the conflict.
      await order(port, `CLUSTER SET-CONFIG-EPOCH ${i + 1}`);
      if (i < this.masters) await order(port, `CLUSTER ADDSLOTSRANGE ${firstSlot} ${lastSlot}`);
      if (i > 0) await this.#meet(i);
    }
    await this.#untilConnected();
    for (const [i, { port }] of this.nodes.entries()) {
      if (i < this.masters) continue;
      await order(port, `CLUSTER REPLICATE ${await this.#idOf(i % this.masters)}`);
    }
    await this.#untilWhole();
  }

  async #meet(index: number): Promise<void> {
    const [first] = this.nodes;
    if (first === undefined) throw new BenchError('a cluster needs nodes');
    const port = this.nodes[index]?.port ?? 0;
    await order(port, `CLUSTER MEET 127.0.0.1 ${first.port} ${first.busPort}`);
  }

  async #idOf(index: number): Promise<string> {
    const id = await ask(this.nodes[index]?.port ?? 0, 'CLUSTER MYID\r\n', lines(2));
    return id.split('\r\n')[1] ?? '';
  }

  #untilConnected(): Promise<void> {
    return until('all nodes know each other', async () => {
      const seen = await Promise.all(this.nodes.map(({ port }) => nodesSeenBy(port)));
      return seen.every(
        (nodes) => nodes.filter((line) => !line.includes('handshake')).length === this.nodes.length,
      );
    });
  }

  /** The command line tool refuses to change a cluster whose nodes know different owners of slots. */
  #untilAgreed(): Promise<void> {
    return until('all nodes know the same owner of each slot', async () => {
      const seen = await Promise.all(this.nodes.map(({ port }) => nodesSeenBy(port)));
      return new Set(seen.map(ownersOf)).size === 1;
    });
  }

  async #runClusterCommand(command: string, ...words: readonly string[]): Promise<void> {
    const { cli, debianPackage } = this.#programs;
    const address = `127.0.0.1:${this.nodes[0]?.port}`;
    const argv = ['--cluster', command, address, ...words, '--cluster-yes'];
    await outputOf(cli, argv, debianPackage);
  }

  #untilWhole(): Promise<void> {
    return until('every master has its replica', async () => {
      const seen = await Promise.all(this.nodes.map(({ port }) => infoOf(port)));
      const masters = seen.filter((info) => info.includes('role:master'));
      const isAlone = this.nodes.length === this.masters;
      return (
        seen.every((info) => info.includes('cluster_state:ok')) &&
        masters.length === this.masters &&
        masters.every((info) => isAlone || info.includes('state=online')) &&
        seen.every((info) => info.includes('role:master') || info.includes('master_link_status:up'))
      );
    });
  }

  /** Returns the index of the new node. */
  async #startNode(port?: number): Promise<number> {
    const node = { port: port ?? (await freePort()), busPort: await freePort(), child: undefined };
    const index = this.nodes.push(node) - 1;
    await this.#run(node);
    return index;
  }

  async #run(node: RedisNode): Promise<void> {
    const { port, busPort } = node;
    const settings = {
      port,
      'cluster-port': busPort,
      bind: '127.0.0.1',
      save: '',
      appendonly: 'no',
      dir: this.#directory,
      'cluster-enabled': 'yes',
      'cluster-config-file': `nodes-${port}.conf`,
      'cluster-node-timeout': this.#nodeTimeoutMs,
      'repl-diskless-sync-delay': 0,
    };
    node.child = await startChild({
      command: this.#programs.server,
      argv: Object.entries(settings).flatMap(([name, value]) => [`--${name}`, String(value)]),
      debianPackage: this.#programs.debianPackage,
      isReady: async () =>
        /^[+-](PONG|MASTERDOWN|LOADING)/.test(await ask(port, 'PING\r\n', lines(1))),
    });
  }
}

async function order(port: number, words: string): Promise<void> {
  const answer = await ask(port, `${words}\r\n`, lines(1));
  if (!answer.startsWith('+OK')) throw new BenchError(`${words}: ${answer.trim()}`);
}

/** Returns the lines of CLUSTER NODES. */
async function nodesSeenBy(port: number): Promise<string[]> {
  const seen = await askBulk(port, 'CLUSTER NODES');
  return seen.split('\n').filter((line) => line !== '');
}

/** Returns the ID and the slots of each master, from the lines of CLUSTER NODES. */
export function ownersOf(lines: readonly string[]): string {
  const owners = lines.flatMap((line) => {
    const [id, , , , , , , , ...slots] = line.split(' ');
    // A slot in brackets is being moved. Only its two nodes know this.
    const owned = slots.filter((range) => !range.startsWith('['));
    return owned.length === 0 ? [] : [`${id} ${owned.join(' ')}`];
  });
  return owners.sort().join('\n');
}

/** Returns the text of INFO replication and of CLUSTER INFO. */
async function infoOf(port: number): Promise<string> {
  return (await askBulk(port, 'INFO replication')) + (await askBulk(port, 'CLUSTER INFO'));
}

/** Returns the text of an answer that is one bulk string. */
async function askBulk(port: number, question: string): Promise<string> {
  const headOf = (answer: string): string => answer.slice(0, answer.indexOf('\r\n') + 2);
  const isWhole = (answer: string): boolean => {
    const head = headOf(answer);
    return head !== '' && answer.length >= head.length + Number(head.slice(1)) + 2;
  };
  const answer = await ask(port, `${question}\r\n`, (text) => text[0] !== '$' || isWhole(text));
  return answer.slice(headOf(answer).length, -2);
}

async function until(what: string, test: () => Promise<boolean>): Promise<void> {
  const begin = performance.now();
  while (!(await test().catch(() => false))) {
    if (performance.now() - begin > limits.wholeTimeoutMs) {
      throw new BenchError(`Redis Cluster: ${what}: not after ${limits.wholeTimeoutMs} ms`);
    }
    await delay(limits.clusterPollMs);
  }
}
