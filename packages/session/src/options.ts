import type { ClusterApi, Consistency } from "@ringtide/cluster";
import type { Clock, Compute, Disk, Logger, Passwords, Precision, Random } from "@ringtide/common";
import type { Audit } from "./access/audit.ts";
import type { PerUser } from "./access/user-limits.ts";
import type { Receivers } from "./receivers.ts";
import type { Translator } from "./translator.ts";
import type { WriteGateOptions } from "./write-gate.ts";

/** A configuration key whose value differs from the one that the node was running with. */
export interface ReloadedKey {
  readonly key: string;
  /** True if the new value is now in effect. Otherwise it needs a restart. */
  readonly isLive: boolean;
}

export interface SessionServiceOptions {
  readonly cluster: ClusterApi;
  readonly clock: Clock;
  readonly random: Random;
  /** The worker threads that parse long statements. */
  readonly compute: Compute;
  readonly logger: Logger;
  readonly disk: Disk;
  /** The absolute path of the directory below which EXPORT SCHEMA may write. */
  readonly schemaExportDirectory: string;
  readonly precision: Precision;
  /** The time zone of sessions that do not specify one. */
  readonly defaultZone: string;
  readonly defaultConsistency: Consistency;
  readonly queryTimeoutMs: number;
  /** Queries that run for this long are logged. */
  readonly slowQueryMs: number;
  readonly queryMemoryBytes: number;
  /** The memory for all queries on this node. Concurrency is reduced if they could need more together. */
  readonly allQueriesMemoryBytes: number;
  /** The memory for the writes in flight of clients without sessions; see SharedSessions. */
  readonly writesInFlightBytes: number;
  /** Counts a write that was rejected or dropped because of overload. */
  readonly onShed?: WriteGateOptions["onShed"];
  /** The maximum number of queries that execute concurrently on this node. Others wait. */
  readonly maxQueryConcurrency: number;
  /** A session that is idle for longer is closed. */
  readonly sessionTimeoutMs: number;
  readonly maxSessions: number;
  readonly passwords: Passwords;
  /** A key that the owner of the data directory may use as root's password. */
  readonly ownerKey: string | undefined;
  /** `needs_password`. */
  readonly needsPassword: boolean;
  /** The host that this node advertises. */
  readonly ownHost: string;
  readonly isOwnMachine: (host: string) => boolean;
  readonly perUser: PerUser;
  readonly audit: Audit;
  /** Without it, this node cannot run continuous queries in InfluxQL. */
  readonly translator?: Translator;
  /** Without it, this node has no receivers of alerts. */
  readonly receivers?: Receivers;
  /** Reloads the configuration. That may change the limits and timeouts in this object, so do not cache them. */
  readonly loadConfiguration: () => readonly ReloadedKey[];
}
