import { isClose, isNumber, type SameCell } from "./answers.ts";
import { isNumeric, MEASUREMENTS } from "./schema.ts";
import {
  beforeClockChange,
  type Difference,
  hasFewerRows,
  hasMoreTags,
  hasWindows,
  inCommonSeries,
  inOrder,
  inTimeOrder,
  isEmptyThere,
  isEqual,
  onlyIn,
  someLevel,
  withoutEmptyRows,
  withoutOtherTags,
} from "./traits.ts";

/**
 * A rule for each kind of difference in docs/influxql-differences.md. A rule names the form of the statement, and where
 * it can, also how the answers differ. Keep it narrow: what it matches is not checked further.
 */

type Rule = (difference: Difference) => boolean;

const refuses = ({ text, ours }: Difference, statement: RegExp, message: RegExp): boolean =>
  statement.test(text) && message.test(ours.error ?? "");

const isValue: SameCell = (_theirs, _ours, column) => column !== "time";
const isRounded: SameCell = (theirs, ours, column) =>
  column !== "time" && typeof theirs === "bigint" && isNumber(ours) && isClose(theirs, ours);
const isWrapped: SameCell = (theirs, ours) => {
  const turns = (Number(ours) - Number(theirs)) / 2 ** 64;
  return Math.abs(turns) > 0.5 && isClose(turns, Math.round(turns));
};
const isMissingThere: SameCell = (theirs) => theirs === null;
const calls = (each: Difference, pattern: RegExp): boolean => someLevel(each, ({ items }) => pattern.test(items));
const isDescending = ({ text }: Difference): boolean => / DESC\b/i.test(text);
const fillOf = ({ text }: Difference): number => Number(/.*fill\((-?[\d.]+)\)/.exec(text)?.[1]);

