import type { GroupNumber } from "@ringtide/common";
import { RingtideError } from "@ringtide/common";

/** What a node can ask the leader of a group to do. The numbers are sent between nodes and must never change. */
export const RequestKind = {
  /** Apply a command to the group's state. */
  WRITE: 1,
  /** Close the memtable into a data file. */
  FLUSH: 2,
  /** Compact data files. The payload is one byte: 1 for all files, 0 for the files that are due. */
  COMPACT: 6,
  /** Say what a copy outside has, and ask what comes next. The payload is a `FeedQuestion`. */
  NEXT_RANGE: 7,
  /** Close the memtable, and have all replicas digest what they have at that log position. */
  COMPARE: 8,
  /** Close the memtable, unless all that was acknowledged is in files. The answer has the log index of those files. */
  FLUSH_IF_CHANGED: 9,
} as const;
export type RequestKind = (typeof RequestKind)[keyof typeof RequestKind];

/** A busy group closes a file early for a comparison at most once within this time. Who asks again waits. */
export const COMPARE_INTERVAL_MS = 15_000;

const KNOWN: readonly number[] = Object.values(RequestKind);

/** The kind with this number. FRAME_MALFORMED when there is none. */
export function requestKindOf(number: number): RequestKind {
  if (KNOWN.includes(number)) return number as RequestKind;
  throw new RingtideError("FRAME_MALFORMED", `nodes make no requests of kind ${number}`);
}

/** A request to the leader of a group. `session` and `sequence` are 0 when repeating the request does no harm. */
export interface GroupRequest {
  readonly group: GroupNumber;
  readonly kind: RequestKind;
  readonly session: number;
  readonly sequence: number;
  readonly payload: Uint8Array;
  /** True when the writer may name series by their aliases. */
  readonly aliasesCount?: boolean | undefined;
}

/** Where in the log a request was applied, and how many rows or series it affected. */
export interface Applied {
  readonly index: number;
  readonly affected: number;
  /** The places of the plain inserts that were left out. */
  readonly declined?: readonly number[] | undefined;
}
