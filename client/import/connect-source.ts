/** Connects to a live source. It has other settings than the cluster, so its failures need other advice. */
import { RdbError } from '../rdb-error.ts';
import { type RedisAddress, RedisConnection } from '../redis/redis-connection.ts';
import { isUnknownIssuer } from '../tls-settings.ts';

/** A connection to the source has failed. The message has one line, because the operator reports the last one. */
export class SourceError extends RdbError {
  constructor(cause: RdbError, address: RedisAddress) {
    // The lost command was a login or a read, so nothing can have happened.
    super(cause.reason === 'OUTCOME_UNKNOWN' ? 'UNAVAILABLE' : cause.reason, '', { cause });
    // Some errors of Redis end with a full stop.
    const why = cause.message.trimEnd().replace(/\.$/, '');
    this.message = `${why}. ${adviceFor(cause, address)}`;
  }
}

/** Connects and logs in. The signal also closes the connection, because a silent source would keep calls open. Rejects with SourceError. */
export async function connectSource(
  address: RedisAddress,
  options: Parameters<typeof RedisConnection.open>[1],
): Promise<RedisConnection> {
  const source = await RedisConnection.open(address, options).catch((error: unknown) => {
    options.signal.throwIfAborted();
    throw error instanceof RdbError ? new SourceError(error, address) : error;
  });
  source.closeOnAbort(options.signal);
  return source;
}

function adviceFor({ reason, cause, message }: RdbError, { tls }: RedisAddress): string {
  if (reason === 'UNAUTHENTICATED') {
    return 'The source gets the user and password in its URL: redis://user:password@host:port';
  }
  if (isUnknownIssuer(cause)) {
    return "Name the file of the source's issuer in RDB_IMPORT_CA, or set spec.jobs.ca on Kubernetes";
  }
  // With TLS 1.3, a server refuses the client only after the handshake.
  if (tls !== undefined && (reason === 'OUTCOME_UNKNOWN' || message.includes(' alert '))) {
    return 'If the source requires a certificate (tls-auth-clients), set RDB_IMPORT_CERTIFICATE and RDB_IMPORT_KEY';
  }
  return 'Check the URL of the source, which begins with rediss:// for TLS, and otherwise with redis://';
}
