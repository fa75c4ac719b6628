import { hasWildcard } from "@ringtide/common";
import type { TimeRange } from "@ringtide/engine";
import {
  calledName,
  callsIn,
  type Expression,
  entryOf,
  fixTime,
  isAggregate,
  NOWHERE,
  PATH_TAG,
  type SelectItem,
  selectedSeries,
  seriesIn,
} from "@ringtide/sql";
import { MIN_TIME } from "@ringtide/tsfile";
import { OWN_RULES, type QueryOptions } from "../api.ts";
import {
  type BoundSelect,
  isPartitionedByDevice,
  keyNamesOf,
  narrowedTo,
  type SetRules,
  seriesInputOf,
} from "../bound-select.ts";
import { isTime, joinsRows, operandsIn } from "../expressions/operands.ts";
import { needsAllPoints, needsOrderedRows } from "../functions/aggregates.ts";
import { integratesIntervals } from "../held-model.ts";
import type {
  ComputeStep,
  Plan,
  PlannedKey,
  ReplicaStep,
  ResultInput,
  RowsPlan,
  SetsOperation,
  Source,
  Step,
} from "../model.ts";
import { ALL_TIMES, earlier, intersectRanges, isEmptyRange, NO_TIMES } from "../ranges.ts";
import { tagOperand } from "../set-batch.ts";
import type { WindowSpec } from "../window-spec.ts";
import {
  type ClauseRules,
  clauseSteps,
  isCount,
  itemsWhere,
  lookBackOf,
  maxRowsOf,
  type RowClauses,
  resultOperation,
  rowClauses,
  slimitSteps,
} from "./clauses.ts";
import { clockRange, clockWindows } from "./clock.ts";
import { withCompanions } from "./companions.ts";
import { alignsNestedDevices } from "./devices.ts";
import { coveredRange, HeldPlanner } from "./held.ts";
import { PlannedItems, type Stages } from "./items.ts";
import { replicaKeyOf } from "./keys.ts";
import { fullConditionOf, rangeOf } from "./range.ts";
import { aggregateItems, choiceOf, conditionOf, type PlanContext, semantic, sourceOfDevices } from "./select.ts";
import { rangeWindowsOf } from "./windows.ts";

/** The windows of a query with ALIGN BY TAGS. */
interface SetWindows {
  readonly windows: WindowSpec | undefined;
  /** The range that they were asked for. Windows before it have a row only if they have points. */
  readonly range: TimeRange;
}

/** Plans the shape `sets`. `inputs` has the plans of its subqueries. */
export function setsPlan(select: BoundSelect, inputs: readonly ResultInput[], context: PlanContext): Plan {
  return new SetPlanner(select, context).plan(inputs);
}

/** Returns the range that the windows of GROUP BY time() are asked for. */
export function setClockRange(select: BoundSelect, now: bigint): TimeRange {
  return clockRange(select.setRules.windowRange ?? rangeOf(select, now), select.parameters.lastPoint ?? now);
}

export function setWindowsOf(select: BoundSelect, options: QueryOptions): SetWindows {
  const { timeWindows, parameters, input } = select;
  if (parameters.windows !== undefined) return { windows: parameters.windows, range: ALL_TIMES };
  if (timeWindows?.kind !== "clock")
    return { windows: timeWindows && rangeWindowsOf(timeWindows, parameters, options).spec, range: ALL_TIMES };
  const range = setClockRange(select, options.now);
  const isOpen = range.from === MIN_TIME;
  const first = isOpen || input.of === "fields" ? parameters.firstPoint : range.from;
  const from = isOpen || first === undefined ? first : earlier(first, range.from);
  const covered = from === undefined || isEmptyRange(range) ? NO_TIMES : { from, to: range.to };
  return { windows: clockWindows(timeWindows, covered, options).spec, range };
}

