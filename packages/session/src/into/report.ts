import type { ResultSet } from "@ringtide/query";
import { DataType } from "@ringtide/tsfile";
import type { ListStyle } from "../dialects/dialect.ts";
import { showRows } from "../show-rows.ts";
import type { Target } from "./targets.ts";

const OWN_NAMES = ["source device", "source column", "target timeseries", "written"] as const;
const LATER_NAMES = ["SourceDevice", "SourceColumn", "TargetTimeseries", "Written"] as const;

/** Builds the result of SELECT INTO: one row per target, with the number of points written. */
export function showWritten(targets: readonly Target[], isByDevice: boolean, { isLater }: ListStyle): ResultSet {
  const [device, source, target, count] = isLater ? LATER_NAMES : OWN_NAMES;
  const counts = targets.map(({ written }) => written);
  const isNarrow = isLater && counts.every((one) => one < 2 ** 31);
  const columns = [
    [source, DataType.TEXT, targets.map(({ column }) => column.name)],
    [target, DataType.TEXT, targets.map(({ path }) => path)],
    isNarrow ? ([count, DataType.INT32, counts] as const) : ([count, DataType.INT64, counts.map(BigInt)] as const),
  ] as const;
  if (!isByDevice) return showRows(...columns);
  return showRows([device, DataType.TEXT, targets.map(({ sourceDevice }) => sourceDevice)], ...columns);
}
