/** Runs the commands for the expiry of hash fields. */
import {
  CMD_HEXPIRE,
  CMD_HEXPIREAT,
  CMD_HEXPIRETIME,
  CMD_HGETDEL,
  CMD_HGETEX,
  CMD_HPERSIST,
  CMD_HPEXPIRE,
  CMD_HPEXPIREAT,
  CMD_HPEXPIRETIME,
  CMD_HPTTL,
  CMD_HSETEX,
  CMD_HTTL,
} from '../generated/constants';
import { Thread } from '../arena-layout';
import { ABSOLUTE, SECONDS } from '../commands/expiry-options';
import { timeOfCall } from '../twin/renewals';
import { NOT_HERE } from './collection-access';
import {
  expireFields,
  fieldTimes,
  getAndDeleteFields,
  getAndExpireFields,
  persistFields,
  setAndExpireFields,
} from './hash-expiry';

/** Returns NOT_HERE for other commands. */
export function runHashExpiryCommand(thread: Thread): i32 {
  switch (thread.command) {
    case CMD_HEXPIRE:
      return expireFields(thread, SECONDS);
    case CMD_HPEXPIRE:
      return expireFields(thread, 0);
    case CMD_HEXPIREAT:
      return expireFields(thread, SECONDS | ABSOLUTE);
    case CMD_HPEXPIREAT:
      return expireFields(thread, ABSOLUTE);
    case CMD_HTTL:
      return fieldTimes(thread, 1000, timeOfCall(thread));
    case CMD_HPTTL:
      return fieldTimes(thread, 1, timeOfCall(thread));
    case CMD_HEXPIRETIME:
      return fieldTimes(thread, 1000, 0);
    case CMD_HPEXPIRETIME:
      return fieldTimes(thread, 1, 0);
    case CMD_HPERSIST:
      return persistFields(thread);
    case CMD_HGETEX:
      return getAndExpireFields(thread);
    case CMD_HSETEX:
      return setAndExpireFields(thread);
    case CMD_HGETDEL:
      return getAndDeleteFields(thread);
  }
  return NOT_HERE;
}
