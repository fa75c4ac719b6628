/* What a replica reports about the changes since a position in its log. See docs/internals/changes.md. */

import type { PathPattern } from "@ringtide/common";
import type { TimeRange } from "./reads.ts";
import type { ScanOutput, ScanRequest } from "./scans.ts";
import type { Command, Removal, SetHorizonsCommand } from "./writes.ts";

/**
 * A place in a group's log. Indexes repeat after a forced quorum or a restore, so each stretch of the log between two such
 * forks has a random name, its history. `{ index: 0, history: 0 }` precedes all entries.
 */
export interface LogPosition {
  readonly index: number;
  readonly history: number;
}

/** The times at which a device may have received rows. */
export interface ChangedDevice {
  readonly device: string;
  /** Ascending and disjoint, at most 16. Rows that are up to a minute apart share a span. */
  readonly spans: readonly TimeRange[];
  /**
   * True if the spans begin and end with rows that were written since the position. Otherwise they may include earlier
   * rows, up to those of a whole file.
   */
  readonly isExact: boolean;
}

/** Points that a user or a sync source has deleted. Expiry is not a deletion. */
export interface ChangedDeletion extends TimeRange {
  /** Its log index. One entry may have several deletions. */
  readonly index: number;
  /**
   * `trim`: a deletion by time that has left its series no earlier point, or is long. `drop`: the series are gone, and
   * the range has all times. Both raise horizons, and `delete` does not.
   */
  readonly kind: "delete" | "trim" | "drop";
  readonly devices: readonly { readonly path: string; readonly measurements: readonly string[] }[];
}

/** Changes in this range may be missing from the spans and deletions. */
export interface Gap extends TimeRange {
  /** Undefined if any device of the group may be affected. */
  readonly device: string | undefined;
  /**
   * - `expired`: rows that were written since the position may have expired.
   * - `trimmed`: a trim or a drop may have removed them. That deletion is reported too.
   * - `deletions`: deletions since the position are no longer known, or not their kind.
   * - `damage`: rows were lost with a damaged file.
   * - `fork`: a forced quorum or a restore may have lost writes and deletions that the reader has seen.
   */
  readonly cause: "expired" | "trimmed" | "deletions" | "damage" | "fork";
}

/** Rows before `time` may have been removed for their age, or with their series. */
export interface Horizon {
  /** A device, which may no longer exist. */
  readonly path: string;
  readonly time: bigint;
  /** Set if `path` is the first level below `root`, and stands for removed devices anywhere below it. */
  readonly isDatabase?: true;
  /** Set if the removed rows may have had other tags than `path` says. */
  readonly hidesPathTags?: true;
}

export interface SpansRequest {
  /** Covers the entries with indexes in (after, upTo]. With `after` 0, that includes all rows. */
  readonly after: number;
  readonly upTo: number;
  /** Selects the devices that have a series at or below a match. */
  readonly patterns: readonly PathPattern[];
  /** Leaves out the spans that begin later. */
  readonly maxTime?: bigint | undefined;
  /** Leaves out the devices with lower ids. */
  readonly fromId?: number | undefined;
  readonly signal: AbortSignal;
}

/** The changes of one replica. Patterns match the series at or below them, like those of deletions. */
export interface ReplicaChanges {
  /** The name of the current history. While it is 0, there are no positions, and deletions are not retained. */
  readonly history: number;
  /** The position of the last applied entry. Take it before reading any row. */
  now(): LogPosition;
  /** The index after which a reader at this position must continue: its own, or that of the fork that has lost it. */
  indexOf(position: LogPosition): number;
  /** Yields the devices by ascending id, which is the same on all replicas, and survives splits. */
  spans(request: SpansRequest): AsyncIterable<ChangedDevice & { readonly id: number }>;
  /** Yields the deletions of the entries in (after, upTo], in log order and reduced to the matching series. */
  deletions(after: number, upTo: number, patterns: readonly PathPattern[]): AsyncIterable<ChangedDeletion>;
  /** Call it after reading the deletions and the rows. It reads no file. */
  gaps(since: LogPosition, patterns: readonly PathPattern[]): Promise<readonly Gap[]>;
  /** Returns the horizons of the matching series that lie after a time, by path. Call it after reading the rows. */
  horizons(patterns: readonly PathPattern[], after?: bigint): Promise<readonly Horizon[]>;
  /** Scans only the memtables, and the files with rows after the index. The values are the current ones. */
  scanAfter(index: number, request: ScanRequest): AsyncGenerator<ScanOutput>;
}

export interface RemovalRequest {
  readonly command: Command;
  /** Returns the time before which a device's points do not count as earlier ones, such as those that the TTL hides. */
  readonly visibleFrom: (device: string) => bigint;
  /** No horizon is put after this time. */
  readonly now: bigint;
  /** A deleted range of at least this length that ends before `now` is a trim, whatever precedes it. */
  readonly longTicks: bigint;
}

/** Finds the `Removal` of a command on the leader. Call the steps in this order, once all earlier entries are applied. */
export interface RemovalSearch {
  /** Call it for all rows that enter the log before the command, unless they were applied before the first step. */
  noteWritten(span: TimeRange & { readonly device: string }): void;
  match(): Promise<void>;
  /** The only step that reads files, which the caller must hold. It may be aborted. */
  findEarlierPoints(signal: AbortSignal): Promise<void>;
  findVersions(): Promise<void>;
  /** Undefined if the command trims no device. Append the command without yielding. */
  result(): Removal | undefined;
}

/** What the replica's host needs to keep its changes. */
export interface ChangeTracker extends ReplicaChanges {
  /** True once the group has had a history with a name. */
  readonly hasBegun: boolean;
  /** Keeps marks of the next entries in this much memory, or none with 0. `now` ends the marks that are being extended. */
  keepMarks(bytes: number): void;
  /** Ends the history after the last applied entry. All replicas must call it at the same place in the log. */
  fork(): void;
  searchRemoval(request: RemovalRequest): RemovalSearch;
  /** Yields the commands that put the horizon of each device at its first point, or at `now` if that is earlier. */
  firstHorizons(now: bigint, signal: AbortSignal): AsyncIterable<SetHorizonsCommand>;
}
