import { createServer } from 'node:net';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { checkPorts, localhost, planPorts } from './cluster-ports.ts';
import { readOptions } from './dev-options.ts';
import { LocalClusterError } from './errors.ts';
import { freePorts } from './free-ports.ts';
import { showLine } from './log-line.ts';

describe('options of the local cluster', () => {
  it('have defaults', () => {
    expect(readOptions([])).to.deep.equal({
      nodes: 3,
      port: 6379,
      shards: 12,
      threads: 1,
      replicationFactor: 3,
      totalLoss: 'Reset',
      password: undefined,
      settings: {},
      whenFull: 'Refuse',
      transactions: 'OneSlot',
      data: undefined,
      inspect: undefined,
      nodeOptions: [],
      verbose: false,
      help: false,
    });
  });

  it('are read', () => {
    const options = readOptions(['--nodes', '1', '--port=7000', '--threads', '2', '--verbose']);
    expect(options).to.deep.include({ nodes: 1, port: 7000, threads: 2, verbose: true });
    expect(options.replicationFactor).to.equal(1);
  });

  it('collects settings for the nodes', () => {
    const { settings } = readOptions(['--set', 'RDB_PASSWORD=a=b', '--set=RDB_USERS=[]']);
    expect(settings).to.deep.equal({ RDB_PASSWORD: 'a=b', RDB_USERS: '[]' });
  });

  it('for a debugger and for profiles are read', () => {
    const options = readOptions(['--inspect', '9229', '--node-options=--cpu-prof --no-warnings']);
    expect(options.inspect).to.equal(9229);
    expect(options.nodeOptions).to.deep.equal(['--cpu-prof', '--no-warnings']);
  });

  const wrong: readonly [string[], string][] = [
    [['--nodes', '0'], '--nodes 0: it must be a whole number from 1 to 16'],
    [['--nodes', '3.5'], '--nodes 3.5: it must be a whole number'],
    [['--nodes', '2', '--replication-factor', '3'], 'it must be a whole number from 1 to 2'],
    [['--shards', '2000'], '--shards 2000: it must be a whole number from 1 to 1024'],
    [['--inspect', '0'], '--inspect 0: it must be a whole number from 1 to 65520'],
    [['--password', ''], '--password: it must have 1 to 512 characters'],
    [['--set', 'users'], '--set users: it must have the form RDB_NAME=VALUE'],
    [['--data', ''], '--data: it must be the path of a folder'],
    [['--port', 'http'], '--port http: it must be a whole number from 1 to 65535'],
    [['--when-full', 'LRU'], '--when-full LRU: it must be one of Refuse, EvictLRU'],
    [['--transactions', 'All'], '--transactions All: it must be OneSlot or PerSlot'],
    [['--total-loss', 'Ask'], '--total-loss Ask: it must be Reset or Hold'],
    [['--node', '3'], "Unknown option '--node'"],
    [['3'], "Unexpected argument '3'"],
  ];
  for (const [argv, message] of wrong) {
    it(`refuses ${argv.join(' ')}`, () => {
      expect(() => readOptions(argv)).to.throw(LocalClusterError, message);
    });
  }
});

describe('ports of the local cluster', () => {
  it('are those of the documentation', () => {
    expect(planPorts(6379, 3)[2]).to.deep.equal({
      any: 6381,
      resp: 9381,
      grpc: 7381,
      peer: 8381,
      sentinel: 8881,
      metrics: 9123,
    });
  });

  it('must fit', () => {
    expect(() => planPorts(65_000, 1)).to.throw(LocalClusterError, 'must be from 1 to 62535');
  });

  it('must be free, and all that are not are named', async () => {
    const [ports] = await freePorts(1);
    if (ports === undefined) throw new Error('unreachable');
    await checkPorts([ports]);
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(ports.grpc, localhost, resolve));
    try {
      const error = await checkPorts([ports]).catch((thrown: unknown) => thrown);
      expect(error).to.be.instanceOf(LocalClusterError);
      expect(String(error)).to.contain(`${ports.grpc} (grpc of node 0: EADDRINUSE)`);
      expect(String(error)).to.contain('--port');
    } finally {
      await new Promise((resolve) => server.close(resolve));
    }
  });
});

describe('log lines of the local cluster', () => {
  const line = (level: string): string =>
    JSON.stringify({ level, time: 1, pid: 2, node: 'local-0', shard: 3, msg: 'lease-lost' });

  it('are plain text without unimportant fields', () => {
    expect(showLine('local-0', line('error'), { verbose: false })).to.equal(
      'local-0: error: lease-lost shard=3',
    );
  });

  it('are only printed for warnings and errors, unless all are requested', () => {
    expect(showLine('local-0', line('info'), { verbose: false })).to.equal(undefined);
    expect(showLine('local-0', line('info'), { verbose: true })).to.contain('info: lease-lost');
  });

  it("can't forge other lines, or control the terminal", () => {
    const forged = { level: 'warn', msg: 'a\nlocal-1: error', text: '\r\u001b[2J' };
    expect(showLine('local-0', JSON.stringify(forged), { verbose: false })).to.equal(
      'local-0: warning: a\n    local-1: error text=\\x0d\\x1b[2J',
    );
  });

  it("are printed unchanged if they aren't JSON", () => {
    expect(showLine('local-0', '{broken', { verbose: false })).to.equal('local-0: {broken');
    expect(showLine('local-0', 'Error: x', { verbose: false })).to.equal('local-0: Error: x');
    expect(showLine('local-0', ' ', { verbose: true })).to.equal(undefined);
  });
});
