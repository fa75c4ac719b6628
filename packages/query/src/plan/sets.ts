import { assert, hasWildcard } from "@ringtide/common";
import type { TimeRange } from "@ringtide/engine";
import {
  calledName,
  callsIn,
  type Expression,
  expressionsOf,
  fixTime,
  hasLagOfPoints,
  hasValueGroups,
  isAggregate,
  PATH_TAG,
  type SelectItem,
  type SelectStatement,
  selectedSeries,
  seriesIn,
} from "@ringtide/sql";
import { OWN_RULES, type QueryCluster, type QueryOptions, type ResultSet } from "../api.ts";
import { isTime, joinsRows, operandsIn } from "../expressions/operands.ts";
import { needsAllPoints, needsOrderedRows } from "../functions/aggregates.ts";
import { integratesIntervals } from "../held-model.ts";
import type {
  ComputeStep,
  Plan,
  PlannedColumn,
  PlannedKey,
  ReplicaStep,
  ResultInput,
  RowsPlan,
  SetsOperation,
  Source,
  Step,
} from "../model.ts";
import { intersectRanges } from "../ranges.ts";
import { tagOperand } from "../set-batch.ts";
import type { WindowSpec } from "../window-spec.ts";
import { isCount, limited, rowClauses } from "./clauses.ts";
import { withCompanions } from "./companions.ts";
import { coveredRange, HeldPlanner } from "./held.ts";
import { PlannedItems, type Stages } from "./items.ts";
import { replicaKeyOf } from "./keys.ts";
import { predicateOf, splitByTime, withinRange } from "./range.ts";
import { aggregateItems, choiceByTags, semantic, sourceOfDevices, timeRangeOf } from "./select.ts";

/** The windows of a query with ALIGN BY TAGS. */
export interface SetWindows {
  readonly windows: WindowSpec | undefined;
  /** The range that they were asked for. Windows before it have a row only if they have points. */
  readonly range: TimeRange;
}

export interface PlanContext {
  readonly cluster: QueryCluster;
  readonly options: QueryOptions;
}

/** Plans a SELECT with ALIGN BY TAGS. `subqueries` has the plan of each of its subqueries. */
export function setsPlan(
  statement: SelectStatement,
  windows: SetWindows,
  subqueries: readonly ResultInput[],
  context: PlanContext,
): Plan {
  return new SetPlanner(statement, windows, context).plan(subqueries);
}

/** True if functions of consecutive rows read a tag set as one series. Plain ALIGN BY TAGS does that, like InfluxDB. */
export function interleavesDevices(select: SelectStatement): boolean {
  const { alignByTags, pathKeys } = select;
  if (alignByTags === undefined || (pathKeys ?? alignByTags.separatesDevices) !== undefined) return false;
  const countsRuns = expressionsOf(select)
    .flatMap(callsIn)
    .some((call) => call.function === "count_if");
  return !(countsRuns && hasValueGroups(select)) && !hasLagOfPoints(select);
}

/** The steps run in the order of `plan`. Each method adds those that the statement needs. */
class SetPlanner {
  readonly #context: PlanContext;
  readonly #statement: SelectStatement;
  readonly #byTags: NonNullable<SelectStatement["alignByTags"]>;
  readonly #windows: SetWindows;
  readonly #stages: Stages;
  readonly #held: HeldPlanner | undefined;
  readonly #isAggregated: boolean;
  /** The time of each set's row, or the item that has it. */
  readonly #rowTime: bigint | { readonly item: number } | undefined;
  /** Empty unless ORDER BY has a key other than time, and so sorts the rows of all sets together. */
  readonly #sortKeys: readonly PlannedKey[];
  readonly #nullColumns: readonly PlannedColumn[] | undefined;
  readonly #steps: Step[] = [];
  /** The direction of the rows after the steps so far. */
  #descending = false;

