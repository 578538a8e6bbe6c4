/** Runs the relays of `delayed-network.ts`. */
import { parentPort, workerData } from 'node:worker_threads';
import { type DelayedLink, startRelay } from './delay-relay.ts';

await Promise.all((workerData as readonly DelayedLink[]).map(startRelay));
parentPort?.postMessage('listening');
