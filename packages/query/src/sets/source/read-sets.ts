import { RingtideError } from "@ringtide/common";
import type { SelectStatement } from "@ringtide/sql";
import type { QueryRun } from "../../coordinator/reply.ts";
import type { WindowSpec } from "../../window-spec.ts";
import type { SetRows } from "../set-batch.ts";

/** What ALIGN BY TAGS reads from the replicas. */
export interface SetRead extends Pick<SelectStatement, "from" | "items" | "where" | "tagCondition" | "descending"> {
  readonly keys: readonly string[];
  /** The windows of the aggregates. They may reach beyond the range of `where`, which limits the points. */
  readonly windows: WindowSpec | undefined;
  /** Only this many first rows of each set are needed. More may be returned. */
  readonly mostRows: number | undefined;
  /** The sets come in descending order. */
  readonly reversesSets: boolean;
  /** A set without rows is listed in a batch too, if one of its devices has a selected series. */
  readonly keepsEmptySets: boolean;
}

/**
 * Reads the rows of tag sets. `where` is evaluated for each row of each device. The items are of one of two kinds:
 *
 * - Measurements and tags. The rows of a set's devices are interleaved by time. A row needs a value that is not a tag.
 * - Aggregates of measurements for which `gathersTogether` is false. A set has a row for each window in which one of
 *   them has a point, or without windows one row at time 0. An aggregate without points is null, even a count.
 *
 * An item has a column for each measurement that it matches, named as with ALIGN BY DEVICE, and `item` is its index. A
 * name that no device has gets a column with `isMissing`. A missing tag is null.
 */
export function readSets(_run: QueryRun, _read: SetRead): Promise<SetRows> {
  throw new RingtideError("UNSUPPORTED", "ALIGN BY TAGS is not supported");
}