  constructor(statement: SelectStatement, windows: SetWindows, context: PlanContext) {
    const { alignByTags, having, groupByRows } = statement;
    assert(alignByTags !== undefined, "the statement has ALIGN BY TAGS");
    this.#context = context;
    this.#held = HeldPlanner.of(statement, context.options);
    this.#statement = this.#held?.statement ?? statement;
    this.#byTags = alignByTags;
    this.#windows = windows;
    const { subqueries, rowTime } = alignByTags;
    const { now, computesHere, rules = OWN_RULES } = context.options;
    const items = new PlannedItems(statement.items);
    this.#rowTime =
      rowTime?.kind === "constant" && isTime(rowTime.value)
        ? fixTime(rowTime.value, now)
        : rowTime && { item: items.numberOf(rowTime) };
    const { keys, nullColumns } = rowClauses(statement, items);
    this.#nullColumns = nullColumns;
    this.#sortKeys = keys.every(({ by }) => by === "time") ? [] : keys;
    const sorted = statement.orderBy?.filter(({ expression }) => expression.kind === "call") ?? [];
    const operands = [
      ...[...statement.items, ...sorted].map(({ expression }) => expression),
      ...(having ? [having] : []),
    ].flatMap(operandsIn);
    const isPushedDown =
      (subqueries ?? groupByRows) === undefined && computesHere !== true && operands.every(canBePushedDown);
    this.#isAggregated = operands.some(({ kind }) => kind === "call");
    this.#stages = items.stages({
      now,
      calledAs: (name, typed) => (rules.namesAsTyped ? typed : calledName(name, typed)),
      isReadable: () => isPushedDown,
      held: this.#held,
      where: subqueries && statement.where,
      having,
      decider: groupByRows?.decider,
    });
  }

  plan(subqueries: readonly ResultInput[]): Plan {
    const { descending, offset, limit, fill, withoutNull } = this.#statement;
    const { keys, pick, countsEmptySets, rowTime } = this.#byTags;
    const { ofRows, compute } = this.#stages;
    const { windows } = this.#windows;
    const steps = this.#steps;
    const input = this.#read(subqueries);
    this.#descending = input.descending;
    this.#hold(input);
    if (countsEmptySets === true) this.#limitSets();
    if (ofRows !== undefined) this.#aggregate(ofRows);
    if (this.#held !== undefined) steps.push(...this.#held.secondsSteps(this.#times));
    if (this.#isAggregated) this.#completeWindows();
    if (compute !== undefined) this.#compute(compute);
    if (pick !== undefined) {
      steps.push({ kind: "pick", pick, windows });
      this.#completeWindows();
    }
    if (countsEmptySets !== true) this.#limitSets();
    if (fill.length > 0) this.#fill();
    if (withoutNull !== undefined)
      steps.push({ kind: "withoutNull", quantifier: withoutNull.quantifier, items: this.#nullColumns });
    if (descending !== this.#descending) steps.push({ kind: "reverse", maxRows: this.#maxRows });
    const sorts = this.#sortKeys.length > 0;
    if (sorts) this.#sort();
    else if (offset > 0 || limit !== undefined)
      steps.push({ kind: "limitEach", offset, limit, isSingle: keys.length === 0 });
    if (this.#rowTime !== undefined && this.#rowTime !== 0n) steps.push({ kind: "rowTime", time: this.#rowTime });
    if (compute !== undefined) steps.push({ kind: "hide" });
    const hasTime = !this.#isAggregated || this.#hasWindows || rowTime !== undefined;
    const operation = resultOperation(this.#isAggregated, this.#hasWindows, fill.length > 0);
    return {
      ...input,
      source: { ...this.#completeSource(input.source), windows },
      steps,
      partitionKey: sorts ? undefined : keys,
      answer: { hasTime, descending, timesOrdered: false, operation },
    };
  }

  #completeSource(source: Source): Source {
    const { read } = this.#stages;
    const { groupByRows, ...rest } = this.#statement;
    if (this.#held !== undefined) return this.#held.completeSource(source, read);
    return groupByRows === undefined ? source : withCompanions(source, { ...rest, where: undefined }, read);
  }

  #aggregate({ compute, aggregates, decider, keys }: NonNullable<Stages["ofRows"]>): void {
    const { groupByRows } = this.#statement;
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
      keys: keys ?? (isUnordered ? [] : undefined),
      partitionKeys: separates ? this.#byTags.keys.length : undefined,
    });
  }

  /** True if each device stays a partition up to the aggregate, because a function relates its consecutive rows. */
  get #separatesDevices(): boolean {
    const { ofRows } = this.#stages;
    const { pathKeys } = this.#statement;
    if (ofRows === undefined || pathKeys?.hasDevice === true) return false;
    const countsRuns = ofRows.aggregates.some(({ name }) => name === "count_if");
    const relatesRows = countsRuns || ofRows.compute.items.some(({ expression }) => joinsRows(expression));
    return relatesRows && !interleavesDevices(this.#statement);
  }

  get #hasWindows(): boolean {
    return (this.#windows.windows ?? this.#statement.groupByRows) !== undefined;
  }

  /** True if a value of the result depends on other rows of it. */
  get #joinsRows(): boolean {
    const computes = this.#stages.compute?.items.some(({ expression }) => joinsRows(expression)) === true;
    return computes || this.#statement.fill.some(({ method }) => method !== "value");
  }

  /** The direction in which the result's rows are computed and filled. */
  get #worksDescending(): boolean {
    return this.#statement.descending && (this.#byTags.followsRowOrder === true || !this.#joinsRows);
  }

  /** The number of rows of each set that the result needs. */
  get #maxRows(): number | undefined {
    const { limit, offset } = this.#statement;
    return limit === undefined || this.#sortKeys.length > 0 ? undefined : offset + limit;
  }

  /** `#maxRows`, if the steps from the computation of the result on neither drop rows nor need later ones. */
  get #maxInputRows(): number | undefined {
    const { compute } = this.#stages;
    const dropsRows = compute?.condition !== undefined || (compute?.needsValue === true && !this.#byTags.keepsNullRows);
    return dropsRows || this.#statement.withoutNull !== undefined || this.#joinsRows ? undefined : this.#maxRows;
  }

  get #times(): Pick<Source, "range" | "windows"> {
    const { windows, range } = this.#windows;
    return { windows, range: intersectRanges(range, timeRangeOf(this.#statement.where, this.#context.options.now)) };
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
    const { length } = this.#byTags.keys;
    this.#steps.push(...this.#held.holdSteps(this.#stages.read, this.#times));
    if (this.#separatesDevices || this.#statement.pathKeys?.hasDevice === true) return;
    if (this.#holdsHere && (merge.by !== "results" || merge.keys.length > length))
      this.#steps.push({ kind: "regroup", keys: length, sorts: this.#needsOrderedRows });
  }

  #read(inputs: readonly ResultInput[]): RowsPlan {
    const { subqueries, pick, reversesSets = false } = this.#byTags;
    const finest = inputs[0]?.plan.partitionKey ?? [...this.#byTags.keys, PATH_TAG];
    const readsDevices = (this.#holdsHere || this.#separatesDevices) && this.#statement.pathKeys?.hasDevice !== true;
    const keys = readsDevices && finest !== "device" ? finest : this.#byTags.keys;
    const { read: items, ofRows } = this.#stages;
    const reduces = ofRows !== undefined || pick !== undefined || this.#holdsHere;
    const descending = !reduces && this.#worksDescending;
    if (subqueries === undefined) {
      const windows = reduces ? undefined : this.#windows.windows;
      const maxRows = reduces ? undefined : this.#maxInputRows;
      const read = { ...this.#statement, where: this.#where, items, keys, descending, reversesSets, windows, maxRows };
      return setRows(read, this.#context);
    }
    const { joins, keepsOrder = false } = subqueries;
    return {
      source: sourceOfDevices({ from: [], items: [] }, this.#context.cluster, this.#context.options),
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
  get #where(): Expression | undefined {
    const { where } = this.#statement;
    const looksBack = this.#stages.ofRows?.compute.items.some(({ expression }) => joinsRows(expression));
    const { windows, range } = this.#windows;
    if (windows === undefined || looksBack === true) return where;
    return withinRange(where, coveredRange({ range, windows }));
  }

  #compute(step: ComputeStep, isInterleaved = true): void {
    this.#steps.push({
      ...step,
      needsValue: step.needsValue && this.#byTags.keepsNullRows !== true,
      needsSelectedValue: step.needsSelectedValue === true && this.#held?.samplesReferences === true,
      tagItems: this.#stages.read.flatMap(({ expression }, item) => (isTag(expression) ? [item] : [])),
      allowsNoColumns: true,
      descending: this.#descending,
      isInterleaved,
    });
  }

  /** Puts the windows that have points in the direction of the later steps, and adds the empty ones. */
  #completeWindows(): void {
    const { emptyWindows, pick } = this.#byTags;
    const { windows, range } = this.#windows;
    const descending = this.#worksDescending;
    const maxRows = this.#maxInputRows;
    const hasOneRow = !this.#hasWindows && pick === undefined;
    if (descending !== this.#descending && !hasOneRow) this.#steps.push({ kind: "reverse", maxRows });
    this.#descending = hasOneRow ? this.#statement.descending : descending;
    if (windows !== undefined && emptyWindows !== "none" && this.#stages.ofRows?.keys === undefined) {
      const startsAtFirstPoint = emptyWindows === "after the first point";
      this.#steps.push({ kind: "emptyWindows", windows, from: range.from, startsAtFirstPoint, descending, maxRows });
    }
    this.#steps.push({ kind: "zeroCounts" });
  }

  #sort(): void {
    const statement = this.#statement;
    const { offset, limit } = statement;
    this.#steps.push(
      { kind: "setNotes", statement },
      { kind: "keyColumns", key: this.#byTags.keys },
      { kind: "sort", keys: this.#sortKeys, maxRows: limit === undefined ? undefined : offset + limit },
      ...limited(offset, limit),
    );
  }

  #limitSets(): void {
    const { columnLimit: limit, columnOffset: offset = 0 } = this.#statement;
    const { keys, countsEmptySets, reversesSets = false } = this.#byTags;
    if (offset === 0 && limit === undefined) return;
    const { skipped, wildcardTypes, ...ofAllSeries } = this.#statement;
    const counted = countsEmptySets === true ? allSets(ofAllSeries, keys, this.#context, "*") : undefined;
    this.#steps.push({ kind: "limitPartitions", offset, limit, counted, descending: reversesSets });
  }

  /** Values come from the preceding rows, whatever their direction, and never from outside the range. */
  #fill(): void {
    const { fill, items } = this.#statement;
    const unfilled = items.flatMap(({ expression }, item) => (isTag(expression) || isCount(expression) ? [item] : []));
    // The first hidden item is the row's time.
    if (this.#rowTime !== undefined) unfilled.push(items.length);
    this.#steps.push({
      kind: "fill",
      items: fill,
      unfilled,
      descending: false,
      windowSteps: undefined,
      definesMissing: true,
    });
  }
}

/** True for an aggregate of a measurement that each replica can compute in part. */
function canBePushedDown(operand: Expression): boolean {
  if (operand.kind !== "call" || !isAggregate(operand.function) || needsAllPoints(operand.function)) return false;
  return operand.inputs.every((input) => input.kind === "series" && !isTag(input));
}

function resultOperation(isAggregated: boolean, hasWindows: boolean, isFilled: boolean): ResultSet["operation"] {
  if (hasWindows) return isFilled ? "GROUP_BY_FILL" : "GROUPBYTIME";
  return isAggregated ? "AGGREGATION" : isFilled ? "FILL" : "QUERY";
}

/** What ALIGN BY TAGS reads from the replicas. */
export interface SetRead
  extends Pick<
    SelectStatement,
    "from" | "items" | "where" | "tagCondition" | "wildcardTypes" | "skipped" | "descending" | "pathKeys"
  > {
  readonly keys: readonly string[];
  /** The windows of the aggregates. They may reach beyond the range of `where`, which limits the points. */
  readonly windows: WindowSpec | undefined;
  /** Only this many first rows of each set are returned. */
  readonly maxRows: number | undefined;
  /** The sets come in descending order. */
  readonly reversesSets: boolean;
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
export function setRows(read: SetRead, { cluster, options }: PlanContext): RowsPlan {
  const { from, where, keys, windows, maxRows, descending, reversesSets } = read;
  const filtered = seriesIn(where);
  const path = filtered.find(({ text, isTag }) => isTag !== true && (hasWildcard(text) || text === "root"));
  if (path !== undefined) throw semantic(`ALIGN BY TAGS filters on measurements, not on the path '${path.text}'`);
  const numbers = read.items.flatMap(({ expression }, item) => (isTag(expression) ? [] : [item]));
  const source = sourceOfDevices(
    { from, items: numbers.map((item) => read.items[item] as SelectItem) },
    cluster,
    options,
  );
  const items = source.items.flatMap(({ aggregate: name, patterns }, at) =>
    patterns.map((pattern) => ({ name, pattern, item: numbers[at] as number })),
  );
  const tags = [...new Set(read.items.flatMap(({ expression }) => tagIn(expression) ?? []))];
  const { range, rest: predicate } = splitByTime(
    where && predicateOf(withNamedTags(where), { now: options.now, expand: (name) => [name] }),
  );
  const pathTags = { ...choiceByTags(read.tagCondition, read), filtersDevices: true };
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
        keys: keys.map((key) => replicaKeyOf(key, read)),
        items,
        tags,
        windows,
        maxRows,
        reversesSets,
        keepsEmptySets: false,
      },
    },
    descending,
    steps: [],
  };
}

/** Plans a partition without rows for the set of every device that has the measurement, whatever its points. */
export function allSets(
  select: Pick<SelectStatement, "from" | "tagCondition" | "skipped">,
  keys: readonly string[],
  { cluster, options }: PlanContext,
  measurement: string,
): RowsPlan {
  const { from, tagCondition } = select;
  const expression = { kind: "series", path: { text: measurement, place: { offset: 0, length: 0 } } } as const;
  const rules = { ...(options.rules ?? OWN_RULES), fixesDepth: true };
  const source = sourceOfDevices({ from, items: [{ expression, alias: undefined }] }, cluster, { ...options, rules });
  const operation: SetsOperation = {
    kind: "sets",
    keys,
    items: [],
    tags: [],
    windows: undefined,
    maxRows: 0,
    reversesSets: false,
    keepsEmptySets: true,
  };
  return {
    source: { ...source, pathTags: { ...choiceByTags(tagCondition, select), filtersDevices: true } },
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
