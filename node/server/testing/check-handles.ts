import type { Engine } from '../../engine/types.ts';

const methods = [
  ...(['execute', 'isInReply', 'allowSlices', 'undoSlices', 'forgetIncomplete'] as const),
  ...(['setProtocol', 'setReadOnly', 'setDatabase'] as const),
  ...(['settleConnection', 'refuseCommand', 'closeConnection'] as const),
];

/** Lets the engine throw for the handle of a closed connection. It would otherwise write into freed memory. */
export function checkHandles(engine: Engine): Engine {
  const open = new Set<number>();
  const openConnection = engine.openConnection.bind(engine);
  engine.openConnection = () => {
    const handle = openConnection();
    open.add(handle);
    return handle;
  };
  for (const name of methods) {
    const method = engine[name];
    Reflect.set(engine, name, (handle: number, ...rest: unknown[]): unknown => {
      if (!open.has(handle)) throw new Error(`${name} got the handle of a closed connection`);
      if (name === 'closeConnection') open.delete(handle);
      return Reflect.apply(method, engine, [handle, ...rest]);
    });
  }
  return engine;
}
