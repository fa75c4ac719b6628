import {
  type DoubtfulBound,
  doubtOnBound,
  endOf1970,
  hasCode,
  hasWildcard,
  type Precision,
  RingtideError,
  splitPath,
  ticksOf,
} from "@ringtide/common";
import { earlier, later, possibleTimeRanges, type TimeRange, withCalculatedBounds } from "@ringtide/query";
import {
  type DeleteDataStatement,
  type Expression,
  fixTime,
  levelsOf,
  NOWHERE,
  type ParsedStatement,
  parse,
  type SelectStatement,
  type Statement,
} from "@ringtide/sql";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import type { View } from "./access/view.ts";
import { existingSeries, rowsFound, type SearchOptions } from "./templates/search.ts";

const YEAR_2100_MS = Date.UTC(2100, 0);

type ViewOf = (patterns: readonly string[]) => View | undefined;

/** A time in a statement is mistyped if one of the statement's series has a point in `range`. */
interface TimeDoubt {
  readonly range: TimeRange;
  /** A point in this range shows that the time is right: the history does reach back that far. */
  readonly unless?: TimeRange;
  readonly message: string;
}

/**
 * `time > 2026` is an ordinary condition if timestamps are counted from 0, and a mistyped year if they are dates. Likewise,
 * a deletion from the year 26 on is a mistake only if it would remove points of this century.
 */
export function doubtsOn(statement: ParsedStatement, now: bigint, precision: Precision): readonly TimeDoubt[] {
  const deletion = statement.kind === "explainDeletion" ? statement.deletion : statement;
  const ofBounds = deletion.kind === "deleteData" ? doubtsOnBounds(deletion, now, precision) : [];
  const message = statement.doubtfulTime;
  if (message === undefined) return ofBounds;
  return [{ range: { from: endOf1970(precision), to: MAX_TIME }, message }, ...ofBounds];
}

function doubtsOnBounds(deletion: DeleteDataStatement, now: bigint, precision: Precision): readonly TimeDoubt[] {
  const bounds = [...(deletion.doubtfulBounds ?? [])];
  const noteResult = (ticks: bigint, bound: Expression): void => {
    for (const doubt of doubtsOnCalculation(ticks, bound, precision)) bounds.push({ ...doubt, ticks });
  };
  const condition = deletion.rowCondition && withCalculatedBounds(deletion.rowCondition, now, noteResult);
  if (bounds.length === 0) return [];
  const ranges = condition === undefined ? [deletedRange(deletion, now)] : possibleTimeRanges(condition, now);
  const byStart = Map.groupBy(ranges, ({ from }) => from);
  const byEnd = Map.groupBy(ranges, ({ to }) => to);
  const ordinaryTo = ticksOf(YEAR_2100_MS, precision);
  return bounds.flatMap(({ side, ticks, ordinaryFrom, message }) => {
    // A duration or another condition may have moved the bound to an ordinary time.
    if (side === "start" ? ticks >= ordinaryFrom : ticks <= ordinaryTo) return [];
    const [byBound, inside] = side === "start" ? [byStart, ticks + 1n] : [byEnd, ticks - 1n];
    const unless = { from: later(ticks, endOf1970(precision)), to: ordinaryFrom - 1n };
    return [...(byBound.get(ticks) ?? []), ...(byBound.get(inside) ?? [])]
      .map(({ from, to }) => ({ from: later(from, ordinaryFrom), to: earlier(to, ordinaryTo) }))
      .filter(({ from, to }) => from <= to)
      .map((range) => ({ range, message, ...(unless.from <= unless.to && { unless }) }));
  });
}

/** Examines the times that a bound is calculated from, or else its result, unless its first number has a plus sign. */
function doubtsOnCalculation(ticks: bigint, bound: Expression, precision: Precision): readonly DoubtfulBound[] {
  const constants = constantsIn(bound);
  const times = constants.flatMap(({ value, literal }) =>
    value.kind === "text" && value.ticks !== undefined ? { text: value.value, ticks: value.ticks } : (literal ?? []),
  );
  const first = constants[0]?.value;
  const isSigned = first?.kind === "integer" && first.text?.startsWith("+") === true;
  // The parser has examined the time of a simple comparison.
  const isSimple = bound.kind === "constant" && first?.kind === "ticks";
  if (times.length === 0 && !isSigned && !isSimple) times.push({ text: `${ticks}`, ticks });
  const exact = ticks < 0n ? `${ticks}` : `+${ticks}`;
  return times.flatMap((time) => doubtOnBound(time.text, time.ticks, precision, exact) ?? []);
}

function constantsIn(expression: Expression): readonly Extract<Expression, { kind: "constant" }>[] {
  if (expression.kind === "call") return expression.inputs.flatMap(constantsIn);
  return expression.kind === "constant" ? [expression] : [];
}

function deletedRange({ from, to }: DeleteDataStatement, now: bigint): TimeRange {
  return {
    from: from === undefined ? MIN_TIME : fixTime(from, now),
    to: to === undefined ? MAX_TIME : fixTime(to, now),
  };
}

/** Throws the message of the first doubt that the stored points confirm. The caller has checked the privileges. */
export async function refuseMistypedTimes(
  statement: Statement,
  doubts: readonly TimeDoubt[],
  search: SearchOptions,
  viewOf: ViewOf,
): Promise<void> {
  for (const { range, unless, message } of doubts) {
    if (unless !== undefined && (await hasPoint(statement, unless, search, viewOf))) continue;
    if (await hasPoint(statement, range, search, viewOf)) throw new RingtideError("SQL_SEMANTIC", message);
  }
}

async function hasPoint(
  statement: Statement,
  range: TimeRange,
  search: SearchOptions,
  viewOf: ViewOf,
): Promise<boolean> {
  const { precision } = search;
  const { patterns, isRead } = seriesOf(statement);
  // One exact path without a series would fail the whole query.
  const exact = patterns.filter((path) => !hasWildcard(path) && splitPath(path).length > 2);
  const existing = exact.length === 0 ? new Map<string, never>() : await existingSeries(search, exact);
  const queried = patterns.filter((path) => hasWildcard(path) || existing.has(path));
  const sql = `SELECT LAST s FROM root WHERE time >= ${range.from} AND time <= ${range.to} LIMIT 1`;
  const last = parse(sql, { precision, zone: "UTC" }) as SelectStatement;
  const items = last.items.flatMap((item) =>
    queried.map((pattern) => {
      const path = { text: pattern.slice("root.".length), place: NOWHERE };
      return { ...item, expression: { kind: "series", path } as const };
    }),
  );
  try {
    for await (const batch of rowsFound(search, { ...last, items }, isRead ? viewOf(patterns) : undefined))
      if (batch.rows > 0) return true;
  } catch (error) {
    // The statement itself reports missing series.
    if (!hasCode(error, "PATH_NOT_FOUND")) throw error;
  }
  return false;
}

function seriesOf(statement: Statement): { readonly patterns: readonly string[]; readonly isRead: boolean } {
  switch (statement.kind) {
    case "explain":
    case "selectInto":
      return seriesOf(statement.select);
    case "explainDeletion":
      return seriesOf(statement.deletion);
    case "select":
      return { patterns: (levelsOf(statement).at(-1) ?? statement).from.map(({ text }) => `${text}.**`), isRead: true };
    case "deleteData":
      return {
        patterns: statement.paths.flatMap(({ text }) => (text === "root" ? "root.**" : [text, `${text}.**`])),
        isRead: false,
      };
    default:
      return { patterns: [], isRead: false };
  }
}
