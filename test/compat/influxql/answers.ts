import type { Response } from "./servers.ts";

/** Integers that a double cannot hold exactly are bigints. */
export type Cell = string | number | bigint | boolean | null;

export interface Series {
  readonly name?: string;
  readonly tags?: Readonly<Record<string, string>>;
  readonly columns: readonly string[];
  values?: Cell[][];
  partial?: boolean;
}

interface Result {
  readonly statement_id?: number;
  readonly series?: Series[];
  readonly messages?: readonly { readonly text: string }[];
  readonly error?: string;
}

export interface Answer {
  readonly status: number;
  /** One for each statement that was run, with its chunks joined. */
  readonly results: readonly Result[];
  /** The first error, of the request or of a statement. */
  readonly error: string | undefined;
  /** False if the body is not InfluxDB's JSON. `error` then has its start. */
  readonly isWellFormed: boolean;
}

function parseExactly(line: string): { readonly results?: Result[]; readonly error?: string } {
  if (!/\d{16}/.test(line.replace(/\.\d+/g, ""))) return JSON.parse(line);
  return JSON.parse(line, (_key: string, value: unknown, context?: { readonly source?: string }) =>
    typeof value === "number" && !Number.isSafeInteger(value) && /^-?\d+$/.test(context?.source ?? "")
      ? BigInt(context?.source ?? "")
      : value,
  );
}

function joinChunks(chunks: readonly Result[]): Result[] {
  const results: Result[] = [];
  for (const chunk of chunks) {
    const last = results.at(-1);
    if (last?.series === undefined || last.statement_id !== chunk.statement_id || chunk.error !== undefined) {
      results.push(chunk);
      continue;
    }
    for (const series of chunk.series ?? []) {
      const open = last.series.at(-1);
      if (open?.partial !== true) last.series.push(series);
      else Object.assign(open, { values: [...(open.values ?? []), ...(series.values ?? [])], partial: series.partial });
    }
  }
  return results;
}

export function answerOf({ status, body }: Response): Answer {
  try {
    const lines = body.trimEnd().split("\n").map(parseExactly);
    const results = joinChunks(lines.flatMap((line) => line.results ?? []));
    const error = [...lines, ...results].find((each) => each.error !== undefined)?.error;
    return { status, results, error, isWellFormed: results.length > 0 || error !== undefined };
  } catch {
    return { status, results: [], error: body.slice(0, 200), isWellFormed: false };
  }
}

/** Whether some column other than the time has a value. */
export function hasRows({ results }: Answer): boolean {
  return results
    .flatMap(({ series = [] }) => series)
    .some(({ columns, values = [] }) =>
      values.some((row) => row.some((cell, i) => cell !== null && columns[i] !== "time")),
    );
}

export type SameCell = (theirs: Cell, ours: Cell, column: string) => boolean;

export const isNumber = (cell: Cell): cell is number | bigint => typeof cell === "number" || typeof cell === "bigint";

/** Whether the digits are those of an integer, and not of a large double. */
const isInteger = (cell: number | bigint): boolean =>
  typeof cell === "bigint" ? String(Number(cell)) !== String(cell) : Number.isInteger(cell) && Math.abs(cell) < 1e14;

export function isClose(a: number | bigint, b: number | bigint): boolean {
  return Math.abs(Number(a) - Number(b)) <= 1e-9 * Math.max(1, Math.abs(Number(a)));
}

/** Times and integers must be equal. Floats may differ by the rounding errors of another order of summation. */
export const sameCell: SameCell = (theirs, ours, column) => {
  if (theirs === ours) return true;
  if (column === "time" || !isNumber(theirs) || !isNumber(ours)) return false;
  const mustBeEqual = typeof theirs === "bigint" ? isInteger(theirs) : isInteger(theirs) && isInteger(ours);
  return !mustBeEqual && isClose(theirs, ours);
};

export const shown = (value: unknown): string =>
  JSON.stringify(value, (_, each) => (typeof each === "bigint" ? `${each}n` : each))?.replace(/"(-?\d+)n"/g, "$1") ??
  "nothing";

const contrast = (what: string, theirs: unknown, ours: unknown): string =>
  `${what}: InfluxDB ${shown(theirs)}, Ringtide ${shown(ours)}`;

/** Rows with the same time may come in any order. */
function rowDifference(
  { columns, values: theirs = [] }: Series,
  ours: readonly Cell[][],
  same: SameCell,
): string | undefined {
  const left = [...ours];
  const counts = theirs.length === ours.length ? `of ${ours.length}` : `(${theirs.length} and ${ours.length} rows)`;
  for (const [index, row] of theirs.entries()) {
    const matches = (other: readonly Cell[]): boolean =>
      other.length === row.length && row.every((cell, i) => same(cell, other[i] ?? null, columns[i] ?? ""));
    const isCandidate = (at: number): boolean => at === 0 || (columns[0] === "time" && left[at]?.[0] === left[0]?.[0]);
    let at = 0;
    while (at < left.length && isCandidate(at) && !matches(left[at] ?? [])) at++;
    if (at === left.length || !isCandidate(at)) return contrast(`row ${index + 1} ${counts}`, row, left[0]);
    left.splice(at, 1);
  }
  return left.length === 0 ? undefined : contrast(`row ${theirs.length + 1} ${counts}`, undefined, left[0]);
}

function seriesDifference(theirs: readonly Series[], ours: readonly Series[], same: SameCell): string | undefined {
  const title = (series: Series | undefined): string | undefined =>
    series && [series.name, ...Object.entries(series.tags ?? {}).map((tag) => tag.join("="))].join(",");
  for (let index = 0; index < Math.max(theirs.length, ours.length); index++) {
    const [a, b] = [theirs[index], ours[index]];
    if (a === undefined || b === undefined || title(a) !== title(b))
      return contrast(`series ${index + 1} (${theirs.length} and ${ours.length} series)`, title(a), title(b));
    if (shown(a.columns) !== shown(b.columns)) return contrast("columns", a.columns, b.columns);
    const found = rowDifference(a, b.values ?? [], same);
    if (found !== undefined) return `${title(a)} ${found}`;
  }
  return undefined;
}

/** Describes the first difference. Errors must have the same status and statement, but may have other words. */
export function firstDifference(theirs: Answer, ours: Answer, same: SameCell = sameCell): string | undefined {
  const outline = ({ status, results, isWellFormed }: Answer): string =>
    shown([status, isWellFormed, results.map(({ error, statement_id }) => [statement_id, error !== undefined])]);
  const summary = (answer: Answer): string =>
    `${answer.status} ${answer.error ?? (hasRows(answer) ? "rows" : "no rows")}`.slice(0, 250);
  if (outline(theirs) !== outline(ours)) return contrast("outcome", summary(theirs), summary(ours));
  for (const [index, { series = [] }] of theirs.results.entries()) {
    const found = seriesDifference(series, ours.results[index]?.series ?? [], same);
    if (found !== undefined) return found;
  }
  return undefined;
}
