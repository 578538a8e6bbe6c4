/** Every command that runs in JavaScript, by name. */
import { acl } from './acl.ts';
import { auth } from './auth.ts';
import { client } from './client.ts';
import { cluster } from './cluster.ts';
import type { ServerCommand } from './command.ts';
import { commandTable } from './command-table.ts';
import { config } from './config.ts';
import { databaseSize } from './database-size.ts';
import { debug } from './debug.ts';
import { flushAll, flushDatabase } from './flush.ts';
import { hello } from './hello.ts';
import { info } from './info.ts';
import { keys } from './keys.ts';
import { latency } from './latency.ts';
import { lolwut } from './lolwut.ts';
import { memory } from './memory.ts';
import { moduleCommand } from './module.ts';
import { monitor } from './monitor.ts';
import { object } from './object.ts';
import { move, swapDatabases } from './other-databases.ts';
import { pubsub } from './pubsub.ts';
import { randomKey } from './random-key.ts';
import { role } from './role.ts';
import { backgroundSave, lastSave, rewriteLog, save } from './save.ts';
import { scan } from './scan.ts';
import { script } from './script.ts';
import { sentinel } from './sentinel.ts';
import { asking, quit, readOnly, readWrite, reset, select, time } from './session.ts';
import { slowlog } from './slowlog.ts';
import { groupContainer, infoContainer } from './stream-containers.ts';
import { subscribeCommands } from './subscribe.ts';
import { wait } from './wait.ts';
import { whenLeading } from './when-leading.ts';

export const serverCommands: ReadonlyMap<string, ServerCommand> = new Map(
  [
    acl,
    asking,
    auth,
    backgroundSave,
    client,
    cluster,
    commandTable,
    config,
    whenLeading(databaseSize),
    debug,
    flushAll,
    whenLeading(flushDatabase),
    move,
    swapDatabases,
    hello,
    info,
    whenLeading(keys),
    lastSave,
    latency,
    memory,
    lolwut,
    moduleCommand,
    monitor,
    object,
    pubsub,
    quit,
    readOnly,
    readWrite,
    reset,
    whenLeading(randomKey),
    rewriteLog,
    role,
    save,
    whenLeading(scan),
    script,
    select,
    sentinel,
    slowlog,
    ...subscribeCommands,
    groupContainer,
    infoContainer,
    time,
    wait,
  ].map((command) => [command.name, command]),
);
