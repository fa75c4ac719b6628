import { type GroupNumber, META_GROUP } from "@ringtide/common";

/** A node has two internal ports, one for the meta group and one for all data groups, each with a heartbeat port. */
export const GROUP_PORTS = ["meta", "data"] as const;
export type GroupPort = (typeof GROUP_PORTS)[number];

export function portOf(group: GroupNumber): GroupPort {
  return group === META_GROUP ? "meta" : "data";
}

export const META_SERVICE = "ringtide.v1.Meta";
export const DATA_SERVICE = "ringtide.v1.Data";
export const HEARTBEAT_SERVICE = "ringtide.v1.Beat";

/** The protocol version of the internal ports. In Hello, each node states the range of versions that it supports. */
export const PROTOCOL_VERSION = 1;

/** The size limit of messages that carry no log entries, fragments or results. */
export const MAX_CONTROL_BYTES = 4 * 1024 * 1024;

/**
 * Why a peer's port carries no traffic although its heartbeats arrive. `port`: connections fail. `mtu`: only small
 * messages pass. `handshake`: TCP connects, but the TLS or HTTP/2 handshake does not finish.
 */
export type BlockCause = "port" | "mtu" | "handshake";
