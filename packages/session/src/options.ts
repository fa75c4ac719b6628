import type { ClusterFront, Consistency } from "@ringtide/cluster";
import type { Clock, Compute, Disk, Logger, Passwords, Precision, Random } from "@ringtide/common";
import type { Audit } from "./access/audit.ts";
import type { PerUser } from "./access/user-limits.ts";

/** A key whose value is not that with which the node runs. */
export interface ReloadedKey {
  readonly key: string;
  /** The new value holds from now on. Otherwise the node has to start again. */
  readonly isLive: boolean;
}

export interface SessionServiceOptions {
  readonly cluster: ClusterFront;
  readonly clock: Clock;
  readonly random: Random;
  /** Long statements are parsed there. */
  readonly compute: Compute;
  readonly logger: Logger;
  readonly disk: Disk;
  /** The absolute path of the directory below which EXPORT SCHEMA may write. */
  readonly schemaExportDirectory: string;
  readonly precision: Precision;
  /** The time zone of sessions that name none. */
  readonly defaultZone: string;
  readonly defaultConsistency: Consistency;
  readonly queryTimeoutMs: number;
  /** Queries that work for this long are logged. */
  readonly slowQueryMs: number;
  readonly queryMemoryBytes: number;
  /** Memory for all queries of this node. Fewer queries work at once when together they could need more. */
  readonly allQueriesMemoryBytes: number;
  /** The most queries that work at once on this node. Others wait. */
  readonly maxQueryConcurrency: number;
  /** A session that is idle for longer is closed. */
  readonly sessionTimeoutMs: number;
  readonly maxSessions: number;
  readonly passwords: Passwords;
  /** What the owner of the data directory may use as the password of root. Undefined: nothing. */
  readonly ownerKey: string | undefined;
  readonly perUser: PerUser;
  readonly audit: Audit;
  /** Reads the configuration again. May change the limits and time-outs here, so they are read anew for each use. */
  readonly loadConfiguration: () => readonly ReloadedKey[];
}
