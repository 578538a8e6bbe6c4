/**
 * Some commands add no data, but make a collection a little longer. Redis executes them at full memory, because they lack
 * the flag `denyoom`. Clients need them to free memory: a consumer must read an entry before it can delete it.
 */
import {
  CMD_HEXPIRE,
  CMD_HEXPIREAT,
  CMD_HGETEX,
  CMD_HPEXPIRE,
  CMD_HPEXPIREAT,
  CMD_SMOVE,
  CMD_XAUTOCLAIM,
  CMD_XCLAIM,
  CMD_XREADGROUP,
  CMD_ZREMRANGEBYLEX,
  CMD_ZREMRANGEBYRANK,
  CMD_ZREMRANGEBYSCORE,
} from '../generated/constants';
import { Thread } from '../arena-layout';
import { mayGrowIntoReserve } from '../memory/growth';
import { Shard } from '../twin/shard';

/** Whether the current command can store a longer page of `bytes` bytes while memory is short. */
export function fitsAsBookkeeping(thread: Thread, shard: usize, bytes: u32): bool {
  return isBookkeeping(thread.command) && mayGrowIntoReserve(changetype<Shard>(shard), bytes);
}

function isBookkeeping(command: i32): bool {
  switch (command) {
    case CMD_XREADGROUP:
    case CMD_XCLAIM:
    case CMD_XAUTOCLAIM:
    case CMD_HEXPIRE:
    case CMD_HPEXPIRE:
    case CMD_HEXPIREAT:
    case CMD_HPEXPIREAT:
    case CMD_HGETEX:
    case CMD_SMOVE:
    // These copy the members that stay, if they remove most of a large sorted set.
    case CMD_ZREMRANGEBYLEX:
    case CMD_ZREMRANGEBYRANK:
    case CMD_ZREMRANGEBYSCORE:
      return true;
  }
  return false;
}
