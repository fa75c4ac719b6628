/* Plans a SELECT that uses held values. Replicas aggregate them if each device can be treated by itself. */

import { hasWildcard, TICKS_PER_MS } from "@ringtide/common";
import type { TimeRange } from "@ringtide/engine";
import {
  aggregatesLocfOverTime,
  type Call,
  callOf,
  callsIn,
  type Expression,
  entryOf,
  expressionsOf,
  hasEpisodes,
  hasValueGroups,
  isAggregate,
  isChoice,
  isGroupKey,
  mapSeries,
  type PathText,
  readsPoints,
  type SelectItem,
  seriesIn,
} from "@ringtide/sql";
import { MIN_TIME } from "@ringtide/tsfile";
import type { DialectRules, QueryOptions } from "../api.ts";
import { type BoundSelect, columnLevelsOf, overRange, readsResults, seriesInputOf } from "../bound-select.ts";
import {
  followsFirstSeries,
  isHeldAggregate,
  isSingleName,
  LATEST_VALUE,
  splitLastNode,
  withAllSeriesHeld,
  withHeldIntervals,
  withHeldSeries,
} from "../expressions/held.ts";
import { withFixedTimes } from "../expressions/operands.ts";
import { needsAllPoints, needsCoordinator } from "../functions/aggregates.ts";
import { INTEGRAL_RULE, OWN_SERIES, type TimelineRules } from "../held-model.ts";
import type { HoldStep, Source, Step } from "../model.ts";
import { windowGrid } from "../operators/window-grid.ts";
import { earlier, intersectRanges, NO_TIMES } from "../ranges.ts";
import { withCompanions } from "./companions.ts";
import { changesContinuously, timelineRules } from "./cuts.ts";
import { filtersOnReplicas } from "./devices.ts";
import { checkRowByRow, rangeOf } from "./range.ts";
import { semantic, unreportedNamesOf } from "./select.ts";

export function usesHeldValues(select: BoundSelect): boolean {
  return expressionsOf(select).some(hasHeldValues) || hasEpisodes(select) || groupsByStoredSeries(select);
}

/** The rows of a subquery are complete, so a null in them is a value of its own. DISTINCT compares rows as they are. */
function groupsByStoredSeries(select: BoundSelect): boolean {
  if (readsResults(select)) return false;
  return select.items.some(
    ({ expression }) => isGroupKey(expression) && expression.typed === "GROUP BY" && seriesIn(expression).length > 0,
  );
}

function withHeldKeys(expression: Expression): Expression {
  if (isGroupKey(expression)) return withAllSeriesHeld(expression);
  return expression.kind === "call" ? { ...expression, inputs: expression.inputs.map(withHeldKeys) } : expression;
}

function hasHeldValues(expression: Expression): boolean {
  if (expression.kind !== "call")
    return expression.kind === "series" && (expression.path.holding ?? expression.path.isReference) !== undefined;
  return (
    entryOf(expression.function).kind === "held" || isHeldAggregate(expression) || expression.inputs.some(hasHeldValues)
  );
}

/** What the planners add for held values. The constructor throws SQL_SEMANTIC or UNSUPPORTED. */
export class HeldPlanner {
  /** It has only the time range of WHERE, because a point holds whether or not its own row passes the filter. */
  readonly select: BoundSelect;
  /** The rest of WHERE, which filters the rows of held values. */
  readonly where: Expression | undefined;
  readonly isOnReplicas: boolean;
  readonly rules: TimelineRules;
  /** True if reference series only filter the points of the devices, so that their own rows do not matter. */
  readonly samplesReferences: boolean;
  readonly #references: readonly string[];
  readonly #aggregates: readonly Call[];
  readonly #ticksPerSecond: number;
  readonly #holdsKeys: boolean;
  readonly #now: bigint;
  /** Undefined without intervals, because a row at a point does not depend on where the statement ends. */
  readonly #lastPoint: bigint | undefined;
  readonly #unreportedNames: Source["unreportedNames"];

  /** Returns undefined if the statement has no held values. */
  static of(select: BoundSelect, options: QueryOptions): HeldPlanner | undefined {
    return usesHeldValues(select) ? new HeldPlanner(select, options) : undefined;
  }

