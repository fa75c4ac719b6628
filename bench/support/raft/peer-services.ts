import {
  type Applied,
  DATA_SERVICE,
  type GroupRequest,
  HEARTBEAT_SERVICE,
  META_SERVICE,
  type NodeAddresses,
  serveForward,
  type Transport,
} from "@ringtide/cluster";
import type { Caller, Net, ServiceHandlers } from "@ringtide/common";

export const MAX_MESSAGE_BYTES = 20 * 1024 * 1024;

/** Opens the four internal ports of a node, with the methods that Raft uses. */
export async function openPeerServices(
  net: Net,
  { host, metaPort, dataPort }: NodeAddresses,
  maxConnections: number,
  transport: Transport,
  serve: (request: GroupRequest) => Promise<Applied>,
): Promise<void> {
  const listen = (port: number, service: string, duplex: ServiceHandlers["duplex"]) =>
    net.listen(
      { host, port },
      { service, handlers: { duplex: duplex ?? {} }, maxConnections, maxMessageBytes: MAX_MESSAGE_BYTES },
    );
  const raft = (port: "meta" | "data"): ServiceHandlers["duplex"] => ({
    Raft: (stream, caller) => transport.acceptRaft(stream, nodeOf(caller), caller, port),
    Forward: (stream) => serveForward(stream, serve),
  });
  const heartbeats = (port: "meta" | "data"): ServiceHandlers["duplex"] => ({
    Beats: (stream, caller) => transport.acceptHeartbeats(stream, nodeOf(caller), caller, port),
  });
  await listen(metaPort, META_SERVICE, raft("meta"));
  await listen(metaPort + 1, HEARTBEAT_SERVICE, heartbeats("meta"));
  await listen(dataPort, DATA_SERVICE, raft("data"));
  await listen(dataPort + 1, HEARTBEAT_SERVICE, heartbeats("data"));
}

function nodeOf(caller: Caller): number {
  return Number(caller.metadata["ringtide-node"]);
}
