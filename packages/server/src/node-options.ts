import type { ClusterOptions, ClusterVersion, Ports } from "@ringtide/cluster";
import type { Compression, Compute, Config, DoorName, Passwords } from "@ringtide/common";
import type { Guests, OpenDoorPort } from "@ringtide/rpc";
import type { Audit } from "@ringtide/session";
import type { EncoderVersion } from "@ringtide/tsfile";
import type { ConfigReload } from "./reload.ts";

/** How doors that speak another protocol than Ringtide's own reach the network. */
export interface DoorSockets {
  portOf(door: DoorName): OpenDoorPort;
  /** Returns the port to which the guests come. */
  serveGuests(guests: Guests): number;
}

export interface NodeOptions {
  readonly config: Config;
  /** Reads the configuration again. Without it, LOAD CONFIGURATION is refused. */
  readonly reload?: ConfigReload;
  /** Directory against which relative paths of the configuration are resolved. */
  readonly home: string;
  readonly ports: Ports;
  /** Parses long statements, for which clients wait. Default: the threads that merge files. */
  readonly parsing?: Compute;
  /** For what other clusters send. Default: that of the machine. */
  readonly compression?: Compression;
  readonly passwords: Passwords;
  readonly audit: Audit;
  /** What the owner of the data directory may use as the password of root. */
  readonly ownerKey?: string;
  /** Reads the password that root gets if it has none. With it, the node never serves an open cluster. */
  readonly firstPassword?: () => string;
  readonly onFatal: (error: Error) => void;
  /** Called when the cluster has removed the node: it should be closed. */
  readonly onRemoved?: ClusterOptions["onRemoved"];
  /** The node joins a running cluster, unless its data directory belongs to one. */
  readonly join?: ClusterOptions["join"];
  /** Aborted to end the wait for the other seeds, or for the cluster that the node joins. */
  readonly signal: AbortSignal;
  /** True when a host name resolves. With it, the node waits for its own name and those of its seeds. */
  readonly resolves?: (host: string) => Promise<boolean>;
  /** Without them, the only door is that for Ringtide's own clients. */
  readonly sockets?: DoorSockets;
  /**
   * The newest encoder of blocks that this node claims to know, to act as a node of an earlier version. Default: the
   * newest that exists.
   */
  readonly encoderVersion?: EncoderVersion;
  /** The newest cluster version that this node claims to know. Default: the newest that exists. */
  readonly clusterVersion?: ClusterVersion;
  /** How often the age of the running node rises, for tests. Default: every hour. */
  readonly ageIntervalMs?: number;
}
