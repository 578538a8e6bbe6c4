/** The types of AssemblyScript's compiler hide the `console` of Node.js behind one that only has `log`. */
declare namespace console {
  function error(...values: unknown[]): void;
}
