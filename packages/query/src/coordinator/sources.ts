import { QUOTED_CHAR } from "@ringtide/common";
import { type SelectStatement, seriesIn } from "@ringtide/sql";
import { typedAs } from "@ringtide/tsfile";
import type { ResultSources } from "../api.ts";
import type { RowColumn, Rows } from "../model.ts";
import type { Found } from "../series.ts";

/** Matches the first path in a column name. With GROUP BY LEVEL, that path contains wildcards. */
const FIRST_PATH = new RegExp(String.raw`root(?:\.(?:"${QUOTED_CHAR}+"|[^\s.,()"]+))+`, "u");

/** Determines the series that each result column comes from. */
export function sourcesOf(
  { alignByDevice, items }: SelectStatement,
  { columns, aligned = [] }: Rows,
  found: Found,
): ResultSources {
  const seriesOf = ({ key, operands }: RowColumn) => {
    if (!alignByDevice) return FIRST_PATH.exec(key)?.[0] ?? "root";
    const measurement = operands?.[0]?.key ?? key;
    if (measurement.startsWith('"') || !/[ (]/.test(measurement)) return measurement;
    // An aggregate of an expression has only the expression's name, so look for a series in that name.
    const named = items.flatMap(({ expression }) => seriesIn(expression));
    return named.find(({ text }) => measurement.split(/[ (),]+/).includes(text))?.text ?? measurement;
  };
  return {
    columns: columns.slice(alignByDevice ? 1 : 0).map((column) => {
      const { name, type, isMissing = false } = column;
      return { name, ...typedAs(type), isMissing, series: seriesOf(column) };
    }),
    devices: alignByDevice ? aligned.map(({ device }) => device) : undefined,
    series: [...found, ...aligned.map(({ series }) => series)].flat().map(({ path, storedPath = path }) => storedPath),
  };
}
