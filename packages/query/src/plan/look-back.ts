/* Plans the requests with which FILL(previous) finds the values from before the range of WHERE. */

import { nodesOf, PathPattern } from "@ringtide/common";
import type { TimeRange } from "@ringtide/engine";
import { callOf, type Expression, NOWHERE, PATH_TAG, type SelectItem, seriesIn } from "@ringtide/sql";
import { type BoundSelect, columnLevelsOf, seriesInputOf, withoutRowClauses, withParameters } from "../bound-select.ts";
import { spansDevices } from "../expressions/matches.ts";
import type { LookBack, RowsPlan } from "../model.ts";
import { valuesOfSet } from "../set-batch.ts";
import { replicaKeyOf } from "./keys.ts";
import { type PlanContext, tagPredicateOf } from "./select.ts";
import { seriesPlan } from "./series.ts";
import { setRows, setsPlan } from "./sets.ts";

/** These accept series of any types in one column, which their points could not share. */
const OF_TIMES: readonly string[] = ["min_time", "max_time", "time_duration"];

/** Each plan reads at least the given partitions, and names them as the statement does. */
export class EarlierPlans {
  readonly hasFilter: boolean;
  readonly #select: BoundSelect;
  readonly #items: readonly Expression[];
  readonly #keys: readonly string[];
  /** True if `*` selects devices below FROM, for which another name of the statement selects nothing. */
  readonly #mixesDepths: boolean;

  constructor({ select, items, keys }: LookBack) {
    this.hasFilter = select.where !== undefined;
    this.#select = select;
    this.#items = items;
    this.#keys = keys;
    const names = distinctSeries(items).flatMap(seriesIn);
    this.#mixesDepths = select.shape !== "columns" && new Set(names.map(({ text }) => spansDevices(text))).size > 1;
  }

