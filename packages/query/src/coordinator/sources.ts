import type { SelectStatement } from "@ringtide/sql";
import { typedAs } from "@ringtide/tsfile";
import type { ResultSources } from "../api.ts";
import { type RowColumn, type Rows, WHOLE } from "../model.ts";
import { type MatchedSeries, sourceOfColumn } from "../series.ts";

/** Determines the series that each result column comes from. */
export function sourcesOf(
  { alignByDevice, alignByTags, groupByTags, subquery }: SelectStatement,
  { columns, aligned = [] }: Rows,
  found: MatchedSeries,
): ResultSources {
  const seriesOf = (column: RowColumn): string => {
    const source = sourceOfColumn(column);
    if (alignByDevice || (alignByTags ?? groupByTags ?? subquery) !== undefined) return source ?? column.key;
    // Columns such as the end of a window have a key that is no path.
    return source?.startsWith("root.") === true ? source : "root";
  };
  const isKey = ({ isPartitionKey, item, name }: RowColumn): boolean =>
    isPartitionKey === true || (item === WHOLE && groupByTags?.includes(name) === true);
  return {
    columns: columns
      .filter((column) => !isKey(column))
      .map((column) => {
        const { name, type, isMissing = false } = column;
        return { name, ...typedAs(type), isMissing, series: seriesOf(column) };
      }),
    devices: alignByDevice ? aligned.map(({ device }) => device) : undefined,
    series: [...found, ...aligned.map(({ series }) => series)].flat().map(({ path, storedPath = path }) => storedPath),
  };
}
