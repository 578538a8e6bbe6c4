/**
 * Ends a call whose further requests can't be accepted. A status such as OVERLOADED promises that
 * requests without an answer were not executed. So it must follow the answers to all requests that
 * the handler has received, and the handler must receive no more.
 */
import { constants, type ServerHttp2Stream } from 'node:http2';
import { ServerInterceptingCall, type ServerInterceptor, status } from '@grpc/grpc-js';

type Call = Parameters<ServerInterceptor>[1];
type Status = Parameters<Call['sendStatus']>[0];

/** These promise nothing, and answers may never follow them. So they don't wait. */
const unknownOutcomes = [status.DEADLINE_EXCEEDED, status.INTERNAL];

export class CallRefusal {
  readonly #call: Call;
  readonly #stream: ServerHttp2Stream;
  readonly #sendStatus: Call['sendStatus'];
  #status: Status | undefined;
  #unanswered = 0;

  constructor(call: Call, stream: ServerHttp2Stream) {
    this.#call = call;
    this.#stream = stream;
    this.#sendStatus = call.sendStatus.bind(call);
  }

  get isRefused(): boolean {
    return this.#status !== undefined;
  }

  get waitsForAnswers(): boolean {
    return this.#unanswered > 0;
  }

  /** Only the first refusal counts. More of the request can arrive before the call is closed. */
  refuseRest(given: Status): void {
    if (this.isRefused) return;
    this.#status = given;
    if (!this.waitsForAnswers) this.#endCall(given);
  }

  /**
   * Must be the last interceptor of a stream of requests, each of which has one answer. Other
   * handlers start after the end of their request, when nothing is left to refuse.
   */
  countAnswers(inner: ServerInterceptingCall): ServerInterceptingCall {
    // grpc-js refuses some messages itself, and bypasses the interceptors with that status.
    this.#call.sendStatus = (given) =>
      unknownOutcomes.includes(given.code) ? this.#endCall(given) : this.refuseRest(given);
    return new ServerInterceptingCall(inner, {
      start: (next) =>
        next({
          onReceiveMessage: (message, receive) => {
            if (this.isRefused) return;
            this.#unanswered++;
            receive(message);
          },
        }),
      sendMessage: (message, send) => {
        send(message);
        if (--this.#unanswered === 0 && this.#status !== undefined) this.#endCall(this.#status);
      },
      // The handler has ended, so no further answer follows.
      sendStatus: (given) => (this.isRefused ? this.#endCall(given) : this.#sendStatus(given)),
    });
  }

  #endCall(given: Status): void {
    const stream = this.#stream;
    if (stream.destroyed || stream.closed || stream.writableEnded) return;
    this.#status = given;
    this.#unanswered = 0;
    const hasTrailers = stream.headersSent;
    this.#sendStatus(given);
    // Nobody reads the rest of the request. But closing drops a status that isn't sent yet, and
    // trailers wait until the client has accepted all answers.
    const closeLater = () => setImmediate(() => stream.close(constants.NGHTTP2_NO_ERROR));
    if (hasTrailers) stream.once('wantTrailers', closeLater);
    else closeLater();
  }
}
