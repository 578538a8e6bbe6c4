/** Preloaded into the nodes of `delayed-network.ts`. The query of its URL maps peer ports to the ports of their relays. */
import { syncBuiltinESMExports } from 'node:module';
import net, { type TcpNetConnectOpts } from 'node:net';

const relayPorts = new URL(import.meta.url).searchParams;
const { connect } = net;

net.connect = ((options: TcpNetConnectOpts, onConnect?: () => void) => {
  const port = relayPorts.get(`${options.port}`);
  return connect(port === null ? options : { ...options, port: Number(port) }, onConnect);
}) as typeof connect;
syncBuiltinESMExports();
