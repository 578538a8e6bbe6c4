/**
 * A process that attacks the nodes of a local cluster. It runs one attack after the other until
 * its parent ends it.
 */

import type { NodePorts } from '@r-db/node/dev/cluster-ports.ts';
import { seededRandom } from '@r-db/proto/seeded-random.ts';
import { chooseOne } from './choose-one.ts';
import { attacks } from './hostile-clients.ts';

export interface AttackTask {
  readonly ports: readonly NodePorts[];
  readonly seed: number;
}

const { ports, seed } = JSON.parse(process.argv[2] ?? '') as AttackTask;
const random = seededRandom(seed);
process.once('disconnect', () => process.exit(0));

for (;;) {
  const [name, attack] = chooseOne(Object.entries(attacks), random);
  const node = chooseOne(ports, random);
  process.send?.(`${name}, at node ${ports.indexOf(node)}`);
  // An attack uses as many numbers as its time allows, so it gets a generator of its own.
  await attack(node, seededRandom(random() * 2 ** 31));
}
