import type { NodeId, PathPattern } from "@ringtide/common";
import type {
  AlterSeriesCommand,
  DeletedTimes,
  DeletionMark,
  DeviceBlock,
  EnsureSeriesCommand,
  ImportCommand,
  NumberRules,
  SeriesDefinition,
  SeriesFilter,
  TestedValues,
  WrittenRow,
} from "@ringtide/engine";
import type { RowBatch } from "@ringtide/tsfile";

export interface ByAlias {
  /** True if the writer has privileges on the whole of each device. Only then are aliases resolved. */
  readonly aliasesCount?: boolean | undefined;
}

interface InsertOptions extends ByAlias {
  /** True if the devices that the insert creates are aligned. Ignored until all nodes support this. */
  readonly isAligned?: boolean;
  /** Lets fractions widen the INT64 series that blocks or a batch create. Ignored until all nodes support this. */
  readonly isInferred?: boolean;
}

/** A write to devices. Each group applies its part atomically, and independently of the other groups. */
export type DeviceWrite =
  | (InsertOptions & { readonly kind: "blocks"; readonly blocks: readonly DeviceBlock[] })
  /** `hasWaited` is true if the sender has held the rows for `ClusterData.commitDelayMs` itself. */
  | (InsertOptions & { readonly kind: "batch"; readonly batch: RowBatch; readonly hasWaited?: boolean })
  | (InsertOptions & { readonly kind: "rows"; readonly rows: readonly WrittenRow[]; readonly numbers?: NumberRules })
  | { readonly kind: "series"; readonly series: readonly SeriesDefinition[] }
  | EnsureSeriesCommand
  | (ByAlias & AlterSeriesCommand)
  /** Needs no request id, because each group tracks its import progress. Send parts one at a time. */
  | ImportCommand;

/** A deletion of everything that the patterns match. Times are inclusive. */
export type PatternDeletion = ByAlias & {
  readonly mark?: DeletionMark | undefined;
  /** Not for templates. Requires the feature `deletions`. */
  readonly filter?: SeriesFilter | undefined;
} & (
    | { readonly kind: "series"; readonly patterns: readonly PathPattern[] }
    /** The series that devices got from the template, or from any template. The result counts devices. */
    | { readonly kind: "template"; readonly patterns: readonly PathPattern[]; readonly template: string | undefined }
    | {
        readonly kind: "points";
        readonly patterns: readonly PathPattern[];
        readonly from: bigint;
        readonly to: bigint;
        /** See the command `deleteData`. Requires the feature `emptiedDevices`. */
        readonly removesEmpty?: boolean | undefined;
        readonly times?: DeletedTimes;
        /** The single rows, if `times` joins consecutive ones. Only these cover the points of earlier deletions. */
        readonly exactTimes?: DeletedTimes | undefined;
        readonly tested?: TestedValues;
      }
  );

/** Rows that were already older than their TTL when they were written. The other fields describe the first of them. */
export interface ExpiredRows {
  readonly rows: number;
  readonly device: string;
  readonly ttlMs: number;
  /** The device's rows before this time were expired. */
  readonly before: bigint;
}

export interface Written {
  readonly affected: number;
  /** The rows that had already expired, if there were any. `affected` includes them. */
  readonly expired?: ExpiredRows | undefined;
  /** The leader to which the next write for these devices should go. Undefined if it is this node or unknown. */
  readonly redirect: NodeId | undefined;
}
