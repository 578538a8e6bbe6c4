import { any } from './any.ts';
import { catchUp } from './catch-up.ts';
import { collections } from './collections.ts';
import type { Command } from './command.ts';
import { compression } from './compression.ts';
import { engine } from './engine.ts';
import { eviction } from './eviction.ts';
import { failover } from './failover.ts';
import { grpc } from './grpc.ts';
import { latency } from './latency.ts';
import { memory } from './memory.ts';
import { persistence } from './persistence.ts';
import { replication } from './replication.ts';
import { resp } from './resp.ts';
import { scaling } from './scaling.ts';
import { start } from './start.ts';
import { storm } from './storm.ts';
import { stringCommands } from './string-commands.ts';
import { strings } from './strings.ts';
import { tls } from './tls.ts';

/** The commands of `npm run bench`, by name. */
export const commands: Readonly<Record<string, Command>> = {
  resp,
  commands: stringCommands,
  tls,
  latency,
  memory,
  collections,
  eviction,
  start,
  replication,
  persistence,
  any,
  failover,
  storm,
  'catch-up': catchUp,
  scaling,
  grpc,
  engine,
  compression,
  strings,
};
