/** Whether a client can connect to this TCP port. */
export const isValidPort = (port: number): boolean =>
  Number.isInteger(port) && port >= 1 && port <= 65_535;
