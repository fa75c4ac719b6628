/* Lists the newest values of any result in rows like those of SELECT LAST. */

import type { PanelResult } from "@ringtide/proto";
import type { Table, Values } from "./reader.ts";

const COLUMNS = [
  { name: "Time", type: "TIMESTAMP" },
  { name: "timeseries", type: "TEXT" },
  { name: "value", type: "TEXT" },
  { name: "dataType", type: "TEXT" },
];

type ValueTable = Table & Required<Pick<PanelResult, "units" | "rowUnits">>;

/** `units` are those of the columns. `times` is the result of `withTimesOfLastValues`, for values that have no time. */
export function valueTable(values: Values, units: PanelResult["units"], times?: Values): ValueTable {
  const { columns, entries, isTruncated, notes } = values;
  const timeColumns = times?.columns.length === columns.length ? times.columns : [];
  const isReplaced = timeColumns.map(({ name }, at) => name.startsWith("max_time(") && name !== columns[at]?.name);
  const list = [...entries];
  if (!values.hasTime) list.sort(([, a], [, b]) => a.rowNumber - b.rowNumber);
  const rows = list.map(([id, { time, keys, column, text }]) => {
    const { name = "", type = "" } = columns[column] ?? {};
    const parts = keys.length > 0 && columns.length === keys.length + 1 ? keys : [...keys, name];
    const lastTime = isReplaced[column] && text !== null ? times?.entries.get(id)?.text : undefined;
    return [time?.toString() ?? lastTime ?? null, parts.join(" "), text, type];
  });
  const rowUnits = list.map(([, { column }]) => units[column] ?? null);
  return { columns: COLUMNS, rows, units: COLUMNS.map(() => null), rowUnits, isReduced: false, isTruncated, notes };
}
