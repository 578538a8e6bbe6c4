/**
 * The rule for reads, for commands that cover all keys. They use the statistics and the list of led
 * shards, for which the engine doesn't ask its gate.
 */
import type { Services } from '../resp-context.ts';
import { coveredShards, type ServerCommand } from './command.ts';
import { busyShard, ShardPatience } from './shard-patience.ts';

/** Makes a command wait until no other node can have acknowledged writes to the shards that it covers. */
export function whenLeading(command: ServerCommand): ServerCommand {
  return {
    ...command,
    run: async (call) => {
      const { connection, services, reply } = call;
      const { engine } = services;
      const { database } = connection.client;
      for (const shard of coveredShards(call)) {
        const patience = new ShardPatience(services, shard);
        while (!hasPromises(services, shard)) {
          const hasMoved = engine.serving(shard).role === 'elsewhere';
          // In database 0, the command only covers the shards that are left.
          if (hasMoved && database === 0) break;
          if (hasMoved || !(await patience.wait())) return reply.error(busyShard);
        }
      }
      return command.run(call);
    },
  };
}

function hasPromises({ engine, clock }: Services, shard: number): boolean {
  const serving = engine.serving(shard);
  return serving.role === 'leader' && serving.readUntilMs > clock.monotonicMs();
}
