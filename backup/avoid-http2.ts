type Dispatcher = NonNullable<RequestInit['dispatcher']>;

/** All copies of undici share the dispatcher of `fetch` under this key. Node.js exports no function for it. */
const dispatcherKey = Symbol.for('undici.globalDispatcher.2');

/**
 * Returns the options with which `fetch` uses HTTP/1.1. With HTTP/2, a time-out only ends its stream.
 * Each further attempt would then use the same silent connection.
 */
export function avoidHttp2(): Pick<RequestInit, 'dispatcher'> {
  // Node.js creates the dispatcher at the first use of a class of `fetch`.
  new Headers();
  const shared: Dispatcher | undefined = Reflect.get(globalThis, dispatcherKey);
  const dispatcher = shared?.compose(
    (dispatch) => (request, handler) => dispatch({ ...request, ...{ allowH2: false } }, handler),
  );
  return dispatcher === undefined ? {} : { dispatcher };
}
