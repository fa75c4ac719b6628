import type { Cell, Range, Row } from "../xlsx/cells.ts";
import type { Merges } from "./merges.ts";
import type { TableStart } from "./table-survey.ts";

/*
 * Joins a header whose merged cells group the columns. pandas puts the name of the time column in a row of its own:
 *
 *          |    hall    |    roof    |
 *          | temp | rh  | temp | rh  |     becomes     time | hall temp | hall rh | roof temp | roof rh
 *     time |      |     |      |     |
 */

const MAX_HEADER_ROWS = 6;

/** Returns the rows to replace, by their index. */
export function joinedHeader({ column, above }: TableStart, merges: Merges): ReadonlyMap<number, readonly Cell[]> {
  const rows = above.slice(-MAX_HEADER_ROWS);
  const groups: Range[] = [];
  for (const range of merges.fromTop()) {
    if (range.top >= (rows.at(-1)?.index ?? 0)) break;
    if (range.left > column && range.right > range.left && rows.some(({ index }) => index === range.top))
      groups.push(range);
  }
  const names = rows.find(({ index }) => index === (groups.at(-1)?.top ?? Number.NaN) + 1);
  if (names === undefined) return new Map();
  const levels = rows.filter(({ index }) => index < names.index && groups.some(({ top }) => top === index));
  const firstGrouped = groups.reduce((least, { left }) => Math.min(least, left), Infinity);
  const indexNames = rows.find(
    ({ index, cells }) => index === names.index + 1 && cells.every((cell) => cell.column < firstGrouped),
  );
  const own = names.cells.filter((cell) => cell.column >= firstGrouped).map(({ content }) => content.value);
  const distinct = new Set(own).size;
  // The importer numbers a few repeated names, and earlier imports have created these series.
  if (indexNames === undefined && 2 * distinct > own.length) return new Map();
  const header = new Map([...levels, names].flatMap(({ cells }) => cells.map((cell) => [cell.column, cell])));
  if (distinct < own.length) {
    const prefixes = levels.map((level) => namesByColumn(level, groups));
    for (const cell of names.cells) {
      const parts = [...prefixes.map((level) => level.get(cell.column)), cell.content.value];
      const value = [...new Set(parts)].filter((part) => part !== undefined).join(" ");
      if (cell.content.kind === "text" || cell.content.kind === "number")
        header.set(cell.column, { ...cell, content: { kind: "text", value } });
    }
  }
  for (const cell of indexNames?.cells ?? []) header.set(cell.column, cell);
  const emptied = indexNames === undefined ? levels : [...levels, indexNames];
  return new Map([...emptied.map(({ index }): [number, Cell[]] => [index, []]), [names.index, [...header.values()]]]);
}

/** Returns the name that a row of groups gives each column. */
function namesByColumn({ index, cells }: Row, groups: readonly Range[]): ReadonlyMap<number, unknown> {
  const names = new Map(cells.map(({ column, content }) => [column, content.value]));
  for (const { top, left, right } of groups)
    if (top === index) for (let column = left + 1; column <= right; column++) names.set(column, names.get(left));
  return names;
}
