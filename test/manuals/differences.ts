import type { Answer } from "./answers.ts";
import type { Shown } from "./read.ts";

/** What the answer has that the manual does not show, or the other way round. Undefined: nothing. */
export function difference({ answer: expected, isError }: Shown, answer: Answer, comparesNames: boolean) {
  if ("error" in answer) return isError ? undefined : answer.error;
  if (isError) return "an answer, and no error";
  if (expected === undefined) return undefined;
  const [names = [], ...lines] = expected;
  const columns = names[0] === "Time" ? ["Time", ...answer.columns] : answer.columns;
  const order = orderOf(names, columns);
  if (comparesNames && order === undefined) return `columns ${columns.join(" | ")}`;
  if (lines.length !== answer.rows.length) return `${answer.rows.length} rows, not ${lines.length}`;
  for (const [at, line] of lines.entries()) {
    const row = answer.rows[at] ?? [];
    const cells = order?.map((place) => row[place] ?? "") ?? row;
    if (cells.length !== line.length || cells.some((cell, i) => !isSame(cell, line[i] ?? ""))) return cells.join(" | ");
  }
  return undefined;
}

/** Where the columns are in the answer, whatever their order. Releases write the same names with other capitals. */
function orderOf(names: readonly string[], columns: readonly string[]): readonly number[] | undefined {
  const left: (string | undefined)[] = columns.map((name) => name.toLowerCase());
  const order = names.map((name) => {
    const at = left.indexOf(name.toLowerCase());
    if (at >= 0) left[at] = undefined;
    return at;
  });
  return order.length === columns.length && !order.includes(-1) ? order : undefined;
}

/** The manuals have few digits, and times in their own zone. */
function isSame(cell: string, shown: string): boolean {
  if (cell === shown) return true;
  if (/^\d{4}-\d\d-\d\dT/.test(shown)) return cell === String(Date.parse(`${shown}+08:00`));
  const [a, b] = [Number(cell), Number(shown)];
  if (cell === "" || shown === "" || !Number.isFinite(a - b)) return false;
  return Math.abs(a - b) <= 1e-6 * Math.max(Math.abs(a), Math.abs(b));
}
