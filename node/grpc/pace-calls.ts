/**
 * Limits the time of all gRPC calls in one turn of the event loop. A client can begin many calls at
 * once, and Node.js reads them in the same turn.
 */

import type { BinaryReader } from '@bufbuild/protobuf/wire';
import {
  ServerInterceptingCall,
  type ServerInterceptor,
  type ServiceDefinition,
  type StatusObject,
} from '@grpc/grpc-js';
import type { ClientTime } from '../runtime/client-time.ts';
import { decodeRequest } from './bounded-reader.ts';
import { CallError } from './calls.ts';
import { toStatus } from './status.ts';

/** A request that is not decoded yet. Decoding a long one takes some milliseconds. */
export class EncodedRequest {
  readonly decode: () => unknown;

  constructor(decode: () => unknown) {
    this.decode = decode;
  }
}

/** Returns the same service, but `paceCall` decodes its requests. grpc-js would decode all at once. */
export function decodeLater<Service extends ServiceDefinition>(service: Service): Service {
  const methods = Object.entries(service).map(([name, method]) => {
    // The generated function passes its argument to `decode`, which accepts a reader, too.
    const decode = method.requestDeserialize as (input: Buffer | BinaryReader) => unknown;
    const requestDeserialize = (bytes: Buffer): EncodedRequest =>
      new EncodedRequest(() => decodeRequest(bytes, decode));
    return [name, { ...method, requestDeserialize }];
  });
  return Object.fromEntries(methods) as Service;
}

/**
 * Decodes the requests of a call and starts its handler. If this turn has no time left for clients,
 * this happens in a later turn. Must be called when the call begins, because that work counts too.
 * `holdMemory` keeps a waiting call counted until its result is called.
 */
export function paceCall(
  call: Parameters<ServerInterceptor>[1],
  time: Pick<ClientTime, 'isOver' | 'runLater'>,
  holdMemory: () => () => void,
): ServerInterceptingCall {
  // The first look in a turn starts its time.
  time.isOver;
  const runInTime = (task: () => void): void => {
    if (time.isOver) {
      const release = holdMemory();
      time.runLater(() => {
        release();
        task();
      });
    } else task();
  };
  let hasRequest = false;
  return new ServerInterceptingCall(call, {
    start: (next) =>
      next({
        onReceiveMessage: (message: unknown, receive) => {
          hasRequest = true;
          if (!(message instanceof EncodedRequest)) return receive(message);
          runInTime(() => {
            let request: unknown;
            try {
              request = message.decode();
            } catch (error) {
              call.sendStatus(
                error instanceof CallError ? toStatus(error.error) : (error as StatusObject),
              );
              return;
            }
            receive(request);
          });
        },
        // Most handlers start at the end of the request. Abandoned calls start none, and must not delay other tasks.
        onReceiveHalfClose: (end) => (hasRequest ? runInTime(end) : end()),
      }),
  });
}
