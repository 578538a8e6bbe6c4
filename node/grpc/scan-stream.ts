/**
 * `KeyValue.Scan`: sends the keys of one shard after the other, in pages. Each page has a token,
 * and any node can continue from there.
 */
import type { ServerWritableStream } from '@grpc/grpc-js';
import type { ScanRequest, ScanResponse } from '@r-db/proto/generated/rdb/v1/key_value.ts';
import { shardsMax } from '@r-db/proto/limits.ts';
import { Glob } from '../engine/glob.ts';
import type { ScanOptions, ScanResult } from '../engine/shard-scanner.ts';
import { matchingEntries } from '../runtime/scan-match.ts';
import { requireDatabase } from './authorize.ts';
import type { WaitLimit } from './batch.ts';
import { CallError, waitLimitOf, writeMessage } from './calls.ts';
import type { GrpcContext } from './grpc-context.ts';
import {
  parkMsMax,
  parkStepMsMax,
  retryAfterMs,
  scanMatchBytesMax,
  scanPageBytesMax,
  scanPageKeysDefault,
  scanPageKeysMax,
  scanSliceKeys,
} from './limits.ts';
import { notLeaderError } from './not-leader-error.ts';
import { operationError } from './status.ts';
import { readScanToken, type ScanToken, writeScanToken, writeVersion } from './tokens.ts';

type ScanCall = ServerWritableStream<ScanRequest, ScanResponse>;

export async function runScan(context: GrpcContext, call: ScanCall): Promise<void> {
  const { request } = call;
  requireDatabase(context, call);
  let shards = shardsOf(context, request);
  const options = optionsOf(request);
  const token = tokenOf(request, shards);
  const patience = waitLimitOf(call, context.clock);
  const { time } = context;
  const isGone = (): boolean => call.cancelled;
  let returned = 0n;
  for (
    let place = token === undefined ? 0 : shards.indexOf(token.shard);
    place < shards.length;
    place++
  ) {
    const shard = shards[place] ?? 0;
    let resumed = token?.shard === shard ? token : undefined;
    let cursor = resumed?.cursor ?? 0n;
    // This function ends before the client reads, which frees the entries that the page leaves out.
    const sendPage = async (): Promise<boolean> => {
      const { generation, result } = await readScanPage(context, {
        shard,
        cursor,
        options,
        patience,
      });
      checkGeneration(resumed, generation);
      cursor = result.cursor;
      resumed = { shard, generation, cursor };
      // A split can have moved keys that the scan hasn't reached yet.
      const known = context.engine.shardNumbers();
      if (request.shards.length === 0) shards = [...new Set([...shards, ...known])];
      const next = nextToken(shards, { place, cursor, generation });
      const matching = await matchPage(context, result, options, isGone);
      // Rights can change during a call.
      const user = requireDatabase(context, call);
      const entries = user.hasAllKeys
        ? matching
        : matching.filter(({ key }) => user.mayAccess(key));
      returned += BigInt(entries.length);
      const page = {
        entries: entries.map((entry) => entryOf(entry, generation)),
        resumeToken: next,
        shard,
        shardsTotal: known.length,
      };
      return writeMessage(call, page);
    };
    do {
      if (!(await sendPage())) return;
      if (request.limit > 0n && returned >= request.limit) return;
      if (time.isOver) await time.nextTurn();
    } while (cursor !== 0n);
  }
}

/** The page counts as memory of calls, because it can have a long value, and a slow pattern holds it for many turns. */
async function matchPage(
  { memory, time }: GrpcContext,
  { entries }: ScanResult,
  { match }: ScanOptions,
  isGone: () => boolean,
): Promise<ScanResult['entries']> {
  const isDecided = !entries.some(({ undecided }) => undecided);
  const bytes = entries.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0);
  memory.countRead(bytes);
  try {
    if (memory.canEncode(bytes)) {
      if (isDecided) return entries;
      if (memory.hasRoom) return await matchingEntries(entries, match, { time, isGone });
    }
    const message = 'the memory for gRPC calls has no room for this page, try again later';
    throw new CallError(operationError('OVERLOADED', message, { retryAfterMs }));
  } finally {
    memory.releaseRead(bytes);
  }
}

