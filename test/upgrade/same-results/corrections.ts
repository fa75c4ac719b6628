/* The corrected meanings of Ringtide's SQL since the previous release. Delete them after the next one. */
import { hasWildcard } from "@ringtide/common";
import {
  aggregatesLocf,
  aggregatesLocfOverTime,
  type Call,
  callsIn,
  type Expression,
  entryOf,
  expressionsOf,
  hasEpisodes,
  hasValueGroups,
  isAggregate,
  isChoice,
  isPlainTagQuery,
  locfColumnOf,
  parse,
  type SelectStatement,
  seriesIn,
  singleTime,
} from "@ringtide/sql";
import type { Query } from "./client.ts";

/** The tests take the statement or one of its subqueries. */
interface Correction {
  /** True if the result may differ. */
  readonly changes: (select: SelectStatement, statement: SelectStatement) => boolean;
  /** True if the statement may now fail with SQL_SEMANTIC. */
  readonly refuses?: (select: SelectStatement) => boolean;
}

const CORRECTIONS: Readonly<Record<string, Correction>> = {
  "a relative name means the same device": {
    changes: (select) => joinsDevices(select) && relatesSeries(select),
    refuses: (select) => joinsDevices(select) && needsOneDevice(select),
  },
  "operators need no spaces": {
    changes: (select) => expressionsOf(select).some((one) => namesIn(one).some((name) => /\w[-+*/%]\w/.test(name))),
  },
  "a statement without a range ends at its last point": {
    changes: (select, statement) => dependsOnEnd(select) && !levelsOf(statement).some(hasRange),
  },
  "avg of locf is the mean over time": {
    changes: (select) => callsOf(select).some((call) => call.function === "avg" && isOfLocf(call)),
    refuses: (select) => callsOf(select).some(isOfLocf) || aggregatesLocfColumn(select),
  },
  "count_if counts rows": {
    changes: (select) => callsOf(select).some((call) => call.function === "count" && /^count_if$/i.test(call.typed)),
  },
  "the devices of a tag set have their own consecutive rows": { changes: usesConsecutiveRowsOfSets },
  "FILL(previous) starts before the range": { changes: fillsFromBeforeRange },
  "ORDER BY, SLIMIT and WITHOUT NULL do not change the FILL of GROUP BY TAGS": {
    changes: (select) =>
      select.groupByTags !== undefined &&
      select.having === undefined &&
      !isPlainTagQuery(select) &&
      select.fill.some(({ method }) => method !== "value"),
  },
  "rate without a lower bound has the time of its own counters": {
    changes: (select) =>
      callsOf(select).some((call) => call.function === "rate") &&
      (select.groupBy ?? select.groupByClock) === undefined &&
      !conjunctsOf(select.where).some(isLowerBound),
  },
  "a level has the devices that lack an operand": {
    changes: (select) =>
      select.groupByLevels !== undefined &&
      aggregatesOfNulls(select).length > 0 &&
      new Set(callsOf(select).flatMap(namesIn)).size > 1,
  },
  "a counter does not decide which rows another aggregate sees": {
    changes: (select) =>
      namesIn(select.where).length > 0 &&
      aggregatesOfNulls(select).some((call) => entryOf(call.function).reads === undefined) &&
      callsOf(select).some((call) => ["increase", "rate", "consumption"].includes(call.function)),
  },
  "GROUP BY TAGS has the groups of all operands": {
    changes: (select) =>
      select.groupByTags !== undefined &&
      callsOf(select).some((call) => isAggregate(call.function) && new Set(namesIn(call)).size > 1),
  },
};

/** Returns the first correction that may change the result of a query, or that may refuse it. */
export function correctionOf({ dialect, text }: Query, isRefused: boolean): string | undefined {
  const statement = dialect === "ringtide" ? selectIn(text) : undefined;
  if (statement === undefined || statement.last) return undefined;
  const applies = ({ changes, refuses }: Correction): boolean =>
    levelsOf(statement).some((select) => (isRefused ? refuses?.(select) : changes(select, statement)));
  return Object.entries(CORRECTIONS).find(([, correction]) => applies(correction))?.[0];
}

export const CORRECTION_NAMES: readonly string[] = Object.keys(CORRECTIONS);

function selectIn(text: string): SelectStatement | undefined {
  try {
    const statement = parse(text, { precision: "ms", zone: "UTC" });
    return statement.kind === "explain" ? statement.select : statement.kind === "select" ? statement : undefined;
  } catch {
    // No correction covers a statement that does not parse, so its difference is reported.
    return undefined;
  }
}

function levelsOf(select: SelectStatement): readonly SelectStatement[] {
  return [select, ...(select.subquery === undefined ? [] : levelsOf(select.subquery.select))];
}

function callsOf(select: SelectStatement): readonly Call[] {
  return expressionsOf(select).flatMap(callsIn);
}

/** Without tags and full paths. */
function namesIn(expression: Expression | undefined): readonly string[] {
  return seriesIn(expression).flatMap(({ text, isTag }) => (isTag === true || text.startsWith("root.") ? [] : text));
}

