import { type BrokenRule, RingtideError } from "@ringtide/common";
import { type PlannedColumn, type PlannedKey, type RowColumn, WHOLE } from "../model.ts";
import type { SortKey } from "./sort-keys.ts";

/** The positions of the columns of an item, or of the column with that name. */
function placesOf(columns: readonly RowColumn[], { item, text }: PlannedColumn): readonly number[] {
  return columns.flatMap((column, at) => ((item === WHOLE ? column.key === text : column.item === item) ? [at] : []));
}

/** The columns that WITHOUT NULL looks at. SQL_SEMANTIC for one that is no column of the result. */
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
    throw new RingtideError("SQL_SEMANTIC", `WITHOUT NULL: ${column.text} is no column of the result`, {
      details: { rule: "withoutNullColumn" } satisfies BrokenRule,
    });
  });
}

/** Where the keys of ORDER BY are. SQL_SEMANTIC for one that stands for several columns, or for none. */
export function sortKeys(columns: readonly RowColumn[], keys: readonly PlannedKey[]): readonly SortKey[] {
  return keys.flatMap(({ by, ...order }): SortKey[] => {
    if (by === "time") return [{ ...order, column: undefined }];
    const places = "name" in by ? placesNamed(columns, by.name) : placesOf(columns, by);
    const text = "name" in by ? by.name : by.text;
    if (places.length === 0) throw new RingtideError("SQL_SEMANTIC", `ORDER BY: there is no column ${text}`);
    if (!("name" in by) && places.length > 1) {
      throw new RingtideError(
        "SQL_SEMANTIC",
        `ORDER BY takes one column for each key, and ${text} stands for ${places.length}: use ALIGN BY DEVICE, or name one series`,
      );
    }
    return places.map((column) => ({ ...order, column }));
  });
}

/** Hidden columns come first: they have what their texts do not show. */
function placesNamed(columns: readonly RowColumn[], name: string): readonly number[] {
  const places = columns.flatMap(({ item, key }, at) =>
    item === WHOLE && key.toLowerCase() === name.toLowerCase() ? [at] : [],
  );
  return places.toSorted((a, b) => Number(columns[b]?.isHidden === true) - Number(columns[a]?.isHidden === true));
}
