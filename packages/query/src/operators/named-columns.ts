import { type BrokenRule, RingtideError } from "@ringtide/common";
import { type PlannedColumn, type PlannedKey, type RowColumn, WHOLE } from "../model.ts";
import type { SortKey } from "./sort-keys.ts";

/** Returns the indexes of an item's columns, or of the column with that name. */
function placesOf(columns: readonly RowColumn[], { item, text }: PlannedColumn): readonly number[] {
  return columns.flatMap((column, at) => ((item === WHOLE ? column.key === text : column.item === item) ? [at] : []));
}

/** Returns the columns that WITHOUT NULL checks. Throws SQL_SEMANTIC for one that is not in the result. */
export function nullablePlaces(
  columns: readonly RowColumn[],
  named: readonly PlannedColumn[] | undefined,
): readonly number[] {
  if (named === undefined)
    return columns.flatMap(({ item, isHidden }, at) => (item === WHOLE || isHidden === true ? [] : [at]));
  const shown = new Set(columns.flatMap(({ key, isHidden }) => (isHidden === true ? [] : [key])));
  return named.flatMap((column) => {
    const places = placesOf(columns, column);
    if (places.length > 0 && places.every((at) => shown.has(columns[at]?.key ?? ""))) return places;
    throw new RingtideError("SQL_SEMANTIC", `WITHOUT NULL: ${column.text} is not a column of the result`, {
      details: { rule: "withoutNullColumn" } satisfies BrokenRule,
    });
  });
}

/** Resolves the ORDER BY keys to columns. Throws SQL_SEMANTIC if a key matches no column or several. */
export function sortKeys(columns: readonly RowColumn[], keys: readonly PlannedKey[]): readonly SortKey[] {
  return keys.flatMap(({ by, ...order }): SortKey[] => {
    if (by === "time") return [{ ...order, column: undefined }];
    const places = "name" in by ? placesNamed(columns, by.name) : placesOf(columns, by);
    const text = "name" in by ? by.name : by.text;
    if (places.length === 0) throw new RingtideError("SQL_SEMANTIC", `ORDER BY: there is no column ${text}`);
    if (!("name" in by) && places.length > 1) {
      throw new RingtideError(
        "SQL_SEMANTIC",
        `ORDER BY needs one column per key, but ${text} matches ${places.length}: use ALIGN BY DEVICE, or name one series`,
      );
    }
    return places.map((column) => ({ ...order, column }));
  });
}

/** Hidden columns come first, because they hold the sortable numbers for values that are displayed as text. */
function placesNamed(columns: readonly RowColumn[], name: string): readonly number[] {
  const places = columns.flatMap(({ item, key }, at) =>
    item === WHOLE && key.toLowerCase() === name.toLowerCase() ? [at] : [],
  );
  return places.toSorted((a, b) => Number(columns[b]?.isHidden === true) - Number(columns[a]?.isHidden === true));
}
