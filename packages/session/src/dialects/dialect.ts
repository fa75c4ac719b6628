import type { AnswerStyle } from "@ringtide/query";
import type { Syntax } from "@ringtide/sql";

/** What a program expects that was written for us, or for a release of IoTDB. */
export interface Dialect {
  readonly name: DialectName;
  /** The release that the program is told. Programs look there for what a server can do. */
  readonly release: string;
  readonly syntax: Syntax;
  readonly writes: WriteStyle;
  readonly answers: AnswerStyle;
  readonly lists: ListStyle;
}

/** `iotdb-1` stands for all releases from 1.0 on. */
export type DialectName = "ringtide" | "iotdb-0.12" | "iotdb-0.13" | "iotdb-1";

export type NeededPaths = "exact paths" | "all paths" | "none";

/** How clients write, and what they expect of it. */
export interface WriteStyle {
  /** Clients number their requests, and repeat those that were refused for a moment. */
  readonly repeatsRequests: boolean;
  /** Of a row, all values are written that fit their series. */
  readonly takesParts: boolean;
  /** What happens to numbers in INSERT, and the type of series that they create. */
  readonly newNumbers: "exact" | "float" | "double";
  /** A series takes the numbers of a narrower type. */
  readonly castsNumbers: boolean;
  /** Deleting series, or points, which paths have to find something. Paths without wildcards are exact. */
  readonly deletionNeeds: { readonly series: NeededPaths; readonly data: NeededPaths };
  /** There are calls of their own for queries, for other statements, and for batches without queries. */
  readonly separatesQueries: boolean;
  /** A template is set only within a storage group and above no series, and only it creates series there, once. */
  readonly templatesAreStrict: boolean;
}

/** The columns of what the session shows itself, such as SHOW VERSION and LIST USER. */
export interface ListStyle {
  /** They are those that IoTDB has from release 1.0 on. */
  readonly isLater: boolean;
  /** Those that SHOW FUNCTIONS lists. All can be used. Left out: it lists all. */
  readonly functions?: ReadonlySet<string>;
  readonly version: string;
  readonly ttl: string;
  /** LOAD CONFIGURATION answers with the keys that have changed. */
  readonly hasReloadedKeys: boolean;
  /** SHOW DATANODES has all nodes, not only those that the clients can reach. */
  readonly hasAllNodes: boolean;
}
