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
      const { services, reply } = call;
      const patiences = new Map<number, ShardPatience>();
      for (;;) {
        // During each wait, shards can split or move.
        const shard = coveredShards(call).find((one) => !hasPromises(services, one));
        if (shard === undefined) return command.run(call);
        const patience = patiences.get(shard) ?? new ShardPatience(services, shard);
        patiences.set(shard, patience);
        const hasMoved = services.engine.serving(shard).role === 'elsewhere';
        if (hasMoved || !(await patience.wait())) return reply.error(busyShard);
      }
    },
  };
}

function hasPromises({ engine, clock }: Services, shard: number): boolean {
  const serving = engine.serving(shard);
  return serving.role === 'leader' && serving.readUntilMs > clock.monotonicMs();
}
