/** The service `rdb.v1.Backup`. */
import type { ServerWritableStream } from '@grpc/grpc-js';
import type {
  BackupServer,
  ReadShardRequest,
  ReadShardResponse,
} from '@r-db/proto/generated/rdb/v1/backup.ts';
import { unreachable } from '@r-db/proto/unreachable.ts';
import { engineLimits } from '../engine/limits.ts';
import { requireAllRights } from './authorize.ts';
import { CallError, endWithError, writeMessage } from './calls.ts';
import type { GrpcContext } from './grpc-context.ts';
import { backupRetryMs } from './limits.ts';
import { notLeaderError } from './not-leader-error.ts';
import { operationError } from './status.ts';

export function backupService(
  context: GrpcContext,
  onFault: (fault: unknown) => void,
): BackupServer {
  return {
    readShard: (call) => {
      readShard(context, call).catch((error: unknown) => endWithError(call, error, onFault));
    },
  };
}

async function readShard(
  context: GrpcContext,
  call: ServerWritableStream<ReadShardRequest, ReadShardResponse>,
): Promise<void> {
  requireAllRights(context, call);
  const { shard } = call.request;
  const opened = context.readCopy(shard);
  if (opened === 'elsewhere') throw new CallError(notLeaderError(context, shard));
  if (opened === 'in-use') {
    const message = `another backup reads shard ${shard} now: wait for its end`;
    throw new CallError(operationError('OVERLOADED', message, { retryAfterMs: backupRetryMs }));
  }
  using reader = opened;
  let format: ReadShardResponse['format'] = {
    hashSeed: context.engine.arena.options.hashSeed,
    contentFormat: engineLimits.contentFormat,
    firstSlot: reader.slots.first,
    lastSlot: reader.slots.last,
  };
  do {
    const part = await reader.next();
    if (typeof part === 'string') throw new CallError(interruption(shard, part));
    // Rights can change during a call.
    requireAllRights(context, call);
    if (!(await writeMessage(call, { format, entries: [...part.entries], cut: part.cut }))) return;
    format = undefined;
  } while (!reader.isAtEnd);
  call.end();
}

function interruption(shard: number, why: 'moved' | 'behind') {
  switch (why) {
    case 'moved':
      return operationError('SHARD_MOVING', `shard ${shard} got another leader or was split`, {
        retryAfterMs: backupRetryMs,
      });
    case 'behind':
      return operationError(
        'OVERLOADED',
        `clients write to shard ${shard} faster than the backup reads it: try again later`,
        { retryAfterMs: backupRetryMs },
      );
    default:
      return unreachable(why);
  }
}
