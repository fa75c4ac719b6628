import { connect, type Session } from "@ringtide/client";
import { type Net, nullLogger } from "@ringtide/common";
import { createMetrics, holdingClock } from "@ringtide/common/node";
import { createNet } from "@ringtide/rpc";

/**
 * Opens a session that always uses the same node. A normal session leaves a failed node and does not return. This one
 * also learns of other nodes and follows redirects, but every address that it dials leads to this node.
 */
export function connectPinned(address: string, retryTimeoutMs: number, zone = ""): Promise<Session> {
  const net = createNet({ logger: nullLogger, metrics: createMetrics(), clock: holdingClock });
  const [host = "", port] = address.split(":");
  const toThisNode: Net = {
    listen: (...call) => net.listen(...call),
    resolves: (name) => net.resolves(name),
    connect: (_, options) => net.connect({ host, port: Number(port) }, options),
  };
  return connect({ addresses: [address], net: toThisNode, retryTimeoutMs, zone });
}