/** True if several devices may be side by side in the rows that the statement reads. */
function joinsDevices(select: SelectStatement): boolean {
  const { from, alignByDevice, alignByTags, groupByTags } = select;
  if (alignByDevice || alignByTags !== undefined || select.subquery !== undefined) return false;
  const paths = expressionsOf(select).flatMap(seriesIn);
  // GROUP BY TAGS already treated each device by itself, if it names only measurements.
  if (groupByTags !== undefined && paths.every(({ text }) => !text.includes("."))) return false;
  const starCount = paths.filter(({ text }) => text === "*" || text === "**").length;
  return from.length > 1 || from.some(({ text }) => hasWildcard(text)) || starCount > 1;
}

/** These have a value, or another value, because of rows in which their series has no point. */
const SEES_NULLS = ["and", "or", "between", "is null", "case", "case of", "coalesce", "concat", "const", "e", "pi"];

/** True if a column depended on the series of other devices. */
function relatesSeries(select: SelectStatement): boolean {
  if (namesIn(select.where).length > 0 || namesIn(select.having).length > 0) return true;
  const shown = expressionsOf({ ...select, where: undefined });
  const seesOtherRows = (call: Call): boolean =>
    SEES_NULLS.includes(call.function) ||
    call.parameters?.get("ignoreNull")?.toLowerCase() === "false" ||
    call.inputs.some(({ kind }) => kind === "time") ||
    (call.function !== "locf" && call.inputs.some((input) => callsIn(input).some((one) => one.function === "locf")));
  return shown.some((expression) => namesIn(expression).length > 1 || callsIn(expression).some(seesOtherRows));
}

function aggregatesOfNulls(select: SelectStatement): readonly Call[] {
  return callsOf(select).filter(
    (call) => isAggregate(call.function) && callsIn(call).some((inner) => SEES_NULLS.includes(inner.function)),
  );
}

function conjunctsOf(condition: Expression | undefined): readonly Call[] {
  if (condition?.kind !== "call") return [];
  return condition.function === "and" ? condition.inputs.flatMap(conjunctsOf) : [condition];
}

function isLowerBound({ function: name, inputs: [subject] }: Call): boolean {
  return subject?.kind === "time" && [">", ">=", "=", "between"].includes(name);
}

function needsOneDevice(select: SelectStatement): boolean {
  const seesAllRows = ({ function: name, parameters }: Call): boolean =>
    name === "count_time" || (name === "count_if" && parameters?.get("ignoreNull")?.toLowerCase() === "false");
  return select.groupByRows !== undefined || hasValueGroups(select) || callsOf(select).some(seesAllRows);
}

function timeTestsOf({ where }: SelectStatement): readonly Call[] {
  const isTimeTest = ({ inputs: [subject, bound] }: Call) => subject?.kind === "time" && bound?.kind === "constant";
  return where === undefined ? [] : callsIn(where).filter(isTimeTest);
}

function hasRange(select: SelectStatement): boolean {
  const bounds = ["<", "<=", ">", ">=", "=", "between", "in"];
  return select.groupBy !== undefined || timeTestsOf(select).some((test) => bounds.includes(test.function));
}

function dependsOnEnd(select: SelectStatement): boolean {
  const holdsOrShifts = (call: Call): boolean => {
    const { kind, reads } = entryOf(call.function);
    return kind === "shift" || reads !== undefined || aggregatesLocfOverTime(call);
  };
  return select.groupByClock !== undefined || hasEpisodes(select) || callsOf(select).some(holdsOrShifts);
}

function isOfLocf(call: Call): boolean {
  return aggregatesLocf(call) && callsIn(call).some((inner) => inner.function === "locf");
}

function aggregatesLocfColumn(select: SelectStatement): boolean {
  const items = select.subquery?.select.items ?? [];
  const coversTime = (call: Call): boolean => ["avg", "integral", "min_value", "max_value"].includes(call.function);
  return callsOf(select).some((call) => coversTime(call) && locfColumnOf(call, items) !== undefined);
}

function usesConsecutiveRowsOfSets(select: SelectStatement): boolean {
  const calls = callsOf(select);
  if (select.subquery !== undefined) return calls.some((call) => call.function === "count_if");
  if (select.alignByTags === undefined || select.pathKeys?.hasDevice === true) return false;
  const hasAggregate = (call: Call): boolean => callsIn(call).some((inner) => isAggregate(inner.function));
  const isOfPoints = (call: Call): boolean =>
    call.function === "count_if" || call.function === "integral" || (isChoice(call.function) && !hasAggregate(call));
  return calls.some(isOfPoints) || (!calls.some(hasAggregate) && select.fill.some(({ method }) => method !== "value"));
}

function fillsFromBeforeRange(select: SelectStatement): boolean {
  const { fill, where, groupBy, groupByRows, groupByClock, subquery } = select;
  if (!fill.some(({ method }) => method === "previous" || method === "untilLast")) return false;
  if (groupByRows !== undefined || subquery !== undefined) return false;
  const calls = callsOf(select);
  if (calls.some((call) => isChoice(call.function) || call.function === "integral")) return false;
  if (groupBy !== undefined) return select.alignByTags !== undefined;
  const hasRows =
    groupByClock !== undefined || (!calls.some((call) => isAggregate(call.function)) && !singleTime(where));
  const negated = (where === undefined ? [] : callsIn(where))
    .filter((call) => call.function === "not")
    .flatMap(callsIn);
  return hasRows && timeTestsOf(select).some((test) => isLowerBound(test) || negated.includes(test));
}
