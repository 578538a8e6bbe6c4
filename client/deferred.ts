export interface Deferred<Result> {
  readonly promise: Promise<Result>;
  readonly resolve: (result: Result) => void;
}

/** Like `Promise.withResolvers`, which Node.js 20 lacks. */
export function createDeferred<Result = void>(): Deferred<Result> {
  let resolve: Deferred<Result>['resolve'] = () => undefined;
  const promise = new Promise<Result>((given) => {
    resolve = given;
  });
  return { promise, resolve };
}
