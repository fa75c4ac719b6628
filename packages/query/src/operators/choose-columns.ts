import { type BrokenRule, RingtideError } from "@ringtide/common";
import { type RowColumn, type Rows, type Step, WHOLE } from "../model.ts";
import { projectBatches } from "./columns.ts";
import { rowsWithoutNull } from "./without-null.ts";

/** Applies SLIMIT and SOFFSET to the result columns. */
export function chooseColumns(
  { columns, batches, ...rows }: Rows,
  { offset, limit, needsValue, sortedBy }: Extract<Step, { kind: "choose" }>,
): Rows {
  const isValue = ({ item, isHidden }: RowColumn) => item !== WHOLE && isHidden !== true;
  const values = columns.flatMap((column, at) => (isValue(column) ? [at] : []));
  checkColumnOffset(offset, values.length);
  const chosen = new Set(values.slice(offset, limit === undefined ? undefined : offset + limit));
  const left = columns.flatMap((column, at) =>
    chosen.has(at) || !isValue(column) || sortedBy.includes(column.item) ? [at] : [],
  );
  const some = projectBatches(batches, left, columns.length);
  const places = left.flatMap((at, place) => (chosen.has(at) ? [place] : []));
  return {
    ...rows,
    columns: left.map((at) => {
      const column = columns[at] as RowColumn;
      return chosen.has(at) || !isValue(column) ? column : { ...column, isHidden: true };
    }),
    batches: needsValue ? rowsWithoutNull(some, places, "all") : some,
  };
}

/** Throws SQL_SEMANTIC if SOFFSET skips all columns. */
export function checkColumnOffset(offset: number, columns: number): void {
  if (offset < columns) return;
  throw new RingtideError("SQL_SEMANTIC", `SOFFSET ${offset} is past the last column: the result has ${columns}`, {
    details: { rule: "columnOffsetRange", skipped: offset, columns } satisfies BrokenRule,
  });
}
