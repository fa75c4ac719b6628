import { DataType } from "@ringtide/tsfile";
import type { Answer, ResultRow } from "./clauses.ts";
import type { Dice } from "./dice.ts";
import { textOf } from "./expression-text.ts";
import { type Asked, expectedOf, randomQuestion } from "./random-answers.ts";
import type { Question } from "./random-selects.ts";
import type { RandomData } from "./random-series.ts";

/** The parent path of INTO targets. No random query reads below it. */
export const TARGETS = "root.targets";

/** A query whose result is written with INTO. The expected result is the content of the target series. */
export interface AskedInto extends Asked {
  /** Excludes the device column. */
  readonly columnCount: number;
}

export function randomInto(dice: Dice, data: RandomData): AskedInto {
  for (;;) {
    const asked = withInto(randomQuestion(dice, data), data);
    if (asked !== undefined) return asked;
  }
}

/** Returns undefined if the query cannot have INTO, or has no rows. */
export function withInto(question: Question, data: RandomData): AskedInto | undefined {
  const { from, clauses, byDevice } = question;
  if (from.includes("root") || clauses.columns !== undefined) return undefined;
  const answer = expectedOf({ question, data });
  if (typeof answer === "string" || answer.rows.length === 0 || answer.names.length > MOST_COLUMNS) return undefined;
  const columnCount = answer.names.length - (byDevice ? 1 : 0);
  return { question, data, columnCount, shaped: (rows) => asWritten(rows, byDevice) };
}

const MOST_COLUMNS = 90;

/** The names sort in column order. */
function targetName(column: number): string {
  return `c${column + 10}`;
}

/** The device that gets the rows of `root.a.d1` is `a_d1`. */
function targetDevice(device: string): string {
  return device.split(".").slice(1, 3).join("_");
}

/** Returns what `askInto` reads back: a row for each point. Results without times are written at time 0. */
function asWritten({ rows, types }: Answer, byDevice: boolean): Answer {
  const first = byDevice ? 1 : 0;
  const points = rows.flatMap(({ time = 0n, values }) =>
    values.slice(first).flatMap((value, column): ResultRow[] => {
      const path = `${byDevice ? targetDevice(String(values[0])) : "all"}.${targetName(column)}`;
      return value === null ? [] : [{ time, values: [path, types[first + column] ?? null, value] }];
    }),
  );
  return pointsAnswer(points);
}

/** Returns rows of path, type and value. The value column mixes all types, so its declared type is arbitrary. */
function pointsAnswer(points: readonly ResultRow[]): Answer {
  const rows = points.toSorted((a, b) => {
    const [one, other] = [String(a.values[0]), String(b.values[0])];
    return one === other ? Number((a.time ?? 0n) - (b.time ?? 0n)) : one < other ? -1 : 1;
  });
  return { names: ["path", "type", "value"], types: [DataType.TEXT, DataType.INT32, DataType.TEXT], rows };
}

/** Runs the SELECT with INTO below the path, which has to be new, and reads the targets. */
export async function askInto(
  { question, columnCount }: AskedInto,
  { select, below }: { readonly select: string; readonly below: string },
  ask: (sql: string) => Promise<Answer>,
): Promise<Answer> {
  const items = `SELECT ${question.items.map(textOf).join(", ")}`;
  const names = Array.from({ length: columnCount }, (_, column) => targetName(column));
  const device = question.byDevice ? `\${1}_\${2}` : "all";
  const report = await ask(`${items} INTO ${below}.${device}(${names.join(", ")})${select.slice(items.length)}`);
  const read = await ask(`SELECT ** FROM ${below}`);
  const points = read.rows.flatMap(({ time, values }) =>
    values.flatMap((value, column): ResultRow[] => {
      const path = read.names[column]?.slice(below.length + 1) ?? "";
      return value === null ? [] : [{ time, values: [path, read.types[column] ?? null, value] }];
    }),
  );
  const written = report.rows.reduce((sum, { values }) => sum + Number(values.at(-1)), 0);
  if (written !== points.length) throw new Error(`INTO reported ${written} points but wrote ${points.length}`);
  return pointsAnswer(points);
}
