/*
 * Finds the newest rows of a table with ALIGN BY. Its rows come device by device, so the newest may come last. Instead
 * of reading a long result to its end, the query is repeated from the time that the rows so far have ruled out.
 */

import { withinRange } from "@ringtide/query";
import { type CalendarOptions, parseTimestamp, type SelectStatement } from "@ringtide/sql";
import { MAX_TIME } from "@ringtide/tsfile";
import { lastAsRows } from "./columns.ts";
import { MAX_LISTED } from "./newest.ts";
import type { PanelReader, ReadOptions, ReadTable, Table } from "./reader.ts";
import { hasIndependentRows, lastOf, selectsStoredSeries } from "./statement.ts";

/** The rows after which a query is repeated with a later start. */
const ATTEMPT_ROWS = 100_000;
const MAX_ATTEMPTS = 5;
/** The rows after which a result is truncated, if it cannot be repeated. */
const MAX_READ_ROWS = 1_000_000;

const NOTE = "the result is too large: only its newest rows are shown";

export async function readNewestTable(
  select: SelectStatement,
  reader: PanelReader,
  how: ReadOptions,
  options: CalendarOptions,
): Promise<ReadTable> {
  const attempts = hasIndependentRows(select) ? MAX_ATTEMPTS : 1;
  let from: bigint | undefined;
  for (let attempt = 1; ; attempt++) {
    const isLast = attempt === attempts;
    const query = from === undefined ? select : { ...select, where: withinRange(select.where, { from, to: MAX_TIME }) };
    const { newestFrom, ...table } = await reader.read(query, {
      ...how,
      newestAmong: isLast ? MAX_READ_ROWS : ATTEMPT_ROWS,
    });
    if (newestFrom !== undefined && !isLast && !table.isTooWide) from = newestFrom;
    else if (from === undefined) return table;
    else {
      const { totalRows: _, ...newest } = table;
      const last = await lastRows(select, table.columns, reader);
      const isEarlier = ([time]: Row): boolean => parseTimestamp(String(time), options) < (from as bigint);
      return {
        ...newest,
        rows: [...table.rows, ...(last?.rows ?? []).filter(isEarlier).sort(newestFirst(options))],
        isTruncated: table.isTruncated || (last?.isTruncated ?? true),
        notes: table.isTruncated ? table.notes : [NOTE, ...table.notes],
      };
    }
  }
}

type Row = Table["rows"][number];

function newestFirst(options: CalendarOptions): (a: Row, b: Row) => number {
  return ([a], [b]) => Number(parseTimestamp(String(b), options) - parseTimestamp(String(a), options));
}

/** Returns the newest row of each tag set or series, or undefined if that would take reading the whole range. */
async function lastRows(
  select: SelectStatement,
  columns: Table["columns"],
  reader: PanelReader,
): Promise<Pick<Table, "rows" | "isTruncated"> | undefined> {
  // With ALIGN BY TAGS, LIMIT applies to each tag set.
  if (select.alignByTags !== undefined) return reader.read({ ...select, limit: 1 }, { maxRows: MAX_LISTED });
  if (!selectsStoredSeries(select)) return undefined;
  const { rows, isTruncated } = await reader.read({ ...lastOf(select), where: select.where });
  const ofSeries = lastAsRows(rows, select, columns);
  const merged = Array.from(Map.groupBy(ofSeries, ([time, device]) => `${time} ${device}`).values(), (parts) =>
    columns.map((_, at) => parts.find((part) => part[at] !== null)?.[at] ?? null),
  );
  return { rows: merged, isTruncated };
}