interface Place {
  readonly shard: number;
  readonly cursor: bigint;
  readonly options: ScanOptions;
  readonly patience: WaitLimit;
}

/** Reads one page. If the shard is parked, this waits as long as a batch would. */
async function readScanPage(
  context: GrpcContext,
  { shard, cursor, options, patience }: Place,
): Promise<{ generation: number; result: ScanResult }> {
  const { engine, clock } = context;
  const untilMs = Math.min(patience.deadlineMs, clock.monotonicMs() + parkMsMax);
  for (;;) {
    const serving = engine.serving(shard);
    const result = engine.scan(shard, cursor, options, clock.nowMs(), clock.monotonicMs());
    if (result.status === 'not-leader') throw new CallError(notLeaderError(context, shard));
    if (result.status === 'ok' && serving.role === 'leader') {
      return { generation: serving.generation, result };
    }
    const leftMs = untilMs - clock.monotonicMs();
    if (leftMs <= 0 || patience.cancelled()) {
      throw new CallError(
        operationError('NO_LEADER', `shard ${shard} is changing its leader`, {
          retryAfterMs: retryAfterMs,
        }),
      );
    }
    await engine.waitForShard(shard, Math.min(leftMs, parkStepMsMax));
  }
}

function entryOf(
  entry: ScanResult['entries'][number],
  generation: number,
): ScanResponse['entries'][number] {
  return {
    key: entry.key,
    version: writeVersion({ generation, version: entry.version ?? 0n }),
    ...(entry.value === undefined || entry.type !== 'string' ? {} : { value: entry.value }),
    ...(entry.expireAtMs === undefined ? {} : { expireAtMs: entry.expireAtMs }),
  };
}

/**
 * Returns the token after a page. It is empty after the last page. At the end of a shard it names
 * the start of the next shard, in any generation.
 */
function nextToken(
  shards: readonly number[],
  { place, cursor, generation }: { place: number; cursor: bigint; generation: number },
): Uint8Array {
  if (cursor !== 0n) return writeScanToken({ shard: shards[place] ?? 0, generation, cursor });
  const next = shards[place + 1];
  if (next === undefined) return new Uint8Array(0);
  return writeScanToken({ shard: next, generation: 0, cursor: 0n });
}

function checkGeneration(token: ScanToken | undefined, generation: number): void {
  if (token === undefined || token.cursor === 0n || token.generation === generation) return;
  throw new CallError(
    operationError(
      'GENERATION_CHANGED',
      `shard ${token.shard} has lost all its running copies during the scan: restart the scan`,
    ),
  );
}

function shardsOf({ engine }: GrpcContext, { shards }: ScanRequest): readonly number[] {
  if (shards.length === 0) return engine.shardNumbers();
  // The caller can know a new shard before this node does. Then another node leads it.
  const wrong = shards.find((shard) => shard >= shardsMax);
  if (wrong !== undefined) {
    throw invalidArgument(`shards must be below ${shardsMax}; ${wrong} is not`);
  }
  if (new Set(shards).size < shards.length) throw invalidArgument('shards must not name one twice');
  return shards;
}

function optionsOf(request: ScanRequest): ScanOptions {
  const { pageSize, match, withValues } = request;
  if (pageSize > scanPageKeysMax) {
    throw invalidArgument(`page_size must be at most ${scanPageKeysMax}`);
  }
  if (match.length > scanMatchBytesMax) {
    throw invalidArgument(`match must have at most ${scanMatchBytesMax} bytes`);
  }
  return {
    keysMax: pageSize === 0 ? scanPageKeysDefault : Math.min(pageSize, scanSliceKeys),
    bytesMax: scanPageBytesMax,
    withValues,
    ...(match.length === 0 ? {} : { match: new Glob(match) }),
  };
}

function tokenOf({ resumeToken }: ScanRequest, shards: readonly number[]): ScanToken | undefined {
  if (resumeToken.length === 0) return undefined;
  const token = readScanToken(resumeToken);
  if (token === undefined) throw invalidArgument('resume_token must be one that a page came with');
  if (!shards.includes(token.shard)) {
    throw invalidArgument('resume_token is of a shard that shards does not name');
  }
  return token;
}

function invalidArgument(message: string): CallError {
  return new CallError(operationError('INVALID', message));
}
