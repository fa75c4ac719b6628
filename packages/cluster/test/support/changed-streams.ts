import type { Connection, Net } from "@ringtide/common";

/** Returns the network with other server streams. `change` gets each new connection. */
export function withServerStreams(net: Net, change: (connection: Connection) => Pick<Connection, "serverStream">): Net {
  return {
    listen: (address, options) => net.listen(address, options),
    resolves: (host) => net.resolves(host),
    connect: (address, options) => {
      const connection = net.connect(address, options);
      return {
        unary: (...call) => connection.unary(...call),
        duplex: (...call) => connection.duplex(...call),
        close: () => connection.close(),
        ...change(connection),
      };
    },
  };
}
