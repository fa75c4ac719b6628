import { type Precision, TICKS_PER_MS } from "@ringtide/common";
import type { IToken } from "chevrotain";
import type {
  CreateContinuousQueryStatement,
  Duration,
  Expression,
  GroupByClock,
  GroupByTime,
  ParseOptions,
  Place,
  SelectIntoStatement,
  SelectStatement,
  TimeExpression,
} from "../ast/ast.ts";
import { nodesOfTarget } from "../ast/targets.ts";
import { placeOf } from "../grammar/operand.ts";
import { DurationText, K, refuse } from "../grammar/tokens.ts";
import { OWN_SYNTAX } from "../syntax.ts";
import { timeUnitOf } from "../time/time-calls.ts";
import { parseTimestamp } from "../time/times.ts";
import { nameOf } from "./access.ts";
import { hasTimeShift, levelsOf } from "./into-sets.ts";

export interface WrittenSpan {
  readonly duration: Duration;
  readonly text: string;
  readonly place: Place;
}

export interface Resample {
  readonly every?: WrittenSpan | undefined;
  /** The duration after FOR. */
  readonly length?: WrittenSpan | undefined;
  readonly boundary?: TimeExpression | undefined;
  readonly range?: { readonly start: WrittenSpan; readonly end: WrittenSpan | undefined } | undefined;
}

interface WrittenQuery {
  readonly name: IToken;
  readonly resample: Resample;
  readonly discards: boolean;
  readonly body: SelectStatement | SelectIntoStatement;
  /** The tokens of the body, starting at SELECT. */
  readonly tokens: readonly IToken[];
  /** The position of BEGIN. */
  readonly place: Place;
}

/** Placeholder for the GROUP BY range of a continuous query. Each run replaces it. */
export const RANGE_OF_RUN: Pick<GroupByTime, "start" | "end" | "bounds"> = {
  start: { kind: "now", offset: -1n },
  end: { kind: "now", offset: 0n },
  bounds: "[)",
};

const MAX_NAME_LENGTH = 128;
const LEAST_EVERY_MS = 1000n;
const DAY_MS = 86_400_000n;
const MONTH_MS = 30n * DAY_MS;
const NONE: Duration = { months: 0, ticks: 0n };
/** A Monday, January 1, so that hours, days, weeks and months counted from it align with the calendar. */
const OWN_BOUNDARY = "2018-01-01";

/** Approximates a duration in ticks, counting a month as 30 days. */
export function roughTicks({ months, ticks }: Duration, precision: Precision): bigint {
  return ticks + BigInt(months) * MONTH_MS * TICKS_PER_MS[precision];
}

/** Builds the statement, with the defaults of the client's dialect. */
export function buildContinuousQuery(written: WrittenQuery, options: ParseOptions): CreateContinuousQueryStatement {
  const { resample, discards, body, place } = written;
  const { schedules } = options.syntax ?? OWN_SYNTAX;
  const select = body.kind === "select" ? body : body.select;
  const levels = levelsOf(select);
  const spans = spansOf(written, resultWindowsOf(select)?.interval, options);
  if (body.kind === "select") refuse(place, "a continuous query needs INTO", { rule: "continuousWithoutInto" });
  if (levels.some(({ groupBy }) => groupBy !== undefined && groupBy.start !== RANGE_OF_RUN.start))
    refuse(place, "GROUP BY cannot have a range in a continuous query, since each run sets one: use GROUP BY (1h)", {
      rule: "continuousGroupByRange",
    });
  if (levels.some(({ where }) => hasTime(where)))
    refuse(place, "WHERE cannot filter by time in a continuous query: use RANGE to set what each run reads", {
      rule: "continuousTimeFilter",
    });
  if (levels.some(hasTimeShift))
    refuse(place, "a continuous query cannot have time_shift: use lag, or shift the stored values when reading");
  const isEarlier = schedules === "earlier" && resample.range === undefined;
  if (isEarlier && body.into.form === "series") checkEarlier(select, place);
  const origin = schedules === "own" ? parseTimestamp(OWN_BOUNDARY, options) : 0n;
  return {
    kind: "createContinuousQuery",
    name: newName(written.name),
    ...spans,
    boundary: resample.boundary ?? (isEarlier ? { kind: "now", offset: 0n } : { kind: "ticks", value: origin }),
    ...(resample.boundary !== undefined && { hasBoundary: true }),
    boundaryBeginsRange: isEarlier,
    discards,
    body,
    earlierText: earlierText(written, select),
  };
}

/** Returns the windows that the rows of a continuous query stand for, which may be those of a subquery. */
export function resultWindowsOf(select: SelectStatement): GroupByTime | undefined {
  return levelsOf(select).find(({ groupBy }) => groupBy !== undefined)?.groupBy;
}

/** Builds a query WITH LOCAL TIME or with a subquery, whose body was parsed like a SELECT outside continuous queries. */
export function buildLocalTimeQuery(written: WrittenQuery, options: ParseOptions): CreateContinuousQueryStatement {
  const { body, place } = written;
  const parsed = body.kind === "select" ? body : body.select;
  const [clock, ...inner] = levelsOf(parsed).flatMap(({ groupByClock }) => groupByClock ?? []);
  if (clock === undefined && parsed.subquery === undefined)
    refuse(place, "WITH LOCAL TIME needs windows such as GROUP BY time(8h, 6h)");
  if (clock !== undefined && !inner.every((one) => consistsOf(clock, one, options.precision)))
    refuse(
      place,
      "each window of a continuous query must consist of whole windows of its subquery: use a multiple of their interval and the same offset",
    );
  const select = withRangeOfRun(parsed);
  const query = { ...written, body: body.kind === "select" ? select : { ...body, select } };
  return { ...buildContinuousQuery(query, options), ...(clock && { clock }), earlierText: undefined };
}

