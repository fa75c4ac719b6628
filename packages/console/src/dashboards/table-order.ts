/* The order of the rows and columns of a table, which decides what stays in view. */

import type { Panel, PanelResult } from "@ringtide/proto";
import type { Row } from "../api/sql.ts";
import { limitText, urgentFirst } from "../plot/limits.ts";
import { choosesOrder } from "../plot/names.ts";
import { inNaturalOrder } from "../ui/format.ts";

interface OrderedRow {
  readonly cells: Row;
  /** The columns in which the row is beyond a limit. Of rows with times, only the newest such row of a series has them. */
  readonly violations: readonly number[];
}

export interface OrderedTable {
  /** The number of leading columns that say what a row is about: its time, device and tags. */
  readonly keys: number;
  /** The numbers of the other columns. */
  readonly values: readonly number[];
  readonly rows: readonly OrderedRow[];
}

/** Sorts each run of rows with the same time. Rows without times are one run. */
function byName(rows: readonly Row[], hasTime: boolean, nameOf: (row: Row) => string): Row[] {
  const runs: Row[][] = [];
  for (const row of rows) {
    const run = runs.at(-1);
    if (run !== undefined && (!hasTime || run[0]?.[0] === row[0])) run.push(row);
    else runs.push([row]);
  }
  return runs.flatMap((run) => inNaturalOrder(run, nameOf));
}

/**
 * Rows beyond a limit come first. A series that has been beyond it for long gets one such row, or it would displace the
 * current rows and the violations of the others.
 */
export function orderedTable(panel: Panel, { columns, rows, keyColumns = 0 }: PanelResult): OrderedTable {
  const hasTime = columns[0]?.name === "Time";
  const keys = Number(hasTime) + keyColumns;
  const values = inNaturalOrder([...columns.keys()].slice(keys), (at) => columns[at]?.name ?? "");
  const nameOf = (row: Row): string => row.slice(Number(hasTime), keys).join(" ");
  const hasNames = columns.slice(Number(hasTime), keys).every(({ type }) => type === "TEXT");
  const sorted = choosesOrder(panel.sql) || !hasNames ? rows : byName(rows, hasTime, nameOf);
  const listed = sorted.map((cells) => ({ cells, violations: [] as number[] }));
  const seen = new Set<string>();
  const timeOf = ({ cells }: OrderedRow): number => (hasTime ? Date.parse(String(cells[0])) || 0 : 0);
  for (const { cells, violations } of urgentFirst(listed, timeOf))
    for (const at of values) {
      if (limitText(cells[at] ?? null, columns[at]?.type ?? "", panel) === undefined) continue;
      const series = `${at} ${nameOf(cells)}`;
      if (!hasTime || !seen.has(series)) violations.push(at);
      seen.add(series);
    }
  return { keys, values, rows: urgentFirst(listed, ({ violations }) => violations.length > 0) };
}
