import { type Answer, type Cell, firstDifference, isClose, isNumber, type SameCell, sameCell } from "./answers.ts";
import { MEASUREMENTS } from "./schema.ts";

/** The kinds of difference that docs/influxql.md names. Keep each rule narrow: what it matches is not checked further. */

export interface Difference {
  readonly text: string;
  readonly theirs: Answer;
  readonly ours: Answer;
}

/** Whether the answers are equal if the cells that `excuses` accepts count as equal too. */
function onlyIn({ theirs, ours }: Difference, excuses: SameCell): boolean {
  return firstDifference(theirs, ours, (...cells) => sameCell(...cells) || excuses(...cells)) === undefined;
}

const refuses = ({ text, ours }: Difference, statement: RegExp, message: RegExp): boolean =>
  statement.test(text) && message.test(ours.error ?? "");

/** For times in RFC 3339, and for those in microseconds or nanoseconds. */
function sameMillisecond(theirs: Cell, ours: Cell): boolean {
  if (typeof theirs === "string") return Date.parse(theirs) === Date.parse(String(ours));
  return String(theirs).length > 13 && String(theirs).slice(0, 13) === String(ours).slice(0, 13);
}

const isValue: SameCell = (_theirs, _ours, column) => column !== "time";

/** The number of values other than times and nulls. */
function countOf({ results }: Answer): number {
  const rows = results.flatMap(({ series = [] }) => series).flatMap(({ values = [] }) => values);
  return rows.reduce((count, row) => count + row.slice(1).filter((cell) => cell !== null).length, 0);
}

const isOnlyOurs = ({ theirs, ours }: Difference): boolean =>
  theirs.error === undefined && ours.error === undefined && countOf(theirs) === 0;

const TRANSFORMS_WINDOWS = /(?:derivative|difference|moving_average|cumulative_sum|elapsed)\(\w+\(/i;
const HAS_LOWER_BOUND = /time"? (?:>|=)|<=? "?time\b/i;
const INTEGERS = MEASUREMENTS.flatMap(({ fields }) => fields).filter(({ type }) => type === "integer");
/** The fields of a subquery are called v0, v1, or after their function. */
const INTEGRATES_INTEGERS = new RegExp(
  `integral\\("?(?:[*/]|v\\d|count|sum|${INTEGERS.map(({ name }) => name).join("|")})`,
  "i",
);

export const KNOWN: Readonly<Record<string, (difference: Difference) => boolean>> = {
  "sample and holt_winters are refused": (each) => refuses(each, /\b(sample|holt_winters)\(/, /sample|holt_winters/i),
  "bit operators are refused": (each) => refuses(each, /\w [&|^] \w/, /bit/i),
  "time under OR is refused": (each) => refuses(each, /\bOR time\b/i, /\bOR\b/),
  "digits of a time below the cluster's precision are lost": (each) =>
    onlyIn(each, (theirs, ours, column) => column === "time" && sameMillisecond(theirs, ours)),
  "sums and arithmetic of integers are exact only to 2^53": (each) =>
    / [-+*] |-\w|\b(sum|cumulative_sum|abs)\(/i.test(each.text.replace(/ FROM [^(].*/, "")) &&
    onlyIn(
      each,
      (theirs, ours, column) =>
        column !== "time" && typeof theirs === "bigint" && isNumber(ours) && isClose(theirs, ours),
    ),
  "SHOW accepts a value on the left of a tag": ({ text, ours }) =>
    /^SHOW .*(?:WHERE|AND|OR) '(?:[^']|\\')*' = /s.test(text) && !/tag key/.test(ours.error ?? ""),
  "infinity is null, where InfluxDB fails": ({ theirs, ours }) =>
    /unsupported value: [+-]Inf/.test(theirs.error ?? "") && ours.error === undefined,
  "without a lower bound, InfluxDB gives no transformation of windows": (each) =>
    isOnlyOurs(each) && TRANSFORMS_WINDOWS.test(each.text) && !HAS_LOWER_BOUND.test(each.text),
  "InfluxDB's integral of integers is wrong in windows": (each) =>
    /\btime\(/i.test(each.text) && INTEGRATES_INTEGERS.test(each.text) && onlyIn(each, isValue),
  "InfluxDB ends a percentile at the first window in which it has no rank": (each) =>
    /\bpercentile\([^,]+, (?:[0-4]?\d(?:\.\d+)?)\)/i.test(each.text) && countOf(each.theirs) < countOf(each.ours),
  "InfluxDB gives nothing for SOFFSET without SLIMIT": (each) =>
    isOnlyOurs(each) && /(?<!SLIMIT \d+) SOFFSET/.test(each.text),
};
