import type { NodeId, PathPattern } from "@ringtide/common";
import type {
  AlterSeriesCommand,
  DeviceBlock,
  EnsureSeriesCommand,
  ImportCommand,
  NumberRules,
  SeriesDefinition,
  WrittenRow,
} from "@ringtide/engine";
import type { PlainRow } from "@ringtide/tsfile";

export interface ByAlias {
  /** True when the writer has rights on the whole of each device. Only then an alias stands for its series. */
  readonly aliasesCount?: boolean | undefined;
}

export interface InsertOptions extends ByAlias {
  /** True when the devices that the insert creates are aligned. It has no effect until all nodes know that word. */
  readonly isAligned?: boolean;
}

/** A write for devices. Each group that has some of them takes its part by itself, as a whole or not at all. */
export type DeviceWrite =
  | (InsertOptions & { readonly kind: "blocks"; readonly blocks: readonly DeviceBlock[] })
  | (InsertOptions & { readonly kind: "plain"; readonly rows: readonly PlainRow[] })
  | (InsertOptions & { readonly kind: "rows"; readonly rows: readonly WrittenRow[]; readonly numbers?: NumberRules })
  | { readonly kind: "series"; readonly series: readonly SeriesDefinition[] }
  | EnsureSeriesCommand
  | (ByAlias & AlterSeriesCommand)
  /** Needs no request: each group knows what it has of the range. Send the next part once this one has its answer. */
  | ImportCommand;

/** A deletion of all that patterns match. Times are inclusive. */
export type PatternDeletion = ByAlias &
  (
    | { readonly kind: "series"; readonly patterns: readonly PathPattern[] }
    /** The series that devices have from a template, or from any. Counts devices. */
    | { readonly kind: "template"; readonly patterns: readonly PathPattern[]; readonly template: string | undefined }
    | { readonly kind: "points"; readonly patterns: readonly PathPattern[]; readonly from: bigint; readonly to: bigint }
  );

/** Rows that were already older than their TTL when they were written. The other fields describe the first of them. */
export interface ExpiredRows {
  readonly rows: number;
  readonly device: string;
  readonly ttlMs: number;
  /** Rows of the device before this time were expired. */
  readonly before: bigint;
}

/** What a write has done. */
export interface Written {
  readonly affected: number;
  /** Absent when no row was expired. `affected` includes these rows. */
  readonly expired?: ExpiredRows | undefined;
  /** The node that would take the next write for these devices without a detour. Undefined: this node, or nobody knows. */
  readonly redirect: NodeId | undefined;
}
