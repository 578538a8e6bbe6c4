/**
 * Node.js passes on each TLS record by itself, and reads up to 90,000 short ones from a connection before
 * others have their turn. So a client without a login must not send many records at once.
 */
import type { Socket } from 'node:net';
import { accessLimits } from '../access/limits.ts';
import type { Client } from './client-state.ts';

/** Closes a TLS connection that sends too many records in one turn of the event loop, until its login. */
export function limitStrangerRecords(socket: Socket, client: Pick<Client, 'user'>): void {
  if (!('encrypted' in socket) || client.user.isLoggedIn) return;
  let records = 0;
  const endTurn = (): void => {
    records = 0;
  };
  socket.on('data', function countRecord() {
    if (client.user.isLoggedIn) socket.off('data', countRecord);
    else if (++records === 1) setImmediate(endTurn);
    else if (records > accessLimits.strangerRecordsMax) socket.destroy();
  });
}
