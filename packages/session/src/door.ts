import type { ClusterFront } from "@ringtide/cluster";
import type { Address, Clock, Config, Logger, NodeId, Random } from "@ringtide/common";
import type { Guests, OpenDoorPort } from "@ringtide/rpc";
import type { SessionService } from "./service.ts";

/** A listener for one client protocol, which translates its requests to calls of `SessionService`. */
export interface Door {
  /** True if it opens before the node knows its cluster, and closes last. */
  readonly isEarly: boolean;
  open(host: DoorHost): Promise<OpenDoor>;
}

export interface OpenDoor {
  /** The port on which it listens, if any. */
  readonly port: number | undefined;
  /** Gives running calls `graceMs` to finish. */
  close(graceMs: number): Promise<void>;
}

/** The services that a node provides to a listener. */
export interface DoorHost {
  readonly config: Config;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly calls: CallCounts;
  /** Opens the listener's configured port, with its allowlist and TLS settings. */
  readonly openPort: OpenDoorPort;
  /** Registers a handler for other protocols ("guests") on the client port. Returns that port, if there is one. */
  readonly serveGuests: (guests: Guests) => number | undefined;
  /** Throws while the node cannot serve clients. */
  readonly serving: () => ServingNode;
}

export interface ServingNode {
  readonly sessions: SessionService;
  readonly cluster: ClusterFront;
  /** Returns another node's address for the same protocol, or undefined while it is unknown. */
  readonly addressOf: (node: NodeId) => Address | undefined;
  /** Returns the addresses for the same protocol of all other nodes that respond and serve it. */
  readonly otherAddresses: () => Promise<ReadonlyMap<NodeId, Address>>;
}

export interface CallCounts {
  readonly nowMs: number;
  inserted(sinceMs: number, rows: number): void;
  done(kind: "query" | "write", sinceMs: number): void;
  failed(error: unknown): void;
}