/** Describes the windows of each level in `groupBy`, as in other continuous queries. Each run removes it again. */
function withRangeOfRun(select: SelectStatement): SelectStatement {
  const { groupByClock: clock, subquery } = select;
  return {
    ...select,
    ...(clock && { groupBy: { ...RANGE_OF_RUN, interval: clock.interval, step: clock.interval } }),
    ...(subquery && { subquery: { select: withRangeOfRun(subquery.select) } }),
  };
}

/** True if every boundary of the outer windows is also one of the inner windows. */
function consistsOf(outer: GroupByClock, inner: GroupByClock, precision: Precision): boolean {
  const { months, ticks } = inner.interval;
  if (months === 0) {
    const step = outer.interval.months === 0 ? outer.interval.ticks : DAY_MS * TICKS_PER_MS[precision];
    return step % ticks === 0n && (outer.offset - inner.offset) % ticks === 0n;
  }
  if (outer.interval.months === 0 || outer.offset !== inner.offset) return false;
  return outer.interval.months % months === 0 && ((outer.offsetMonths ?? 0) - (inner.offsetMonths ?? 0)) % months === 0;
}

function spansOf(
  { resample, place }: WrittenQuery,
  interval: Duration | undefined,
  { precision, syntax = OWN_SYNTAX }: ParseOptions,
): Pick<CreateContinuousQueryStatement, "every" | "startBefore" | "endBefore"> {
  const { length, range } = resample;
  const ticks = (span: Duration) => roughTicks(span, precision);
  const every = resample.every?.duration ?? interval;
  if (every === undefined)
    refuse(place, "a continuous query needs RESAMPLE EVERY, or GROUP BY with an interval", {
      rule: "continuousWithoutInterval",
    });
  const least = LEAST_EVERY_MS * TICKS_PER_MS[precision];
  if (ticks(every) < least)
    refuse(resample.every?.place ?? place, `EVERY is ${every.ticks} ${precision}, but must be at least ${least}`, {
      rule: "continuousShortInterval",
      every: String(every.ticks),
      minimum: String(least),
    });
  if (length !== undefined && range !== undefined) refuse(range.start.place, "FOR and RANGE are synonyms: use one");
  const start = length ?? range?.start;
  if (start === undefined) {
    const windows = interval ?? every;
    const longer = ticks(windows) > ticks(every) ? windows : every;
    return { every, startBefore: { own: longer, earlier: windows, later: every }[syntax.schedules], endBefore: NONE };
  }
  const [startBefore, endBefore] = [start.duration, range?.end?.duration ?? NONE];
  if (ticks(startBefore) === 0n) refuse(start.place, "the range of a run is empty", { rule: "continuousEmptyRange" });
  if (ticks(startBefore) <= ticks(endBefore))
    refuse(
      start.place,
      "RANGE ends before it begins: both offsets count back from the run time, so put the larger first",
      {
        rule: "continuousReversedRange",
      },
    );
  if (range !== undefined && ticks(startBefore) < ticks(every))
    refuse(start.place, "RANGE is shorter than EVERY, so rows between two runs would be skipped", {
      rule: "continuousShortRange",
    });
  return { every, startBefore, endBefore };
}

/** A condition such as `hour(time) >= 6` does not count, because it sets no range. */
function hasTime(expression: Expression | undefined): boolean {
  if (expression?.kind !== "call") return expression?.kind === "time";
  return timeUnitOf(expression) === undefined && expression.inputs.some(hasTime);
}

/** Rejects what IoTDB 0.13 rejects. */
function checkEarlier({ items, from: [from], groupByLevels }: SelectStatement, place: Place): void {
  if (items.length > 1)
    refuse(place, "this form of continuous query takes only one aggregate", { rule: "continuousItemCount" });
  const level = groupByLevels?.at(-1) ?? 0;
  if (from !== undefined && level >= nodesOfTarget(from.text).length)
    refuse(from.place, `LEVEL ${level} is deeper than the path in FROM`, { rule: "continuousLevel" });
}

export function newName(token: IToken): string {
  const name = nameOf(token);
  if (name.length >= 1 && name.length <= MAX_NAME_LENGTH && !/[\p{C}\p{Zl}\p{Zp}]/u.test(name)) return name;
  return refuse(placeOf(token), `a name needs 1 to ${MAX_NAME_LENGTH} characters, without control characters`);
}

/** Returns the query as IoTDB 0.13 displays it, or undefined if that release cannot express it. */
function earlierText({ resample, tokens }: WrittenQuery, select: SelectStatement): string | undefined {
  const condition = select.where ?? select.tagCondition;
  if (select.groupBy === undefined || condition !== undefined || resample.range !== undefined) return undefined;
  const at = (type: IToken["tokenType"]) => tokens.findLastIndex(({ tokenType }) => tokenType === type);
  const items = tokens.slice(1, at(K.INTO)).map(({ image }) => image);
  const interval = tokens.slice(at(K.GROUP)).find(({ tokenType }) => tokenType === DurationText)?.image;
  const from = select.from.map(({ text }) => text).join(", ");
  const levels = select.groupByLevels === undefined ? "" : `, level = ${select.groupByLevels.join(", ")}`;
  const windows = `([now() - ${resample.length?.text ?? interval}, now()), ${interval})`;
  return `select ${items.join("")} from ${from} group by ${windows}${levels}`;
}
