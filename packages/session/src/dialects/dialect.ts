import type { DialectRules } from "@ringtide/query";
import type { Syntax } from "@ringtide/sql";

/** The behavior that a client expects: Ringtide's own, or that of an IoTDB release. */
export interface Dialect {
  readonly name: DialectName;
  /** The release that is reported to the client. Clients use it to detect server features. */
  readonly release: string;
  readonly syntax: Syntax;
  readonly writes: WriteStyle;
  readonly rules: DialectRules;
  readonly lists: ListStyle;
}

/** `iotdb-1` stands for all releases from 1.0 on. */
export type DialectName = "ringtide" | "iotdb-0.12" | "iotdb-0.13" | "iotdb-1";

export type NeededPaths = "exact paths" | "all paths" | "none";

/** How clients write, and what they expect from a write. */
export interface WriteStyle {
  /** Clients number their requests, and retry those that fail transiently. */
  readonly repeatsRequests: boolean;
  /** A row with invalid values is written partially, with the values that its series accept. */
  readonly takesParts: boolean;
  /** How INSERT treats numeric literals, and the type of the series that they create. */
  readonly newNumbers: "exact" | "float" | "double";
  /** A series accepts numbers of a narrower type. */
  readonly castsNumbers: boolean;
  /** Which paths must match something when series or points are deleted. Exact paths have no wildcards. */
  readonly deletionNeeds: { readonly series: NeededPaths; readonly data: NeededPaths };
  /** The protocol has separate calls for queries, for other statements, and for batches without queries. */
  readonly separatesQueries: boolean;
  /**
   * A template can be set only within a storage group and above no series. Only the template creates series there, and
   * a device can be activated only once.
   */
  readonly templatesAreStrict: boolean;
}

/** The columns of results that the session builds itself, such as SHOW VERSION and LIST USER. */
export interface ListStyle {
  /** Uses the columns of IoTDB 1.0 and later. */
  readonly isLater: boolean;
  /** The functions that SHOW FUNCTIONS lists (default: all). Unlisted ones can still be used. */
  readonly functions?: ReadonlySet<string>;
  readonly version: string;
  readonly ttl: string;
  /** LOAD CONFIGURATION returns the keys that have changed. */
  readonly hasReloadedKeys: boolean;
  /** SHOW DATANODES lists all nodes, not only those that IoTDB clients can reach. */
  readonly hasAllNodes: boolean;
}