  private constructor(select: BoundSelect, options: QueryOptions) {
    const { now, precision, computesHere, rules } = options;
    const calls = expressionsOf(select).map(withHeldSeries).flatMap(callsIn);
    const aggregates = calls.filter((call) => isAggregate(call.function) && !isGroupKey(call));
    const keys = calls.filter(isGroupKey);
    const held = aggregates.filter(isHeldAggregate);
    checkAggregates(select, aggregates);
    const needsIntervals = hasEpisodes(select) || (held.length > 0 && select.groupByRows === undefined);
    if (readsResults(select) && !hasEpisodes(select)) checkKeysOfSubquery(keys, aggregates);
    // Like the time-weighted aggregates, areas need keys that hold. Alone, they cannot move the rows of other aggregates.
    const hasOnlyAreas =
      aggregates.length > 0 && aggregates.every((call) => call.function === "integral" && canReadIntervals(call));
    this.#holdsKeys = needsIntervals || hasOnlyAreas || groupsByStoredSeries(select);
    const where = conditionOf(select, aggregates, this.#holdsKeys ? keys : []);
    const conditions = [
      ...keys.map((key) => (this.#holdsKeys ? withAllSeriesHeld(key) : key)),
      ...(where ? [where] : []),
    ];
    const overTime = aggregates.filter(canReadIntervals);
    const hasIntervals = needsIntervals || (overTime.length > 0 && allowsIntervals(select, aggregates, conditions));
    const tested = [...held, ...overTime.flatMap(valuesOf), ...conditions];
    this.select = overRange(select, rangeOf(select, now));
    this.where = where && withFixedTimes(where, now);
    this.#references = referencesOf(select);
    this.samplesReferences =
      this.#references.length > 0 &&
      !usesHeldValues(this.select) &&
      seriesIn(where).every(({ holding, isReference }) => holding === undefined || isReference);
    this.isOnReplicas =
      computesHere !== true &&
      !readsResults(select) &&
      this.#references.length === 0 &&
      keys.length === 0 &&
      suitsReplicas(select, aggregates, where, rules) &&
      !needsTwoEnds(select, held);
    this.#now = now;
    this.#lastPoint = hasIntervals ? select.parameters.lastPoint : undefined;
    this.rules = this.#withEnd(timelineRules(tested, hasIntervals, now), held);
    this.#unreportedNames = isOneDevice(select) ? undefined : unreportedNamesOf(select, options);
    this.#aggregates = aggregates;
    this.#ticksPerSecond = 1000 * Number(TICKS_PER_MS[precision]);
    const isPivot = select.shape === "pivot" && !readsResults(select);
    if (!this.isOnReplicas && isPivot && seriesIn(where).length > 0)
      throw semantic("GROUP BY TAGS cannot filter these aggregates by held values: use ALIGN BY TAGS");
  }

  /**
   * Values hold in the tick of the last point, and the `hold` step then removes its length. Replicas have no such step, so
   * for aggregates that use lengths, they stop before that tick.
   */
  #withEnd(rules: TimelineRules, held: readonly Call[]): TimelineRules {
    const lastPoint = this.#lastPoint;
    if (lastPoint === undefined) return rules;
    const end = earlier(lastPoint + 1n, rules.now);
    if (this.isOnReplicas) return { ...rules, now: held.some(usesLengths) ? lastPoint : end };
    return { ...rules, now: end, cuts: [...rules.cuts.filter((cut) => cut < lastPoint), lastPoint] };
  }

  /** Marks the series that hold in an expression outside WHERE. */
  rewrite(expression: Expression): Expression {
    return this.#withLocfOverTime(withHeldSeries(this.#holdsKeys ? withHeldKeys(expression) : expression));
  }

  #withLocfOverTime(expression: Expression): Expression {
    if (expression.kind !== "call") return expression;
    if (!aggregatesLocfOverTime(expression))
      return { ...expression, inputs: expression.inputs.map((input) => this.#withLocfOverTime(input)) };
    const { groupByRows } = this.select;
    const hasLevels = columnLevelsOf(this.select) !== undefined;
    const readsIntervals = this.rules.hasIntervals && canReadIntervals(expression);
    const call = readsIntervals ? withHeldIntervals(expression, hasLevels) : expression;
    if (call.function !== "integral") return call;
    // The rows of other groups lie between those of a group, so steps from row to row would span them.
    if (!readsIntervals && groupByRows === undefined && hasValueGroups(this.select))
      throw semantic("integral needs keys and a condition that hold between points: put their series in locf");
    if (!canReadIntervals(expression)) return call;
    const parameters = new Map(call.parameters).set(INTEGRAL_RULE, readsIntervals ? "intervals" : "steps");
    return { ...call, parameters };
  }

  /** Adds what the replicas must do. `read` has the items of the source. */
  completeSource(source: Source, read: readonly SelectItem[]): Source {
    if (!this.isOnReplicas) return withCompanions(source, this.select, read);
    const inputs = new Map<number, Expression>();
    for (const [item, { expression }] of read.entries())
      if (expression.kind === "call" && isHeldAggregate(expression))
        inputs.set(item, withFixedTimes(withMeasurements(expression.inputs[0] as Expression), this.#now));
    const held = { ...this.rules, where: this.where, inputs };
    if (!isOneDevice(this.select) || filtersDevices(this.select))
      return { ...source, held, unreportedNames: this.#unreportedNames };
    // The series of the filter are resolved like those of a predicate, so that a misspelled name is an error.
    const [device] = seriesInputOf(this.select).from;
    const paths = Array.from(new Set(seriesIn(this.where).map(({ text }) => `${device}.${text}`)));
    const filterPatterns = paths.filter((path) => !source.patterns.includes(path));
    return { ...source, held, filterPatterns, compared: paths.map((path) => [path]) };
  }

  /** The steps that precede the filter and the expressions. */
  holdSteps(read: readonly SelectItem[], source: Pick<Source, "range" | "windows">): HoldStep[] {
    if (this.isOnReplicas) return [];
    const holdings = read.map(({ expression }) => {
      const { isTag, holding } = seriesIn(expression)[0] as PathText;
      // Inserted rows have the tags of their device.
      return isTag === true ? LATEST_VALUE : holding;
    });
    return [
      {
        kind: "hold",
        holdings,
        ...(this.#references.length > 0 && {
          references: { paths: this.#references, isSampled: this.samplesReferences },
        }),
        timeline: { ...this.rules, range: coveredRange(source), windows: source.windows },
        lastPoint: this.#lastPoint,
      },
    ];
  }

  /** The steps that directly follow the aggregates. */
  secondsSteps({ range, windows }: Pick<Source, "range" | "windows">): Step[] {
    if (!this.#aggregates.some((call) => ["rate", "duration", "duration_if"].includes(call.function))) return [];
    const past = intersectRanges(range, { from: MIN_TIME, to: (this.#lastPoint ?? this.#now) - 1n });
    const { rateSpans } = this.select.parameters;
    return [{ kind: "seconds", ticksPerSecond: this.#ticksPerSecond, range: past, windows, rateSpans }];
  }
}

/** Each is read by a request of its own, and copies the rows once more. */
const MAX_REFERENCES = 16;

function referencesOf(select: BoundSelect): readonly string[] {
  const all = expressionsOf(select).flatMap(seriesIn);
  const paths = [...new Set(all.filter(({ isReference }) => isReference).map(({ text }) => text))];
  if (paths.length > MAX_REFERENCES)
    throw semantic(`a query can have at most ${MAX_REFERENCES} reference series: use several queries`);
  const selected = select.items.flatMap(({ expression }) => seriesIn(expression));
  if (paths.length > 0 && selected.every(({ isReference, isTag }) => isReference ?? isTag))
    throw semantic(
      `the reference series ${paths[0]} must be read together with a measurement of the devices: select one, or put its own device in FROM`,
    );
  return paths;
}

export function coveredRange({ range, windows }: Pick<Source, "range" | "windows">): TimeRange {
  if (windows === undefined) return range;
  const grid = windowGrid(windows);
  return grid.count === 0 ? NO_TIMES : intersectRanges(range, { from: grid.first(0), to: grid.last(grid.count - 1) });
}

/** The arguments of an aggregate, without the `time` of `max_by(time, x)`. */
function valuesOf({ function: name, inputs }: Call): readonly Expression[] {
  return name.endsWith("_by") && inputs[0]?.kind === "time" ? inputs.slice(1) : inputs;
}

/** True for an aggregate of `locf` over time whose arguments are constant in each interval. */
export function canReadIntervals(call: Call): boolean {
  if (!aggregatesLocfOverTime(call) || valuesOf(call).some(changesContinuously)) return false;
  return !callsIn(call).some((inner) => isChoice(inner.function));
}

/**
 * False if the statement is about certain rows, as `max(locf(x)) … WHERE event = 'jam'` is, or if the rows that begin
 * intervals would change one of its other results. `conditions` has the keys and the filter.
 */
function allowsIntervals(
  { groupByRows, isSingleTime }: BoundSelect,
  aggregates: readonly Call[],
  conditions: readonly Expression[],
): boolean {
  if (groupByRows !== undefined || isSingleTime) return false;
  if (conditions.some(readsPoints) || conditions.some(changesContinuously)) return false;
  return callNeedingRows(aggregates) === undefined;
}

/** Returns a call whose result the rows that begin intervals would change. It takes results of `withHeldSeries`. */
export function callNeedingRows(aggregates: readonly Expression[]): Call | undefined {
  return aggregates
    .flatMap(callsIn)
    .find((call) => seesInsertedRows(call) || call.parameters?.get("ignoreNull") === "false");
}

/** True for a function of consecutive rows whose argument may have a value in the rows that only begin an interval. */
function seesInsertedRows(call: Call): boolean {
  return isChoice(call.function) && (call.inputs[0]?.kind !== "series" || hasHeldValues(call));
}

/** The keys must hold for an aggregate of held values, which would silently move the rows of others to other groups. */
function checkKeysOfSubquery(keys: readonly Call[], aggregates: readonly Call[]): void {
  const held = aggregates.find(isHeldAggregate);
  const key = keys.flatMap(seriesIn).find(({ holding }) => holding === undefined)?.text;
  if (held === undefined || key === undefined || aggregates.every(isHeldAggregate)) return;
  throw semantic(`${held.function} needs a key that holds between rows: write locf(${key}) instead of ${key}`);
}

function checkAggregates({ groupByRows }: BoundSelect, aggregates: readonly Call[]): void {
  const held = aggregates.filter(isHeldAggregate);
  const ofTime = held.find((call) => call.function !== "increase");
  const isByEpisode = groupByRows?.windows.kind === "episode";
  if (groupByRows !== undefined && !isByEpisode && ofTime !== undefined) {
    const clause = `GROUP BY ${groupByRows.windows.kind.toUpperCase()}`;
    throw semantic(`${ofTime.function} needs windows of time, but ${clause} groups rows: use GROUP BY EPISODE`);
  }
  const ofRows = aggregates.flatMap(callsIn).find(seesInsertedRows);
  const ofIntervals = isByEpisode ? "GROUP BY EPISODE" : held[0]?.function;
  if (ofIntervals !== undefined && ofRows !== undefined)
    throw semantic(`${ofRows.function} of an expression cannot be combined with ${ofIntervals}: use two queries`);
}

/** Returns WHERE with its held series. */
function conditionOf(
  select: BoundSelect,
  aggregates: readonly Call[],
  heldKeys: readonly Call[],
): Expression | undefined {
  const { where } = select;
  const parts = where === undefined ? [] : conjunctsOf(where);
  if (parts[0] === undefined) return undefined;
  const condition = withHeldSeries(parts.length === 1 ? parts[0] : callOf("and", parts));
  checkRowByRow(condition);
  const held = aggregates.filter(isHeldAggregate);
  const ofPoints = seriesIn(condition).filter(({ holding, isTag }) => holding === undefined && isTag !== true);
  if (ofPoints.length === 0) return condition;
  const counters = new Set(
    held
      .flatMap(seriesIn)
      .flatMap(({ text, holding }) => (holding?.kind === "step" || holding?.kind === "meter" ? text : [])),
  );
  const counter = ofPoints.find(({ text }) => counters.has(text))?.text;
  if (counter !== undefined)
    throw semantic(
      `WHERE cannot remove points of the counter ${counter}, because its steps are computed first. Filter in a subquery: SELECT increase(${counter}) FROM (SELECT ${counter} FROM … WHERE …)`,
    );
  // `WHERE state != 'off' GROUP BY state` means the same value in both places.
  const holdings = new Map(
    heldKeys
      .map(withAllSeriesHeld)
      .flatMap(seriesIn)
      .map(({ text, holding }) => [text, holding]),
  );
  const withKeys = mapSeries(condition, (path) => {
    const holding = holdings.get(path.text);
    return holding === undefined ? path : { holding, ...path };
  });
  const integrals = aggregates.filter((call) => call.function === "integral" && canReadIntervals(call));
  const weighted = held.length + (select.groupByRows === undefined ? integrals.length : 0);
  // With other aggregates, this would silently change which points they count.
  if (hasEpisodes(select) || (weighted > 0 && weighted === aggregates.length)) return withAllSeriesHeld(withKeys);
  const text = ofPoints.find((path) => !holdings.has(path.text))?.text;
  if (held[0] === undefined || text === undefined) return withKeys;
  throw semantic(
    `${held[0].function} needs a condition that holds between points: write locf(${text}) instead of ${text} in WHERE`,
  );
}

function conjunctsOf(condition: Expression): readonly Expression[] {
  return condition.kind === "call" && condition.function === "and"
    ? condition.inputs.flatMap(conjunctsOf)
    : [condition];
}

function suitsReplicas(
  select: BoundSelect,
  aggregates: readonly Call[],
  where: Expression | undefined,
  rules: DialectRules | undefined,
): boolean {
  const { groupByRows, shape } = select;
  if (aggregates.length === 0 || groupByRows !== undefined || select.input.of === "fields") return false;
  const hasLevels = columnLevelsOf(select) !== undefined;
  const filtered = seriesIn(where);
  if (filtered.some(({ holding }) => holding?.kind === "defect")) return false;
  if (filtered.length > 0) {
    const selected = expressionsOf({ ...select, where: undefined }).flatMap(seriesIn);
    if (
      !filtered.every(isSingleName) ||
      [...filtered, ...selected].some(({ text }) => splitLastNode(text).parent !== "")
    )
      return false;
    // Otherwise a device may be filtered by the series of another, such as one that `*` finds below FROM.
    const isAlone = isOneDevice(select) && !hasLevels && selected.every(isSingleName);
    if (!isAlone && !filtersDevices(select) && !filtersOnReplicas(select, rules)) return false;
  }
  const combinesSeries = hasLevels || shape === "sets";
  return aggregates.every((call) => {
    const {
      function: name,
      inputs: [input],
    } = call;
    if (isHeldAggregate(call)) return followsFirstSeries(call);
    if (!isAggregate(name) || needsCoordinator(name) || (combinesSeries && needsAllPoints(name))) return false;
    return input?.kind === "series" && input.path.holding === undefined && input.path.isTag !== true;
  });
}

function usesLengths(call: Call): boolean {
  return entryOf(call.function).reads === "intervals";
}

/** True if one aggregate must not count the tick of the last point, while a counter depends on it. See `#withEnd`. */
function needsTwoEnds({ parameters, timeWindows, where }: BoundSelect, held: readonly Call[]): boolean {
  if (parameters.lastPoint === undefined || !held.some(usesLengths)) return false;
  // The step at the last point counts either way, but a meter's reading does not, nor does the 0 of a counter that holds.
  const dividesTime = (timeWindows ?? where) !== undefined;
  return held.some((call) => call.function === "consumption" || (dividesTime && !usesLengths(call)));
}

export function isOneDevice(select: BoundSelect): boolean {
  const { from } = seriesInputOf(select);
  return from.length === 1 && !hasWildcard(from[0] ?? "");
}

export function filtersDevices({ shape }: BoundSelect): boolean {
  return shape !== "columns";
}

function withMeasurements(argument: Expression): Expression {
  const own = seriesIn(argument)[0]?.text;
  return mapSeries(argument, (path) => ({
    ...path,
    text: path.text === own ? OWN_SERIES : splitLastNode(path.text).name,
  }));
}
