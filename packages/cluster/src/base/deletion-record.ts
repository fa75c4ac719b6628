import { findPrefix, PathPattern, splitPath, type Ttl } from "@ringtide/common";
import { type DeletedTimes, isDeletedTimes, type SeriesFilter } from "@ringtide/engine";
import * as v from "valibot";
import {
  checkedBy,
  FLAG,
  fields,
  INTEGER,
  ifValid,
  listOf,
  ofKind,
  type Schema,
  TIMESTAMP,
  verbatim,
} from "./command-schema.ts";

/** Who deleted, when and how. The coordinator adds it to the meta command that lists a deletion. */
export const DELETION_STAMP = fields({
  /** Random. It tells deletions apart whose numbers repeat, as they can after a forced quorum. */
  name: INTEGER,
  user: v.string(),
  statement: v.string(),
  atMs: INTEGER,
  /** How long the deletion stays listed. 0 if it cannot be undone, and is listed only so that UNDO respects it. */
  keepMs: INTEGER,
  /** Absent until the nodes agree on the time. */
  untilMs: ifValid(INTEGER),
  /** True if it was received from a sync source. Requires the feature `deletionOwners`. */
  isSynced: FLAG,
});
export type DeletionStamp = v.InferOutput<typeof DELETION_STAMP>;

const FILTER: Schema<SeriesFilter> = verbatim(fields({ condition: v.string(), scope: v.optional(listOf(v.string())) }));
const SELECTION = {
  patterns: listOf(
    v.pipe(
      v.string(),
      checkedBy((text) => PathPattern.fromLog(text)),
    ),
  ),
  aliasesCount: v.fallback(v.boolean(), false),
  filter: v.optional(FILTER),
};

/** A deletion that data groups apply by pattern. Throws PATH_INVALID for an invalid pattern. */
export const PATTERN_TARGET = v.variant("kind", [
  ofKind("series", SELECTION),
  ofKind("template", { ...SELECTION, template: ifValid(v.optional(v.string())) }),
  /** The times are inclusive, in ticks. */
  ofKind("points", {
    ...SELECTION,
    from: TIMESTAMP,
    to: TIMESTAMP,
    times: v.exactOptional(v.custom<DeletedTimes>(isDeletedTimes)),
  }),
]);
export type PatternTarget = v.InferOutput<typeof PATTERN_TARGET>;

export interface DatabaseTarget {
  readonly kind: "database";
  readonly path: string;
  /** See `Drop.number`. */
  readonly drop: number;
  readonly ttls: readonly Ttl[];
  readonly settings: Readonly<Record<string, number>>;
  readonly templates: readonly { readonly name: string; readonly path: string }[];
  /** Has only the retention policy of `path`. */
  readonly owner?: DatabaseRecord;
}

/** What InfluxQL has set for one of its databases. The numbers give the order of creation. */
export interface DatabaseRecord {
  readonly name: string;
  readonly defaultPolicy: string;
  /** The latest earlier defaults. This field, `defaultSource` and `isAliased` require the feature `policyDefaults`. */
  readonly formerDefaults?: readonly string[];
  /** Set if the default was copied: identifies the source, which may change it again. */
  readonly defaultSource?: string;
  /** Set if `autogen` was dropped while another policy had `isAliased`. */
  readonly hadAutogen?: true;
  readonly policies: readonly {
    readonly name: string;
    readonly number: number;
    /** See `PolicyChange`. */
    readonly isAliased?: true;
    readonly declared?: { readonly shardDurationMs: number; readonly replication: number };
  }[];
}

/** The TTL of one path before and after a statement. A missing value means that the path had none. */
export interface ChangedTtl {
  readonly path: string;
  readonly beforeMs?: number | undefined;
  readonly afterMs?: number | undefined;
}

export type DeletionTarget =
  | PatternTarget
  | DatabaseTarget
  | { readonly kind: "ttl"; readonly path: string; readonly changes: readonly ChangedTtl[] };

/** What can make expiry stop keeping the points of a shortened TTL for UNDO. */
export type Shortage = "disk" | "series";

/** An entry of the meta group's list of deletions. */
export interface DeletionRecord extends DeletionStamp {
  readonly number: number;
  readonly target: DeletionTarget;
  /** True once nothing of its effect remains. It then no longer limits the undoing of earlier deletions. */
  readonly isUndone?: true;
  /** Set if an UNDO had to leave a part of it. Until it is undone, each UNDO of an overlapping deletion resumes it. */
  readonly isUnfinished?: true;
  /** For a TTL change: set before expiry may delete points that the former TTLs would have kept. */
  readonly shortage?: Shortage;
  /** True once its user was dropped. A new user with the same name does not own it. */
  readonly isOrphan?: true;
  readonly archives?: AwaitingArchives;
}

/** The archives that may lack expired rows of a deletion. They get those rows from the trash. */
export interface AwaitingArchives {
  readonly feeds: readonly number[];
  /** The TTLs of the deleted paths at that time. */
  readonly ttls: readonly Ttl[];
}

/** Returns paths at or above all series whose points a deletion removes. */
export function prefixesOfTarget(target: DeletionTarget): readonly string[] {
  if (target.kind === "ttl") return [];
  if (target.kind === "database") return [target.path];
  return target.patterns.map((text) => {
    const { exactPrefix, isExact } = PathPattern.fromLog(text);
    // The last name may be the alias of another series.
    const mayBeAlias = isExact && target.aliasesCount && exactPrefix.length > 2;
    return (mayBeAlias ? exactPrefix.slice(0, -1) : exactPrefix).join(".") || "root";
  });
}

/** Returns a test of whether a path is at, above or below one of these. */
export function overlapTest(paths: readonly string[]): (path: string) => boolean {
  const own = new Set(paths);
  const above = new Set<string>();
  for (const nodes of own.values().map(splitPath))
    for (let length = 1; length <= nodes.length; length++) above.add(nodes.slice(0, length).join("."));
  return (path) => own.has("root") || above.has(path) || findPrefix(path, (prefix) => own.has(prefix)) !== undefined;
}

/** Says why undoing a TTL change may not bring all points back, if so. */
export function earlyExpiryOf({ shortage }: DeletionRecord): string | undefined {
  if (shortage === undefined) return undefined;
  const cause = shortage === "disk" ? "disk space was low" : "a node reached max_series";
  return `some or all of its expired points may have been deleted permanently, because ${cause}`;
}

export interface ListedDeletions {
  /** Oldest first, with consecutive numbers. */
  readonly list: readonly DeletionRecord[];
  /** All deletions with a lower number have left the list. */
  readonly firstNumber: number;
  /** When the newest record that left early or was not listed, for lack of room, would have expired. */
  readonly evictedUntilMs: number | undefined;
  find(number: number): DeletionRecord | undefined;
}
