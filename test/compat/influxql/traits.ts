import { type Answer, type Cell, firstDifference, hasRows, type SameCell, type Series, sameCell } from "./answers.ts";
import { DAY_MS, HOUR_MS, MINUTE_MS } from "./data.ts";
import { lengthMsOf } from "./selects.ts";

/** What the rules of `known.ts` ask about a statement and its two answers. */

export interface Difference {
  readonly text: string;
  readonly theirs: Answer;
  readonly ours: Answer;
}

/** A SELECT without its subquery. */
interface Level {
  readonly items: string;
  /** From WHERE to the end. */
  readonly clauses: string;
  readonly hasWindows: boolean;
  /** 0 without windows. */
  readonly windowMs: number;
  /** The dimensions other than time, without quotes and casts. */
  readonly tags: readonly string[];
  readonly inner: Level | undefined;
}

function levelOf(text: string): Level {
  const [, items = "", rest = ""] = /^SELECT (.*?) FROM (.*)$/s.exec(text) ?? [];
  let end = 0;
  if (rest.startsWith("("))
    for (let depth = 0; end < rest.length && (end === 0 || depth > 0); end++)
      depth += rest[end] === "(" ? 1 : rest[end] === ")" ? -1 : 0;
  const clauses = rest.slice(end);
  const dimensions = /GROUP BY (.*?)(?= fill\(| ORDER | S?LIMIT | S?OFFSET | tz\(|$)/.exec(clauses)?.[1] ?? "";
  const tags = dimensions
    .replace(/time\(.*?\)|"|::tag/g, "")
    .split(", ")
    .filter(Boolean);
  const inner = end === 0 ? undefined : levelOf(rest.slice(1, end - 1));
  const windowMs = lengthMsOf(/time\((\w+)/.exec(dimensions)?.[1] ?? "0s");
  return { items, clauses, hasWindows: windowMs > 0, windowMs, tags, inner };
}

/** Whether the statement or one of its subqueries passes the test. `outer` has the levels around it, nearest first. */
export function someLevel({ text }: Difference, test: (level: Level, outer: readonly Level[]) => boolean): boolean {
  const outer: Level[] = [];
  for (let level: Level | undefined = levelOf(text); level !== undefined; level = level.inner) {
    if (test(level, outer)) return true;
    outer.unshift(level);
  }
  return false;
}

/** For times in RFC 3339, and for those in microseconds or nanoseconds. */
function sameMillisecond(theirs: Cell, ours: Cell): boolean {
  if (typeof theirs === "string") return Date.parse(theirs) === Date.parse(String(ours));
  return String(theirs).length > 13 && String(theirs).slice(0, 13) === String(ours).slice(0, 13);
}

/**
 * Whether the answers are equal if the cells that `excuses` accepts count as equal too. Digits of a time below a
 * millisecond are always ignored, because they can differ in addition to anything else.
 */
export function onlyIn({ theirs, ours }: Difference, excuses: SameCell): boolean {
  const same: SameCell = (a, b, column) =>
    sameCell(a, b, column) || (column === "time" && sameMillisecond(a, b)) || excuses(a, b, column);
  return firstDifference(theirs, ours, same) === undefined;
}

const seriesOf = ({ results }: Answer): Series[] => results.flatMap(({ series = [] }) => series);

/** Changes the series of both answers in the same way. Series without rows are dropped. */
function changed(difference: Difference, change: (series: Series[]) => Series[]): Difference {
  const of = (answer: Answer): Answer => ({
    ...answer,
    results: answer.results.map((result) => ({
      ...result,
      series: change(result.series ?? []).filter(({ values = [] }) => values.length > 0),
    })),
  });
  return { ...difference, theirs: of(difference.theirs), ours: of(difference.ours) };
}

const withRows = (difference: Difference, change: (rows: Cell[][]) => Cell[][]): Difference =>
  changed(difference, (all) => all.map((series) => ({ ...series, values: change(series.values ?? []) })));

export const isEqual = (difference: Difference): boolean => onlyIn(difference, () => false);

export const isEmptyThere = ({ theirs }: Difference): boolean => theirs.error === undefined && !hasRows(theirs);

/** A subquery inherits the windows of the statements around it. */
export const hasWindows = (level: Level, outer: readonly Level[]): boolean =>
  [level, ...outer].some((one) => one.hasWindows);

/** Whether several series of a subquery become one series of an outer statement. */
export const hasMoreTags = ({ tags }: Level, outer: readonly Level[]): boolean =>
  outer.some((one) => !one.tags.includes("*") && tags.some((tag) => !one.tags.includes(tag)));

const titleOf = ({ name, tags }: Series): string => JSON.stringify([name, tags]);
const rowsByTitle = (answer: Answer): Map<string, Cell[][]> =>
  new Map(seriesOf(answer).map((series) => [titleOf(series), series.values ?? []]));

/** Sorts the series, and joins those with the same name and tags. */
export const inOrder = (difference: Difference): Difference =>
  changed(difference, (all) =>
    Array.from(Map.groupBy(all, titleOf))
      .sort(([a], [b]) => a.localeCompare(b))
      .map(([, parts]) => ({ ...(parts[0] as Series), values: parts.flatMap(({ values = [] }) => values) })),
  );

export const inTimeOrder = (difference: Difference): Difference =>
  withRows(difference, (rows) => rows.toSorted((a, b) => timeMsOf(a[0]) - timeMsOf(b[0])));

export const withoutEmptyRows = (difference: Difference): Difference =>
  withRows(difference, (rows) => rows.filter((row) => row.slice(1).some((cell) => cell !== null)));

export function inCommonSeries(difference: Difference): Difference {
  const [theirs, ours] = [rowsByTitle(difference.theirs), rowsByTitle(difference.ours)];
  return changed(difference, (all) => all.filter((series) => theirs.has(titleOf(series)) && ours.has(titleOf(series))));
}

/** Whether InfluxDB has fewer rows, and each series lacks at most `most`. */
export function hasFewerRows(difference: Difference, most = Number.POSITIVE_INFINITY): boolean {
  const theirs = rowsByTitle(difference.theirs);
  const missing = Array.from(
    rowsByTitle(difference.ours),
    ([title, rows]) => rows.length - (theirs.get(title)?.length ?? 0),
  );
  return missing.some((count) => count > 0) && missing.every((count) => count >= 0 && count <= most);
}

/** Keeps only the tags and columns that Ringtide's answer has. */
export function withoutOtherTags(difference: Difference): Difference {
  const [{ tags: own = {}, columns: names = [] } = {}] = seriesOf(difference.ours);
  return changed(difference, (all) =>
    all.map(({ tags = {}, columns, values = [], ...rest }) => ({
      ...rest,
      tags: Object.fromEntries(Object.entries(tags).filter(([key]) => key in own)),
      columns: columns.filter((name) => names.includes(name)),
      values: values.map((row) => row.filter((_, at) => names.includes(columns[at] ?? ""))),
    })),
  );
}

const CLOCK_CHANGES_MS = { Berlin: Date.parse("2025-03-30T01:00Z"), Sydney: Date.parse("2025-04-05T16:00Z") };

/** Reads a time of this century in any unit of `epoch`. */
function timeMsOf(time: Cell = null): number {
  if (typeof time === "string") return Date.parse(time);
  const candidates = [HOUR_MS, MINUTE_MS, 1000, 1, 1e-3, 1e-6].map((unitMs) => Number(time) * unitMs);
  return candidates.find((ms) => ms < 130 * 365 * DAY_MS) ?? 0;
}

/** If a series reaches a clock change of the sample data, drops its rows from there on, in the order of the result. */
export function beforeClockChange(difference: Difference): Difference {
  const { text } = difference;
  const changeMs = Object.entries(CLOCK_CHANGES_MS).find(([city]) => text.includes(city))?.[1] ?? Number.NaN;
  const marginMs =
    HOUR_MS + Math.max(...Array.from(text.matchAll(/\btime\((\w+)/g), ([, length = ""]) => lengthMsOf(length)));
  return withRows(difference, (rows) => {
    const at = rows.findIndex((row) => Math.abs(timeMsOf(row[0]) - changeMs) <= marginMs);
    return at < 0 ? rows : rows.slice(0, at);
  });
}