  /** False if the last points of the series cannot be assigned to the columns of these items. */
  readsLastPoints(items: readonly Expression[]): boolean {
    if (columnLevelsOf(this.#select) !== undefined) return false;
    return !items.some((item) => item.kind === "call" && OF_TIMES.includes(item.function));
  }

  /** True if the value of an item is that of the last point of one series. */
  isLastPoint(item: number): boolean {
    const { having, shape } = this.#select;
    const expression = this.#items[item];
    if (this.hasFilter || having !== undefined || this.#mixesDepths) return false;
    if (expression?.kind !== "call") return expression?.kind === "series";
    return shape !== "sets" && expression.function === "last_value" && expression.inputs[0]?.kind === "series";
  }

  /** Plans rows with the last point of each series of the items. Replicas search from the newest file backward. */
  lastPoints(
    items: readonly Expression[],
    partitions: readonly string[],
    range: TimeRange,
    context: PlanContext,
  ): RowsPlan {
    const select = { ...this.#withoutWindows(partitions, range, false), items: itemsOf(distinctSeries(items)) };
    const read = { keys: this.#keys, descending: false, windows: undefined, maxRows: undefined, reversesSets: false };
    const plan =
      select.shape === "sets"
        ? setRows(select, { ...read, items: select.items }, context)
        : planUntilFill(select, context);
    return { ...plan, source: { ...plan.source, onlyLastBefore: range.to + 1n } };
  }

  /** Plans the `max_time` of each series of the items. With `filters`, only the rows that pass WHERE count. */
  lastTimes(
    items: readonly Expression[],
    partitions: readonly string[],
    range: TimeRange,
    filters: boolean,
    context: PlanContext,
  ): RowsPlan {
    const times = distinctSeries(items).map((series) => callOf("max_time", [series]));
    return planUntilFill({ ...this.#withoutWindows(partitions, range, filters), items: itemsOf(times) }, context);
  }

  /** Plans the input of FILL for another range, in ascending order. */
  rows(
    partitions: readonly string[],
    range: TimeRange,
    windows: readonly TimeRange[] | undefined,
    context: PlanContext,
  ): RowsPlan {
    const { columnLimit, columnOffset, ...select } = this.#narrowed(partitions, range);
    // Some of the partitions may lack a series. Without partitions, the plan must have the statement's own columns.
    const keepsMissing = select.keepsMissing || select.shape === "devices" || select.shape === "sets";
    const all = { ...select, keepsMissing, descending: false, offset: 0, limit: undefined };
    if (windows === undefined) return planUntilFill(all, context);
    const firsts = windows.map(({ from }) => from);
    const listed = { kind: "listed", firsts, lasts: windows.map(({ to }) => to), labels: firsts } as const;
    // Each partition has points in few of the windows, and only tag sets can omit the others.
    const shape = select.shape === "devices" ? "sets" : select.shape;
    const sparse = { ...all, shape, setRules: { emptyWindows: "none" } } as const;
    return planUntilFill(withParameters(sparse, { windows: listed }), context);
  }

  #withoutWindows(partitions: readonly string[], range: TimeRange, filters: boolean): BoundSelect {
    const select = withoutRowClauses(this.#narrowed(partitions, range));
    const where = filters ? select.where : undefined;
    // A device may lack series, or have been deleted in the meantime.
    return { ...select, where, timeWindows: undefined, fill: this.#select.fill, keepsMissing: true };
  }

  #narrowed(partitions: readonly string[], range: TimeRange): BoundSelect {
    const select = { ...withParameters(this.#select, { range }), isSingleTime: false };
    const input = seriesInputOf(select);
    const ofDevices = (devices: readonly string[]): BoundSelect => ({
      ...select,
      input: { ...input, from: this.#mixesDepths ? prefixesMatching(input.from, devices) : devices },
    });
    if (select.shape !== "sets") return select.shape === "devices" ? ofDevices(partitions) : select;
    const sets = partitions.map(valuesOfSet);
    const valuesAt = (at: number): readonly string[] => Array.from(new Set(sets.map((values) => values[at] as string)));
    const keys = this.#keys.map((key) => replicaKeyOf(key, select));
    if (keys.includes(PATH_TAG)) return ofDevices(valuesAt(keys.indexOf(PATH_TAG)));
    const tests = keys.flatMap((key, at) => (key.startsWith("\0") ? [] : [tagPredicateOf(isAmong(key, valuesAt(at)))]));
    const { tagCondition } = select.parameters;
    const operands = tagCondition === undefined ? tests : [tagCondition, ...tests];
    return withParameters(select, { tagCondition: operands.length > 1 ? { kind: "and", operands } : operands[0] });
  }
}

/** Returns the paths at or above the devices that FROM stands for. */
function prefixesMatching(from: readonly string[], devices: readonly string[]): readonly string[] {
  const patterns = from.map((path) => new PathPattern(`${path}!`));
  const prefixes = devices.map(nodesOf).flatMap((nodes) => nodes.map((_, last) => nodes.slice(0, last + 1)));
  const matching = prefixes.filter((prefix) => patterns.some((pattern) => pattern.matches(prefix)));
  return Array.from(new Set(matching.map((prefix) => prefix.join("."))));
}

/** Omits the notes, which the statement itself has given. */
function planUntilFill(select: BoundSelect, context: PlanContext): RowsPlan {
  const plan = select.shape === "sets" ? setsPlan(select, [], context) : seriesPlan(select, context);
  const end = plan.steps.findIndex(({ kind }) => kind === "fill");
  return { ...plan, steps: plan.steps.slice(0, end).filter(({ kind }) => kind !== "notes") };
}

function distinctSeries(items: readonly Expression[]): readonly Expression[] {
  const paths = items.flatMap(seriesIn).filter(({ isTag }) => isTag !== true);
  return Array.from(new Map(paths.map((path) => [path.text, path])).values(), (path) => ({ kind: "series", path }));
}

function itemsOf(expressions: readonly Expression[]): readonly SelectItem[] {
  return expressions.map((expression) => ({ expression, alias: undefined }));
}

function isAmong(key: string, values: readonly string[]): Expression {
  const texts = values.map((value): Expression => ({ kind: "constant", value: { kind: "text", value } }));
  return callOf("in", [{ kind: "series", path: { text: key, place: NOWHERE, isTag: true } }, ...texts]);
}
