import type { GroupNumber } from "@ringtide/common";
import { RingtideError } from "@ringtide/common";
import type { SharedInserts } from "@ringtide/engine";
import type { KnownPath } from "@ringtide/tsfile";

/** The types of requests to a group's leader. The numbers are sent between nodes and must never change. */
export const RequestKind = {
  /** Apply a command to the group's state. */
  WRITE: 1,
  /** Flush the memtable to a data file. */
  FLUSH: 2,
  /** Compact data files. The payload is one byte: 1 for all files, 0 for the files that are due. */
  COMPACT: 6,
  /** Report the position of a change feed, and request its next change range. The payload is a `FeedRequest`. */
  NEXT_RANGE: 7,
  /** Flush the memtable, and make all replicas compute content digests at that log position. */
  COMPARE: 8,
  /** Flush the memtable unless all acknowledged writes are in files. The result has the log index of those files. */
  FLUSH_IF_CHANGED: 9,
  /** Write deleted rows back. The payload is a `RestoreRequest`. */
  RESTORE: 10,
  /** Rewrite data files for a purge. The payload comes from `encodeRewrite`. */
  REWRITE: 12,
  /** Change integer series to DOUBLE. The payload is a `GroupWidening`, as JSON. */
  WIDEN: 13,
} as const;
export type RequestKind = (typeof RequestKind)[keyof typeof RequestKind];

/** A busy group flushes early for a comparison at most once per interval. Further requests wait. */
export const COMPARE_INTERVAL_MS = 15_000;

const KNOWN: readonly number[] = Object.values(RequestKind);

/** Validates a request type from another node. Throws FRAME_MALFORMED if it is unknown. */
export function requestKindOf(number: number): RequestKind {
  if (KNOWN.includes(number)) return number as RequestKind;
  throw new RingtideError("FRAME_MALFORMED", `unknown request kind ${number}`);
}

/** A request to the leader of a group. `session` and `sequence` are 0 if the request is idempotent. */
export interface GroupRequest {
  readonly group: GroupNumber;
  readonly kind: RequestKind;
  readonly session: number;
  readonly sequence: number;
  readonly payload: Uint8Array;
  /** Replaces the payload if the coordinator is on the leader's node, which saves encoding and decoding the paths. */
  readonly shared?: SharedInserts;
  /** The paths for the numbers in the payload of a forwarded shared entry. */
  readonly numbered?: readonly KnownPath[] | undefined;
  /** True when the writer may name series by their aliases. */
  readonly aliasesCount?: boolean | undefined;
}

/** The log index at which a request was applied, and the number of rows or series that it affected. */
export interface Applied {
  readonly index: number;
  readonly affected: number;
  /** The positions, within a shared entry, of the inserts that were declined. */
  readonly declined?: readonly number[] | undefined;
  /** The `RestoreReport` of RESTORE or the `WideningReport` of WIDEN, as JSON. */
  readonly report?: string;
}

/** How long MERGE waits for its flushes and for running compactions, which take far longer than a commit. */
export const MERGE_WAIT_MS = 600_000;