const TRANSFORMS = /(?:derivative|difference|moving_average|cumulative_sum|elapsed)\(/i;
const HAS_LOWER_BOUND = /time"? (?:>|=)|<=? "?time\b/i;
const TOP = /\b(?:top|bottom)\(/;
const FILLS = /fill\((?!null|none)/;
const FIELDS = MEASUREMENTS.flatMap(({ fields }) => fields);
const INTEGERS = FIELDS.filter(({ type }) => type === "integer");
/** `value` is also an alias. */
const isNumericField = (column: string): boolean =>
  column !== "value" && FIELDS.some((field) => field.name === column && isNumeric(field));
/** The fields of a subquery are called v0, v1, or after their function. */
const INTEGRAL_OF_INTEGERS = new RegExp(
  `integral\\("?(?:v\\d|count|sum|min|max|first|last|spread|mode|${INTEGERS.map(({ name }) => name).join("|")})\\b`,
);

const isFilledText =
  (each: Difference): SameCell =>
  (theirs, ours, column) =>
    isRounded(theirs, ours, column) ||
    (theirs === fillOf(each) && (ours === null || ours === "") && !isNumericField(column));

const OF_RINGTIDE: Readonly<Record<string, Rule>> = {
  "holt_winters is refused": (each) => refuses(each, /\bholt_winters\(/, /holt_winters/),
  "time under OR is refused": (each) => refuses(each, /\bOR time\b/i, /\bOR\b/),
  "a math function of a string is refused": (each) =>
    isEmptyThere(each) && refuses(each, /abs\(message/, /argument type/),
  "SHOW refuses to compare a tag with a number": (each) => refuses(each, /^SHOW .* = 1\b/s, /tag value string/),
  "SHOW accepts a value on the left of a tag": ({ text, ours }) =>
    /^SHOW .*(?:WHERE|AND|OR) '(?:[^']|\\')*' = /s.test(text) && !/tag key/.test(ours.error ?? ""),
  "digits of a time below the precision are lost": isEqual,
  "a lower bound is truncated to the precision": (each) => /time >= \d+500u/.test(each.text) && hasFewerRows(each, 1),
  "computed integers are exact only to 2^53": (each) =>
    (calls(each, / [-+*] |-"?\w|\b(sum|cumulative_sum|abs|mode)\(/i) || /fill\((linear|[-\d])/.test(each.text)) &&
    onlyIn(each, isRounded),
  // `serial` is above 2^53, so its differences and remainders consist of rounding errors.
  "small results of integers above 2^53": (each) =>
    /serial|\([*/].* FROM \S*"my\.app/.test(each.text) &&
    calls(each, / [-%] |stddev|spread|derivative|difference/) &&
    onlyIn(each, (theirs, ours, column) => column !== "time" && isNumber(theirs) && isNumber(ours)),
  "integers do not wrap around": (each) =>
    (calls(each, / \* /) && onlyIn(each, (...cells) => isRounded(...cells) || isWrapped(...cells))) ||
    someLevel(
      each,
      ({ items }, outer) =>
        outer.length > 0 && /\b(total|used|serial)\b[")]* \* [\w("]*\b(total|used|serial)\b/.test(items),
    ),
  "an error is not followed by another": ({ theirs, ours }) =>
    theirs.results.at(-1)?.error === "not executed" &&
    isEqual({ text: "", theirs: { ...theirs, results: theirs.results.slice(0, -1) }, ours }),
  "infinity is null": ({ theirs }) => /unsupported value: [+-]Inf/.test(theirs.error ?? ""),
};

const OF_FUNCTIONS: Readonly<Record<string, Rule>> = {
  "transformation of windows without a lower bound": (each) =>
    calls(each, TRANSFORMS) &&
    /\btime\(/.test(each.text) &&
    !HAS_LOWER_BOUND.test(each.text) &&
    (isEmptyThere(each) || onlyIn(each, (theirs) => theirs === null || theirs === fillOf(each))),
  "integral of several series": (each) =>
    calls(each, /integral\(/) &&
    (isEqual(inOrder(each)) ||
      // Other functions and outer statements rely on the order of the series.
      someLevel(
        each,
        ({ items, tags }, outer) =>
          /integral\(/.test(items) && tags.length > 0 && (outer.length > 0 || /\w\(.*\w\(/.test(items)),
      )),
  "integral of integers in windows": (each) =>
    someLevel(each, (level, outer) => hasWindows(level, outer) && INTEGRAL_OF_INTEGERS.test(level.items)),
  "integral with DESC": (each) => calls(each, /integral\(/) && isDescending(each),
  "percentile without a rank": (each) =>
    calls(each, /\bpercentile\([^,]+, [05]\)/i) && (/\btime\(/.test(each.text) || hasFewerRows(each)),
  "stddev of one point": (each) =>
    calls(each, /stddev\(/) &&
    /moving_average|cumulative_sum|FROM \(.*fill\(/.test(each.text) &&
    onlyIn(each, isMissingThere),
  "abs of integers": (each) =>
    /WHERE .*abs\("?(select|priority)/.test(each.text) ||
    (calls(each, /\babs\(/) && onlyIn(each, (theirs, ours) => Number.isInteger(theirs) && theirs === -Number(ours))),
  "order of top and bottom with DESC": (each) => calls(each, TOP) && isDescending(each) && isEqual(inTimeOrder(each)),
  "top and bottom with LIMIT": (each) =>
    someLevel(each, ({ items, clauses }) => TOP.test(items) && / LIMIT /.test(clauses)),
};

const OF_CLAUSES: Readonly<Record<string, Rule>> = {
  "fill(number) in columns that are not numbers": (each) =>
    !Number.isNaN(fillOf(each)) && onlyIn(each, isFilledText(each)),
  "fill(number) for a transformation of a missing field": (each) =>
    calls(each, TRANSFORMS) &&
    /usage_steal|\([*/]/.test(each.text) &&
    !Number.isNaN(fillOf(each)) &&
    (hasFewerRows(each) || onlyIn(each, (theirs, ours) => theirs === fillOf(each) && isNumber(ours))),
  "fill(linear) beside a selector": (each) =>
    /^SELECT (max|min|first|last|percentile)\([^()]*\)[^()]*, [^()]* FROM .*fill\(linear/.test(each.text) &&
    onlyIn(each, (theirs, ours) => theirs === null && isNumber(ours)),
  "SOFFSET without SLIMIT": (each) => /(?<!SLIMIT \d+) SOFFSET/.test(each.text) && isEmptyThere(each),
  "OFFSET without LIMIT": (each) => /(?<!LIMIT \d+) OFFSET/.test(each.text),
  "SLIMIT where series lack a tag": (each) =>
    someLevel(
      each,
      ({ clauses, tags }, outer) =>
        / SLIMIT /.test(clauses) &&
        (tags.length > 1 || /^[*/]/.test(tags[0] ?? "")) &&
        (outer.length > 0 || isEqual(inCommonSeries(each))),
    ),
  "SLIMIT with OR between tags and fields": (each) =>
    / [<>]=? [\d.]+ OR .* SLIMIT |\bOR \S+ [<>]=? .* SLIMIT /.test(each.text) && isEqual(inCommonSeries(each)),
  "tags of other measurements": (each) => /FROM archive\.\//.test(each.text) && isEqual(withoutOtherTags(each)),
  "windows at a clock change": (each) =>
    /\btime\(.*tz\('(Australia|Europe|America)/.test(each.text) &&
    (isEqual(withoutEmptyRows(each)) || onlyIn(beforeClockChange(each), isFilledText(each))),
};

/** The first window of a subquery can start before the range, and an integral without windows has the time 0. */
const OF_SUBQUERIES: Readonly<Record<string, Rule>> = {
  "early row of a subquery, without outer windows": (each) =>
    someLevel(
      each,
      ({ hasWindows, items }, outer) =>
        (hasWindows || /integral\(/.test(items)) && outer.some((one) => !one.hasWindows),
    ) &&
    (isEmptyThere(each) || (isDescending(each) && onlyIn(each, () => true))),
  "early row of a subquery, with outer windows": (each) =>
    someLevel(
      each,
      (level, outer) =>
        level.hasWindows &&
        outer.some(
          (one) =>
            one.hasWindows &&
            // With these clauses, the missing window changes other rows too.
            (hasFewerRows(each, 1) || (one.windowMs < level.windowMs && /LIMIT|linear|DESC/i.test(one.clauses))),
        ),
    ),
  "order of the rows of a subquery with more tags": (each) =>
    someLevel(each, hasMoreTags) && isEqual(inTimeOrder(each)),
  "SLIMIT outside a subquery": (each) =>
    someLevel(each, ({ inner, clauses }) => inner !== undefined && / SLIMIT /.test(clauses)) &&
    isEqual(inCommonSeries(each)),
  "math functions in the WHERE outside a subquery": (each) =>
    someLevel(each, ({ inner, clauses }) => inner !== undefined && /\b(abs|floor|round)\(/.test(clauses)),
  "LIMIT in a subquery with more tags": (each) =>
    someLevel(each, (level, outer) => hasMoreTags(level, outer) && /LIMIT /.test(level.clauses)),
  "fill in a subquery with more tags": (each) =>
    someLevel(each, (level, outer) => hasMoreTags(level, outer) && FILLS.test(level.clauses)),
  "several functions in a subquery with more tags": (each) =>
    someLevel(each, (level, outer) => hasMoreTags(level, outer) && /\w\(.*\).*\w\(/.test(level.items)),
  "fractions of integers in a subquery": (each) =>
    someLevel(
      each,
      ({ items }, outer) => outer.length > 0 && / \/ |\b(sqrt|ln|log\d*|a?sin|a?cos|a?tan)\(/.test(items),
    ) && onlyIn(each, isValue),
  "DISTINCT without parentheses in a subquery": (each) => /\(SELECT DISTINCT /.test(each.text) && isEmptyThere(each),
};

export const KNOWN: Readonly<Record<string, Rule>> = {
  ...OF_RINGTIDE,
  ...OF_FUNCTIONS,
  ...OF_CLAUSES,
  ...OF_SUBQUERIES,
};
