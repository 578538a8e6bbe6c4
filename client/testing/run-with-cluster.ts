import { Readable } from 'node:stream';
import { type Process, runCommandLine } from '../cli/run-command-line.ts';
import type { FakeCluster } from './fake-grpc-cluster.ts';

export type ProcessChanges = Partial<Process> & { terminal?: boolean };

interface Ran {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

/** Runs a command line against the fake cluster. */
export async function runWithCluster(
  cluster: FakeCluster,
  args: readonly string[],
  more: ProcessChanges = {},
): Promise<Ran> {
  const chunks = { out: [] as Buffer[], err: [] as Buffer[] };
  const stream = (list: Buffer[]) => ({
    write: (chunk: string | Uint8Array) => list.push(Buffer.from(chunk as string)),
    isTTY: more.terminal ?? false,
  });
  const code = await runCommandLine({
    program: 'rdb',
    args,
    environment: { RDB_ADDRESSES: cluster.nodes.map(({ address }) => address).join(',') },
    stdout: stream(chunks.out),
    stderr: stream(chunks.err),
    openInput: () => Readable.from([Buffer.from('from input')]),
    signal: new AbortController().signal,
    runProgram: async () => {
      throw new Error('no program here');
    },
    ...more,
  });
  return {
    code,
    out: Buffer.concat(chunks.out).toString(),
    err: Buffer.concat(chunks.err).toString(),
  };
}
