/* Points have no arrival time. Counting the same range twice shows whether any have arrived in between. */
import { OWN_RULES, type PartitionedBatch } from "@ringtide/query";
import { callOf, type Expression, type SelectStatement } from "@ringtide/sql";
import { valueAt } from "@ringtide/tsfile";
import type { WorkingQuery } from "../queries.ts";

const RULES = { ...OWN_RULES, fixesDepth: true, hasNotes: false, requiresSeries: false };

/** `items` name measurements, and `limit` is a number of devices. */
export type CountedSeries = Pick<SelectStatement, "items" | "from" | "tagCondition" | "limit">;

/** Returns a query for the number of points of each device in `[start, end)`. */
export function countSelect(
  { items, from, tagCondition, limit }: CountedSeries,
  { start, end }: { readonly start?: bigint; readonly end: bigint },
): SelectStatement {
  const bound = (comparison: ">=" | "<", value: bigint): Expression =>
    callOf(comparison, [{ kind: "time" }, { kind: "constant", value: { kind: "ticks", value } }]);
  return {
    kind: "select",
    last: false,
    items: items.map(({ expression }) => ({ expression: callOf("count", [expression]), alias: undefined })),
    from,
    where: start === undefined ? bound("<", end) : callOf("and", [bound(">=", start), bound("<", end)]),
    ...(tagCondition && { tagCondition }),
    groupBy: undefined,
    groupByLevels: undefined,
    fill: [],
    alignByDevice: true,
    descending: false,
    offset: 0,
    limit,
  };
}

/** Runs a `countSelect`, and adds up the measurements of each device. */
export async function countPoints(query: WorkingQuery, select: SelectStatement): Promise<Map<string, number>> {
  const { batches } = await query.open(select, {
    rules: RULES,
    keepsMissing: true,
    takesDevices: true,
    mixesDevices: true,
  });
  const counts = new Map<string, number>();
  for await (const batch of batches) {
    const { rows, partitions, columns } = batch as PartitionedBatch;
    for (let row = 0; row < rows; row++) {
      const points = columns.reduce((sum, column) => sum + Number(valueAt(column, row) ?? 0), 0);
      counts.set(partitions[row] as string, points);
    }
  }
  return counts;
}
