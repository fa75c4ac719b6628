import { typedAs } from "@ringtide/tsfile";
import type { ResultSources } from "../api.ts";
import { type BoundSelect, keyNamesOf } from "../bound-select.ts";
import { type RowColumn, type Rows, WHOLE } from "../model.ts";
import { type MatchedSeries, sourceOfColumn } from "../series.ts";

/** Determines the series that each result column comes from. */
export function sourcesOf(select: BoundSelect, { columns, aligned = [] }: Rows, found: MatchedSeries): ResultSources {
  const { shape, input } = select;
  const tagKeys = shape === "pivot" ? keyNamesOf(select) : [];
  const seriesOf = (column: RowColumn): string => {
    const source = sourceOfColumn(column);
    if (shape !== "columns" || input.of === "subquery") return source ?? column.key;
    // Columns such as the end of a window have a key that is no path.
    return source?.startsWith("root.") === true ? source : "root";
  };
  const isKey = ({ isPartitionKey, item, name }: RowColumn): boolean =>
    isPartitionKey === true || (item === WHOLE && tagKeys.includes(name));
  return {
    columns: columns
      .filter((column) => !isKey(column))
      .map((column) => {
        const { name, type, isMissing = false } = column;
        return { name, ...typedAs(type), isMissing, series: seriesOf(column) };
      }),
    devices: shape === "devices" ? aligned.map(({ device }) => device) : undefined,
    series: [...found, ...aligned.map(({ series }) => series)].flat().map(({ path, storedPath = path }) => storedPath),
  };
}
