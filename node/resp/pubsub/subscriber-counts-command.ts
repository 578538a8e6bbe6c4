/** SUBSCRIBERCOUNTS, a command between nodes: the caller reports how many of its clients listen to names. Clients can't call it. */
import type { ServerCommand } from '../commands/command.ts';
import { reportedKinds } from './remote-subscribers.ts';

/** `SUBSCRIBERCOUNTS kind name count [name count ...]`, or `SUBSCRIBERCOUNTS reset`, which removes all names of the caller. */
export const subscriberCountsCommand: ServerCommand = {
  name: 'SUBSCRIBERCOUNTS',
  arity: -2,
  run: ({ arguments: given, connection: { peer }, services, reply }) => {
    if (peer === undefined) return reply.error('ERR only other nodes can report subscribers');
    const { remote } = services.pubsub;
    const [, first, ...pairs] = given.map((one) => one.toString('latin1'));
    const kind = reportedKinds.find((one) => one === first);
    remote.forgetClosedNodes();
    if (first === 'reset') remote.forgetNode(peer);
    for (let at = 0; kind !== undefined && at < pairs.length; at += 2) {
      if (remote.setCount(peer, kind, pairs[at] ?? '', Number(pairs[at + 1]))) continue;
      return reply.error('OOM there is no room for more subscriber counts: report them later');
    }
    return reply.ok();
  },
};