/** The steps run in the order of `plan`. Each method adds those that the statement needs. */
class SetPlanner {
  readonly #context: PlanContext;
  readonly #select: BoundSelect;
  readonly #keys: readonly string[];
  readonly #rules: SetRules;
  readonly #windows: SetWindows;
  readonly #stages: Stages;
  readonly #held: HeldPlanner | undefined;
  readonly #isAggregated: boolean;
  /** The time of each set's row, or the item that has it. */
  readonly #rowTime: bigint | { readonly item: number } | undefined;
  /** Empty unless ORDER BY has a key other than time, and so sorts the rows of all sets together. */
  readonly #sortKeys: readonly PlannedKey[];
  readonly #clauses: RowClauses;
  readonly #steps: Step[] = [];
  /** The direction of the rows after the steps so far. */
  #descending = false;

  constructor(select: BoundSelect, context: PlanContext) {
    const { setRules, having, groupByRows } = select;
    this.#context = context;
    this.#windows = setWindowsOf(select, context.options);
    this.#held = HeldPlanner.of(select, context.options);
    this.#select = this.#held?.select ?? select;
    this.#keys = keyNamesOf(select);
    this.#rules = setRules;
    const { rowTime } = setRules;
    const readsFields = select.input.of === "fields";
    const { now, computesHere, rules = OWN_RULES } = context.options;
    const items = new PlannedItems(select.items);
    this.#rowTime =
      rowTime?.kind === "constant" && isTime(rowTime.value)
        ? fixTime(rowTime.value, now)
        : rowTime && { item: items.numberOf(rowTime) };
    this.#clauses = rowClauses(select, items);
    const { keys } = this.#clauses;
    this.#sortKeys = keys.every(({ by }) => by === "time") ? [] : keys;
    const sorted = select.orderBy?.filter(({ expression }) => expression.kind === "call") ?? [];
    const operands = [
      ...[...select.items, ...sorted].map(({ expression }) => expression),
      ...(having ? [having] : []),
    ].flatMap(operandsIn);
    const isPushedDown =
      !readsFields && groupByRows === undefined && computesHere !== true && operands.every(canBePushedDown);
    this.#isAggregated = operands.some(({ kind }) => kind === "call");
    this.#stages = items.stages({
      now,
      calledAs: (name, typed) => (rules.namesAsTyped ? typed : calledName(name, typed)),
      isReadable: () => isPushedDown,
      held: this.#held,
      where: readsFields ? fullConditionOf(select) : undefined,
      testsNested: alignsNestedDevices(select, rules),
      having,
      decider: groupByRows?.decider,
    });
  }

  plan(inputs: readonly ResultInput[]): Plan {
    const select = this.#select;
    const { descending, fill } = select;
    const { pick, countsEmptySets, rowTime } = this.#rules;
    const { ofRows, compute } = this.#stages;
    const { windows } = this.#windows;
    const steps = this.#steps;
    const input = this.#read(inputs);
    this.#descending = input.descending;
    this.#hold(input);
    if (countsEmptySets === true) this.#limitAllSets();
    if (ofRows !== undefined) this.#aggregate(ofRows);
    if (this.#held !== undefined) steps.push(...this.#held.secondsSteps(this.#times));
    if (this.#isAggregated) this.#completeWindows();
    if (compute !== undefined) this.#compute(compute, !this.#interleavesLast);
    if (pick !== undefined) {
      steps.push({ kind: "pick", pick, windows });
      this.#completeWindows();
    }
    steps.push(...clauseSteps(select, this.#clauses, this.#clauseRules()));
    if (this.#rowTime !== undefined && this.#rowTime !== 0n) steps.push({ kind: "rowTime", time: this.#rowTime });
    if (compute !== undefined) steps.push({ kind: "hide" });
    const hasTime = !this.#isAggregated || this.#hasWindows || rowTime !== undefined;
    const operation = resultOperation(this.#isAggregated, this.#hasWindows, fill.length > 0);
    return {
      ...input,
      source: { ...this.#completeSource(input.source), windows },
      steps,
      partitionKey: this.#sortKeys.length > 0 ? undefined : this.#keys,
      answer: { hasTime, descending, timesOrdered: false, operation },
    };
  }

  #completeSource(source: Source): Source {
    const { read } = this.#stages;
    const { groupByRows, ...rest } = this.#select;
    if (this.#held !== undefined) return this.#held.completeSource(source, read);
    return groupByRows === undefined ? source : withCompanions(source, { ...rest, where: undefined }, read);
  }

  #aggregate({ compute, aggregates, decider, keys }: NonNullable<Stages["ofRows"]>): void {
    const { groupByRows } = this.#select;
    const separates = this.#separatesDevices;
    const isUnordered = separates || (this.#holdsHere && !this.#needsOrderedRows && groupByRows === undefined);
    this.#compute(compute, !separates);
    this.#steps.push({
      kind: "aggregate",
      items: aggregates,
      windows: groupByRows?.windows ?? this.#windows.windows,
      decider,
      descending: false,
      isSparse: true,
      lastPoint: this.#select.parameters.lastPoint,
      keys: keys ?? (isUnordered ? [] : undefined),
      partitionKeys: separates ? this.#keys.length : undefined,
    });
  }

  /** True if a step relates consecutive points, so that each device stays a partition until that step is done. */
  get #separatesDevices(): boolean {
    if (this.#rules.mixesDevices === true || this.#hasDeviceKey) return false;
    const { ofRows, compute } = this.#stages;
    if (!this.#isAggregated) return this.#fillsFromRows || relatesRows(compute);
    return relatesRows(ofRows?.compute) || ofRows?.aggregates.some(({ name }) => name === "count_if") === true;
  }

  /** True if raw rows are computed and filled for each device, and only then joined into their sets. */
  get #interleavesLast(): boolean {
    return !this.#isAggregated && this.#separatesDevices;
  }

  get #hasDeviceKey(): boolean {
    return isPartitionedByDevice(this.#select) || this.#keys.includes(PATH_TAG);
  }

  get #fillsFromRows(): boolean {
    return this.#select.fill.some(({ method }) => method !== "value");
  }

  get #hasWindows(): boolean {
    return (this.#windows.windows ?? this.#select.groupByRows) !== undefined;
  }

  /** True if a value of the result depends on other rows of it. */
  get #joinsRows(): boolean {
    const computes = this.#stages.compute?.items.some(({ expression }) => joinsRows(expression)) === true;
    return computes || this.#fillsFromRows;
  }

  /** The direction in which the result's rows are computed and filled. */
  get #worksDescending(): boolean {
    return this.#select.descending && (this.#rules.followsRowOrder === true || !this.#joinsRows);
  }

  /** The number of rows of each set that the result needs. */
  get #maxRows(): number | undefined {
    return this.#sortKeys.length > 0 ? undefined : maxRowsOf(this.#select);
  }

  /** `#maxRows`, if the steps from the computation of the result on neither drop rows nor need later ones. */
  get #maxInputRows(): number | undefined {
    const { compute } = this.#stages;
    const dropsRows = compute?.condition !== undefined || (compute?.needsValue === true && !this.#rules.keepsNullRows);
    return dropsRows || this.#select.withoutNull !== undefined || this.#joinsRows ? undefined : this.#maxRows;
  }

  get #times(): Pick<Source, "range" | "windows"> {
    const { windows, range } = this.#windows;
    return { windows, range: intersectRanges(range, rangeOf(this.#select, this.#context.options.now)) };
  }

  /** True if the coordinator holds values. It then needs the rows of each device by themselves, in ascending order. */
  get #holdsHere(): boolean {
    return this.#held?.isOnReplicas === false;
  }

  /** False if the devices of a set can be aggregated one after the other, which needs no memory for their rows. */
  get #needsOrderedRows(): boolean {
    const { ofRows } = this.#stages;
    if (
      ofRows === undefined ||
      ofRows.aggregates.some(({ name, parameters }) => needsOrderedRows(name) && !integratesIntervals(parameters))
    )
      return true;
    return ofRows.compute.items.some(({ expression }) => joinsRows(expression));
  }

  #hold({ merge }: RowsPlan): void {
    if (this.#held === undefined) return;
    const { length } = this.#keys;
    this.#steps.push(...this.#held.holdSteps(this.#stages.read, this.#times));
    if (this.#separatesDevices || this.#hasDeviceKey) return;
    if (this.#holdsHere && (merge.by !== "results" || merge.keys.length > length))
      this.#steps.push({ kind: "regroup", keys: length, sorts: this.#needsOrderedRows });
  }

  #read(inputs: readonly ResultInput[]): RowsPlan {
    const { input } = this.#select;
    const { pick, reversesSets = false } = this.#rules;
    const finest = inputs[0]?.plan.partitionKey ?? [...this.#keys, PATH_TAG];
    const readsDevices = (this.#holdsHere || this.#separatesDevices) && !this.#hasDeviceKey;
    const keys = readsDevices && finest !== "device" ? finest : this.#keys;
    const { read: items, ofRows } = this.#stages;
    const reduces = ofRows !== undefined || pick !== undefined || this.#holdsHere;
    const descending = !reduces && this.#worksDescending;
    if (input.of !== "fields") {
      const windows = reduces ? undefined : this.#windows.windows;
      const maxRows = reduces ? undefined : this.#maxInputRows;
      return setRows(this.#withinWindows, { items, keys, descending, reversesSets, windows, maxRows }, this.#context);
    }
    const { joins, keepsOrder = false } = input;
    return {
      source: sourceOfDevices([], [], this.#context),
      replicaSteps: [],
      merge: {
        by: "results",
        inputs,
        names: { of: "fields" },
        items: items.map((item) => ({ ...selectedSeries(item), alias: item.alias })),
        keys,
        resultKeys: keys.length,
        needsTimeOrder: true,
        perSeriesPart: undefined,
        joins,
        keepsOrder,
        descending,
        reversesSets,
      },
      descending,
      steps: [],
    };
  }

  /** Narrows WHERE to the windows, unless an aggregate's input depends on the rows before them. */
  get #withinWindows(): BoundSelect {
    const looksBack = this.#stages.ofRows?.compute.items.some(({ expression }) => joinsRows(expression));
    const { windows, range } = this.#windows;
    if (windows === undefined || looksBack === true) return this.#select;
    return narrowedTo(this.#select, coveredRange({ range, windows }));
  }

  #compute(step: ComputeStep, isInterleaved: boolean): void {
    this.#steps.push({
      ...step,
      needsValue: step.needsValue && this.#rules.keepsNullRows !== true,
      needsSelectedValue: step.needsSelectedValue === true && this.#held?.samplesReferences === true,
      tagItems: this.#stages.read.flatMap(({ expression }, item) => (isTag(expression) ? [item] : [])),
      allowsNoColumns: true,
      descending: this.#descending,
      isInterleaved,
    });
  }

  /** Puts the windows that have points in the direction of the later steps, and adds the empty ones. */
  #completeWindows(): void {
    const { emptyWindows, pick } = this.#rules;
    const { windows, range } = this.#windows;
    const descending = this.#worksDescending;
    const maxRows = this.#maxInputRows;
    const hasOneRow = !this.#hasWindows && pick === undefined;
    if (descending !== this.#descending && !hasOneRow) this.#steps.push({ kind: "reverse", maxRows });
    this.#descending = hasOneRow ? this.#select.descending : descending;
    if (windows !== undefined && emptyWindows !== "none" && this.#stages.ofRows?.keys === undefined) {
      const startsAtFirstPoint = emptyWindows === "after the first point";
      this.#steps.push({ kind: "emptyWindows", windows, from: range.from, startsAtFirstPoint, descending, maxRows });
    }
    this.#steps.push({ kind: "zeroCounts" });
  }

  #clauseRules(): ClauseRules {
    const select = this.#select;
    const sorts = this.#sortKeys.length > 0;
    const unfilled = itemsWhere(select.items, (expression) => isTag(expression) || isCount(expression));
    // The first hidden item is the row's time.
    if (this.#rowTime !== undefined) unfilled.push(select.items.length);
    const keys = this.#interleavesLast ? [...this.#keys, PATH_TAG] : this.#keys;
    const lookBack = this.#held ? undefined : lookBackOf(select, this.#clauses, keys, this.#context.options);
    const arrangement: Step[] = [];
    const slimit = select.setRules.countsEmptySets === true ? undefined : this.#slimit(undefined);
    if (this.#interleavesLast) {
      const { descending } = select;
      arrangement.push({ kind: "regroup", keys: this.#keys.length, sorts: true, descending, maxRows: this.#maxRows });
      arrangement.push(...slimitSteps(select, { slimit, sortKeys: [], keyItems: [] }));
    } else if (select.descending !== this.#descending) arrangement.push({ kind: "reverse", maxRows: this.#maxRows });
    if (sorts) arrangement.push({ kind: "setNotes", select });
    return {
      slimit: this.#interleavesLast ? undefined : slimit,
      // Values come from the preceding rows, whatever their direction.
      fill: { unfilled, descending: false, windowSteps: undefined, lookBack, definesMissing: true },
      keyItems: [],
      arrangement,
      sortKeys: this.#sortKeys,
      partitionKey: this.#keys,
      limitsEach: !sorts,
    };
  }

  #slimit(counted: RowsPlan | undefined): ClauseRules["slimit"] {
    return { counts: "partitions", counted, descending: this.#select.setRules.reversesSets === true };
  }

  /** Applies SLIMIT and SOFFSET before the aggregates, because they count the sets of the schema. */
  #limitAllSets(): void {
    const select = this.#select;
    if (select.columnLimit === undefined && (select.columnOffset ?? 0) === 0) return;
    const ofAllSeries = { ...select, input: { of: "series", from: seriesInputOf(select).from } } as const;
    const slimit = this.#slimit(allSets(ofAllSeries, this.#context, "*"));
    this.#steps.push(...slimitSteps(select, { slimit, sortKeys: [], keyItems: [] }));
  }
}

/** True if the step has a function of preceding rows or of a whole series, such as `difference` or `top_k`. */
function relatesRows(step: ComputeStep | undefined): boolean {
  const calls = step?.items.flatMap(({ expression }) => callsIn(expression)) ?? [];
  return calls.some((call) => ["neighbours", "choice"].includes(entryOf(call.function).kind));
}

/** True for an aggregate of a measurement that each replica can compute in part. */
function canBePushedDown(operand: Expression): boolean {
  if (operand.kind !== "call" || !isAggregate(operand.function) || needsAllPoints(operand.function)) return false;
  return operand.inputs.every((input) => input.kind === "series" && !isTag(input));
}

/** What ALIGN BY TAGS reads from the replicas. */
export interface SetRead {
  readonly items: readonly SelectItem[];
  readonly keys: readonly string[];
  readonly descending: boolean;
  /** The windows of the aggregates. They may reach beyond the range of `where`, which limits the points. */
  readonly windows: WindowSpec | undefined;
  /** Only this many first rows of each set are returned. */
  readonly maxRows: number | undefined;
  /** The sets come in descending order. */
  readonly reversesSets: boolean;
  /** See `SetsOperation`. */
  readonly earlyEnough?: bigint | undefined;
}

/**
 * Plans the rows of tag sets. `where` is evaluated for each row of each device. The items are of one of two kinds:
 *
 * - Measurements and tags. The rows of a set's devices are interleaved by time, and by device path within a time.
 *   `descending` reverses both. A row needs a value that is not a tag.
 * - Aggregates of measurements for which `needsAllPoints` is false. A set has a row for each window in which one of
 *   them has a point, or without windows one row at time 0. An aggregate without points is null, even a count.
 *
 * An item has a column for each measurement that it matches, in the order of their names. They are named as with ALIGN BY
 * DEVICE, and `item` is the item's index. A name that no device has gets a column with `isMissing`. A missing tag is null.
 */
export function setRows(select: BoundSelect, read: SetRead, context: PlanContext): RowsPlan {
  const { where, parameters } = select;
  const { keys, windows, maxRows, descending, reversesSets, earlyEnough } = read;
  const filtered = seriesIn(where);
  const path = filtered.find(({ text, isTag }) => isTag !== true && (hasWildcard(text) || text === "root"));
  if (path !== undefined) throw semantic(`ALIGN BY TAGS filters on measurements, not on the path '${path.text}'`);
  const numbers = read.items.flatMap(({ expression }, item) => (isTag(expression) ? [] : [item]));
  const measurements = numbers.map((item) => read.items[item] as SelectItem);
  const source = sourceOfDevices(seriesInputOf(select).from, measurements, context);
  const items = source.items.flatMap(({ aggregate: name, patterns }, at) =>
    patterns.map((pattern) => ({ name, pattern, item: numbers[at] as number })),
  );
  const tags = [...new Set(read.items.flatMap(({ expression }) => tagIn(expression) ?? []))];
  const { range, rest: predicate } = conditionOf(
    { where: where && withNamedTags(where), parameters },
    context.options.now,
    (name) => [name],
  );
  const pathTags = { ...choiceOf(select), filtersDevices: true };
  const replicaSteps: ReplicaStep[] = filtered.length > 0 ? [{ kind: "filter" }] : [];
  const aggregates = aggregateItems(source);
  if (aggregates.length > 0)
    replicaSteps.push({ kind: "windows", items: aggregates, windows, levels: undefined, descending });
  return {
    source: { ...source, range, predicate, pathTags },
    replicaSteps,
    merge: {
      by: "tag set",
      items: read.items,
      operation: {
        kind: "sets",
        keys: keys.map((key) => replicaKeyOf(key, select)),
        items,
        tags,
        windows,
        maxRows,
        reversesSets,
        keepsEmptySets: false,
        ...(earlyEnough !== undefined && { earlyEnough }),
      },
    },
    descending,
    steps: [],
  };
}

/** Plans a partition without rows for the set of every device that has the measurement, whatever its points. */
export function allSets(select: BoundSelect, { cluster, options }: PlanContext, measurement: string): RowsPlan {
  const { from } = seriesInputOf(select);
  const expression = { kind: "series", path: { text: measurement, place: NOWHERE } } as const;
  const rules = { ...(options.rules ?? OWN_RULES), fixesDepth: true };
  const source = sourceOfDevices(from, [{ expression, alias: undefined }], { cluster, options: { ...options, rules } });
  const operation: SetsOperation = {
    kind: "sets",
    keys: keyNamesOf(select),
    items: [],
    tags: [],
    windows: undefined,
    maxRows: 0,
    reversesSets: false,
    keepsEmptySets: true,
  };
  return {
    source: { ...source, pathTags: { ...choiceOf(select), filtersDevices: true } },
    replicaSteps: [],
    merge: { by: "tag set", items: [], operation },
    descending: false,
    steps: [],
  };
}

function isTag(expression: Expression): boolean {
  return tagIn(expression) !== undefined;
}

/** Returns the key if the expression is a tag. */
export function tagIn(expression: Expression): string | undefined {
  return expression.kind === "series" && expression.path.isTag === true ? expression.path.text : undefined;
}

/** Gives the tags in a condition names that no measurement has. */
function withNamedTags(condition: Expression): Expression {
  const key = tagIn(condition);
  if (condition.kind === "series" && key !== undefined)
    return { kind: "series", path: { text: tagOperand(key), place: condition.path.place } };
  return condition.kind === "call" ? { ...condition, inputs: condition.inputs.map(withNamedTags) } : condition;
}
