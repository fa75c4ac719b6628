/* Translates the released `raw`, `aggregate` and `sets` fragments into the one plan that replicas run. */

import { RingtideError, type Steps, waitFor } from "@ringtide/common";
import { type Column, commonType, DataType, rowNumbers } from "@ringtide/tsfile";
import { needsAllPoints } from "../../functions/aggregates.ts";
import type { AggregateColumn, AggregateItem, Fragment, ResolvedSeries, SetItem, SetsOperation } from "../../model.ts";
import { aggregateColumns, columnKey, keyedColumns, levelOfDevice } from "../../operators/aggregate-columns.ts";
import { recordLargeIntegers } from "../../operators/common-type.ts";
import { levelColumns } from "../../operators/level.ts";
import { SetLayout } from "../../operators/set-layout.ts";
import { measurementKey } from "../../resumed.ts";
import { byDevice, columnBytes, filtersEachDevice, isSelected, runsOfDevices } from "../../series.ts";
import type { DeviceKind } from "../device-kinds.ts";
import { findMembers, namedSeries, tagOfMember } from "../members.ts";
import { type ReplicaContext, withFilterSeries } from "../resolve.ts";
import {
  type DeviceList,
  deviceLists,
  type FoundDevices,
  findDevices,
  laterLists,
  namedSeriesOf,
} from "../selection.ts";
import { seriesToRead } from "../series-list.ts";
import { checkFilterTypes } from "../series-types.ts";
import { gridOf } from "./cell-buffer.ts";
import { DevicesEncoder, RowsEncoder } from "./encoders.ts";
import { heldInputsOf } from "./held-inputs.ts";
import type { Encoder, PartitionedList, Pivot, PlannedShape, ReplicaPlan } from "./model.ts";
import { SetsEncoder } from "./sets-encoder.ts";
import { compileShape, isOneDevice, kindOf, type Shape } from "./shapes.ts";

type RawOperation = Extract<Fragment["operation"], { kind: "raw" }>;
type AggregateOperation = Extract<Fragment["operation"], { kind: "aggregate" }>;
export type SelectOperation = RawOperation | AggregateOperation | SetsOperation;

export interface Selection {
  /** The series from which the coordinator derives the columns, and the number of all series if there are more. */
  readonly named: readonly ResolvedSeries[];
  readonly seriesCount?: number;
  /** Call it after the series are sent. The coordinator finds type errors in them first, and may run another query. */
  readonly plan: () => ReplicaPlan;
}

const UNLIMITED = Number.POSITIVE_INFINITY;

export function select(context: ReplicaContext, operation: SelectOperation): Steps<Selection> {
  return operation.kind === "sets" ? selectSets(context, operation) : waitFor(selectSeries(context, operation));
}

async function selectSeries(context: ReplicaContext, operation: RawOperation | AggregateOperation): Promise<Selection> {
  const { fragment, pacer } = context;
  const levels = operation.kind === "aggregate" ? operation.levels : undefined;
  const alignsDevices = fragment.predicate !== undefined && !filtersEachDevice(fragment);
  const listsSeries = fragment.streamsDevices !== true && (levels === undefined || alignsDevices);
  if (listsSeries && fragment.pathTags?.rowMarker !== undefined)
    throw new RingtideError("UNSUPPORTED", "ALL AS is not supported in this kind of query");
  const read = listsSeries ? await seriesToRead(context) : await findDevices(context);
  if (fragment.predicate !== undefined) await checkFilterTypes(context, read);
  if (fragment.held !== undefined) await checkHeldTypes(context, basePlan(context, operation), read);
  const series = "kinds" in read ? namedSeriesOf(read) : read;

  if (operation.kind === "aggregate" && levels !== undefined) {
    const named = fragment.resumed?.series ?? (await firstOfEachLevel(context, series, levels));
    return { named, plan: () => levelsPlan(context, { ...operation, levels }, read, named) };
  }
  if ("kinds" in read)
    return { named: series, seriesCount: read.seriesCount, plan: () => streamedDevicesPlan(context, operation, read) };
  if (operation.kind === "raw" && !fragment.byDevice)
    return { named: series, plan: () => alignedRowsPlan(context, operation, series) };

  const paths: string[] = [];
  const kinds: DeviceKind[] = [];
  for (const part of alignsDevices ? [] : await byDevice(pacer, series)) {
    if (pacer.isDue) await pacer.pace();
    paths.push(part.device);
    kinds.push(kindOfDevice(context, part.series));
  }
  const list = alignsDevices ? alignedList(fragment, series) : { paths, kinds };
  if (operation.kind === "aggregate" && !fragment.byDevice)
    return { named: series, plan: () => seriesPlan(context, operation, series, list) };
  return { named: series, plan: () => listedDevicesPlan(context, operation, list) };
}

/** The coordinator can skip series of unsuitable types only before the first message. */
async function checkHeldTypes(
  context: ReplicaContext,
  { shapeOf }: Pick<ReplicaPlan, "shapeOf">,
  read: FoundDevices | readonly ResolvedSeries[],
): Promise<void> {
  const { pacer } = context;
  for (const part of "kinds" in read ? read.kinds : await byDevice(pacer, read)) {
    if (pacer.isDue) await pacer.pace();
    shapeOf("device" in part ? kindOfDevice(context, part.series) : part);
  }
}

/** GROUP BY LEVEL names only the series that determine its columns: the first of each level name, type and patterns. */
async function firstOfEachLevel(
  { fragment, budget, pacer }: ReplicaContext,
  series: readonly ResolvedSeries[],
  levels: readonly number[],
): Promise<readonly ResolvedSeries[]> {
  const firsts = new Map<string, ResolvedSeries>();
  for (const { device, series: ofDevice } of runsOfDevices(series)) {
    const place = levelOfDevice(device, levels);
    for (const one of ofDevice) {
      if (pacer.isDue) await pacer.pace();
      const key = `${one.tags ?? place}.${one.measurement} ${one.type} ${one.patterns.join()}`;
      if (firsts.has(key)) continue;
      budget.reserve(columnBytes(fragment));
      firsts.set(key, one);
    }
  }
  return Array.from(firsts.values());
}

/** Adds the series that the filter of each device reads. */
function kindOfDevice({ fragment, reader }: ReplicaContext, series: readonly ResolvedSeries[]): DeviceKind {
  if (fragment.predicate === undefined && fragment.held === undefined) return kindOf(series);
  const { device } = series[0] as ResolvedSeries;
  return kindOf(withFilterSeries({ device, series }, fragment, reader), series.length);
}

/** Presents all series as one device. */
function alignedList(fragment: Fragment, series: readonly ResolvedSeries[], selectsAll = false): DeviceList {
  const selected = selectsAll ? series : series.filter((one) => isSelected(one, fragment));
  const isFiltered = !selectsAll && fragment.predicate !== undefined;
  const all = isFiltered ? [...selected, ...series.filter((one) => !isSelected(one, fragment))] : selected;
  if (all[0] === undefined) return { paths: [], kinds: [] };
  return { paths: [all[0].device], kinds: [kindOf(all, selected.length)] };
}

function partitionByDevice({ paths, ids, kinds }: DeviceList, encoder: Encoder): PartitionedList {
  return {
    paths,
    ids,
    kinds,
    partitionOf: rowNumbers(0, paths.length),
    starts: rowNumbers(0, paths.length + 1),
    encoder,
  };
}

/** Returns a function that calls `plan` once for all kinds with the same series. */
function shapeCache(plan: (kind: DeviceKind) => PlannedShape): ReplicaPlan["shapeOf"] {
  const byKind = new WeakMap<DeviceKind, PlannedShape>();
  const bySeries = new Map<string, PlannedShape>();
  let recentKind: DeviceKind | undefined;
  let recent: PlannedShape | undefined;
  const find = (kind: DeviceKind): PlannedShape => {
    if (recent !== undefined && haveSameSeries(kind, recent)) return recent;
    // Most queries have one shape, and need no key.
    if (recent === undefined) return plan(kind);
    if (bySeries.size === 0) bySeries.set(seriesKeyOf(recent), recent);
    const key = seriesKeyOf(kind);
    const shape = bySeries.get(key) ?? plan(kind);
    bySeries.set(key, shape);
    return shape;
  };
  return (kind) => {
    if (kind !== recentKind) {
      const known = byKind.get(kind);
      recent = known ?? find(kind);
      recentKind = kind;
      if (known === undefined) byKind.set(kind, recent);
    }
    return recent as PlannedShape;
  };
}

function seriesKeyOf({ series, selected, stored }: DeviceKind): string {
  return JSON.stringify([selected, series.map(measurementKey), stored.map(({ measurement }) => measurement)]);
}

function haveSameSeries(a: DeviceKind, b: DeviceKind): boolean {
  if (a.selected !== b.selected || a.series.length !== b.series.length) return false;
  return a.series.every(({ measurement, type, patterns }, at) => {
    const other = b.series[at] as ResolvedSeries;
    const hasSameNames = measurement === other.measurement && a.stored[at]?.measurement === b.stored[at]?.measurement;
    const hasSamePatterns =
      patterns.length === other.patterns.length && patterns.every((pattern, i) => pattern === other.patterns[i]);
    return hasSameNames && type === other.type && hasSamePatterns;
  });
}

/** Returns a function for the aggregates of a kind. FROM may list thousands of devices, with items for each. */
function aggregatesOf(items: readonly AggregateItem[], isPartial: boolean): (kind: DeviceKind) => AggregateColumn[] {
  const ofPatterns = Map.groupBy(items.keys(), (at) => items[at]?.pattern);
  return ({ series }) => {
    const patterns = new Set(series.flatMap((one) => one.patterns));
    const positions = Array.from(patterns).flatMap((pattern) => ofPatterns.get(pattern) ?? []);
    const own = positions.sort((a, b) => a - b).map((at) => items[at] as AggregateItem);
    return aggregateColumns(own, series, isPartial);
  };
}

/** Gives a shape a column for each of its aggregates, or without them for each selected series. */
function withOwnColumns(shape: Shape, aggregates?: readonly AggregateColumn[]): PlannedShape {
  const layout = (aggregates ?? shape.series.slice(0, shape.selected)).map(({ type }) => type);
  return {
    ...shape,
    aggregates: aggregates ?? [],
    layout,
    outputs: layout.map((_, at) => ({ column: at, source: at })),
  };
}

/** What the plans of `raw` and `aggregate` have in common. */
function basePlan(context: ReplicaContext, operation: RawOperation | AggregateOperation): Omit<ReplicaPlan, "list"> {
  const { fragment } = context;
  const isRaw = operation.kind === "raw";
  const keepsEmptyWindows = fragment.pathTags?.rowMarker === undefined;
  const aggregates = isRaw ? undefined : aggregatesOf(operation.items, operation.levels !== undefined);
  return {
    shapeOf: shapeCache((kind) => {
      const shape = withOwnColumns(compileShape(context, kind, fragment.predicate), aggregates?.(kind));
      return { ...shape, held: heldInputsOf(fragment, kind.series, shape.aggregates) };
    }),
    aggregation: isRaw ? undefined : { grid: gridOf(fragment), keepsEmptyWindows, pivot: undefined },
    maxPartitionRows: isRaw ? operation.offset + (operation.limit ?? UNLIMITED) : UNLIMITED,
    maxRows: UNLIMITED,
    needsOnlyLast: false,
  };
}

/** Raw rows with a column for each series. */
function alignedRowsPlan(
  context: ReplicaContext,
  operation: RawOperation,
  series: readonly ResolvedSeries[],
): ReplicaPlan {
  const { fragment } = context;
  const predicate = operation.filter === "later" ? undefined : fragment.predicate;
  const filtersDevices = predicate !== undefined && filtersEachDevice(fragment);
  const list = alignedList(fragment, series, operation.filter === "later" || filtersDevices);
  const filteredDevice = (own: readonly ResolvedSeries[]): Shape =>
    compileShape(context, kindOfDevice(context, own), predicate);
  const shapeOf = shapeCache((kind) => {
    if (!filtersDevices) return withOwnColumns(compileShape(context, kind, predicate));
    if (isOneDevice(series)) return withOwnColumns(filteredDevice(series));
    return withOwnColumns(compileShape(context, kind, undefined, filteredDevice));
  });
  const encoder = new RowsEncoder(fragment, () => shapeOf(list.kinds[0] as DeviceKind));
  return { ...basePlan(context, operation), shapeOf, list: partitionByDevice(list, encoder) };
}

/** ALIGN BY DEVICE for a coordinator that has the list of all series. */
function listedDevicesPlan(
  context: ReplicaContext,
  operation: RawOperation | AggregateOperation,
  list: DeviceList,
): ReplicaPlan {
  const plan = basePlan(context, operation);
  const encoder = new RowsEncoder(context.fragment, (device) => plan.shapeOf(list.kinds[device] as DeviceKind));
  return { ...plan, list: partitionByDevice(list, encoder) };
}

/** ALIGN BY DEVICE over any number of devices. */
function streamedDevicesPlan(
  context: ReplicaContext,
  operation: RawOperation | AggregateOperation,
  found: FoundDevices,
): ReplicaPlan {
  const plan = basePlan(context, operation);
  const partitioned = (list: DeviceList): PartitionedList => {
    const shapeOf = (device: number): PlannedShape => plan.shapeOf(list.kinds[device] as DeviceKind);
    return partitionByDevice(list, new DevicesEncoder(context.fragment, list.paths, shapeOf));
  };
  async function* later(): AsyncGenerator<PartitionedList, undefined> {
    for await (const list of laterLists(context, found)) yield partitioned(list);
  }
  return {
    ...plan,
    list: partitioned(found.first),
    laterLists: found.hasMore ? later() : undefined,
    maxRows: plan.maxPartitionRows,
  };
}

/** A row for each window, with these columns. */
function pivotedPlan(
  { fragment }: ReplicaContext,
  plan: Omit<ReplicaPlan, "list">,
  { paths, ids, kinds }: DeviceList,
  aggregates: readonly AggregateColumn[],
  pivot: Omit<Pivot, "layout">,
): ReplicaPlan {
  const layout = aggregates.map(({ type }) => type);
  const encoder = new RowsEncoder(fragment, () => ({ layout, aggregates }));
  const list = { paths, ids, kinds, partitionOf: new Uint32Array(paths.length), starts: [0, paths.length], encoder };
  const aggregation = plan.aggregation && { ...plan.aggregation, pivot: { ...pivot, layout } };
  return { ...plan, aggregation, list: layout.length === 0 ? undefined : list };
}

/** A column for each aggregate of each series. */
function seriesPlan(
  context: ReplicaContext,
  operation: AggregateOperation,
  series: readonly ResolvedSeries[],
  list: DeviceList,
): ReplicaPlan {
  const plan = basePlan(context, operation);
  const columns = aggregateColumns(operation.items, series, false);
  const ofSeries = Map.groupBy(columns.keys(), (at) => series[(columns[at] as AggregateColumn).series]);
  const columnsOf = (kind: DeviceKind): number[] =>
    plan.shapeOf(kind).aggregates.map(({ name, item, series: at }) => {
      return (
        ofSeries
          .get(kind.series[at])
          ?.find((column) => columns[column]?.name === name && columns[column].item === item) ?? -1
      );
    });
  return pivotedPlan(context, plan, list, columns, { columnsOf, allLists: undefined });
}

/** GROUP BY LEVEL or TAGS: a column for each partial aggregate of each level name. */
function levelsPlan(
  context: ReplicaContext,
  operation: AggregateOperation & { readonly levels: readonly number[] },
  read: FoundDevices | readonly ResolvedSeries[],
  named: readonly ResolvedSeries[],
): ReplicaPlan {
  const { items, levels } = operation;
  const together = items.find(({ name }) => needsAllPoints(name));
  if (together !== undefined)
    throw new RingtideError("UNSUPPORTED", `GROUP BY LEVEL does not support ${together.name} across several series`);
  const plan = basePlan(context, operation);
  const parts = aggregateColumns(items, named, true);
  const merged = levelColumns(keyedColumns(parts, named, levels));
  const places = new Map(merged.map(({ item, aggregate, key }, at) => [columnKey(item, aggregate, key), at]));
  const columnsOf = (kind: DeviceKind): number[] =>
    keyedColumns(plan.shapeOf(kind).aggregates, kind.series, levels).map(({ item, aggregate, key, type }) => {
      // A series that was created after the query began may have no column, or a type that does not fit in it.
      const column = places.get(columnKey(item, aggregate, key)) ?? -1;
      const columnType = merged[column]?.type;
      return columnType !== undefined && commonType(columnType, type) === columnType ? column : -1;
    });
  // The first series of a column represents all of them.
  const columns = merged.map(({ sources, type }) => ({ ...(parts[sources[0] as number] as AggregateColumn), type }));
  const list = "kinds" in read ? read.first : alignedList(context.fragment, read);
  const allLists = "kinds" in read && read.hasMore ? () => deviceLists(context, read) : undefined;
  return pivotedPlan(context, plan, list, columns, {
    columnsOf,
    allLists,
    beforeConversion: (values, at) => recordLargeIntegers(values, merged[at], context.findings),
  });
}

/** ALIGN BY TAGS: all devices have the same columns, and only windows with points have a row. */
function* selectSets(context: ReplicaContext, operation: SetsOperation): Steps<Selection> {
  const { fragment } = context;
  const { items, windows, maxRows = UNLIMITED } = operation;
  const together = items.find(({ name }) => name !== undefined && needsAllPoints(name));
  if (together !== undefined)
    throw new RingtideError("UNSUPPORTED", `replicas cannot merge ${together.name} by tag set`);
  const members = yield* waitFor(findMembers(context, operation));
  const named = fragment.resumed?.series ?? namedSeries(members, operation);
  const columns = SetLayout.of(items, named);
  const layout = columns.columns.map(({ type }) => type);
  const hasPartials = items[0]?.name !== undefined;
  const sendsZeros = operation.isForTagGroups === true && items.some(({ name }) => name === "count");
  const outputsOf = setOutputsOf(columns, items);
  const beforeConversion = (values: Column, at: number): void =>
    recordLargeIntegers(values, columns.columns[at], context.findings);
  const shapeOf = shapeCache((kind) => {
    const { aggregates, outputs } = outputsOf(kind);
    const { series, selected, stored, filter, aligned } = compileShape(context, kind, fragment.predicate);
    const held = heldInputsOf(fragment, series, hasPartials ? aggregates : undefined);
    return {
      series,
      selected,
      stored,
      filter,
      aligned,
      aggregates,
      layout,
      outputs,
      sendsZeros,
      beforeConversion,
      held,
    };
  });
  // The coordinator can skip series of unsuitable types only before the first message.
  for (const kind of members.distinctKinds) {
    yield;
    shapeOf(kind);
  }

  const list: PartitionedList = {
    paths: members.paths,
    ids: members.ids,
    kinds: members.kinds,
    partitionOf: members.setOf,
    starts: members.starts,
    tagOf: (device, key) => tagOfMember(members, device, key),
    encoder: new SetsEncoder(operation, members, layout, context),
  };
  const isLast = hasPartials
    ? windows === undefined && items.every(({ name }) => name === "last_value" || name === "max_time")
    : fragment.descending && maxRows === 1;
  const plan: ReplicaPlan = {
    list,
    shapeOf,
    aggregation: hasPartials ? { grid: gridOf(fragment), keepsEmptyWindows: sendsZeros, pivot: undefined } : undefined,
    maxPartitionRows: maxRows,
    maxRows: UNLIMITED,
    needsOnlyLast: isLast && fragment.predicate === undefined && fragment.held === undefined,
  };
  return { named, seriesCount: members.seriesCount, plan: () => plan };
}

type SetOutputs = Pick<PlannedShape, "aggregates" | "outputs">;

/** What each layout was last asked for. It stands for its items, and the next query usually reads the same kind of device. */
const RECENT_OUTPUTS = new WeakMap<SetLayout, { readonly kind: DeviceKind; readonly outputs: SetOutputs }>();
/** The cache of layouts does not count these entries, so they must be small. */
const MAX_RECENT_SERIES = 16;

/** Returns a function for what a kind of device contributes to the columns of tag sets. */
function setOutputsOf(columns: SetLayout, items: readonly SetItem[]): (kind: DeviceKind) => SetOutputs {
  let partialsOf: ((kind: DeviceKind) => AggregateColumn[]) | undefined;
  return (kind) => {
    const recent = RECENT_OUTPUTS.get(columns);
    if (recent !== undefined && haveSameSeries(kind, recent.kind)) return recent.outputs;
    if (items[0]?.name !== undefined) partialsOf ??= aggregatesOf(items as readonly AggregateItem[], true);
    const outputs = placeOutputs(columns, kind, partialsOf?.(kind));
    if (kind.series.length <= MAX_RECENT_SERIES) RECENT_OUTPUTS.set(columns, { kind, outputs });
    return outputs;
  };
}

/** Without `partials`, the outputs are the series themselves. */
function placeOutputs(
  columns: SetLayout,
  kind: DeviceKind,
  partials: readonly AggregateColumn[] | undefined,
): SetOutputs {
  // A count travels as DOUBLE, which needs no bigint for each window.
  const aggregates = partials?.map((one) => (one.name === "count" ? { ...one, type: DataType.DOUBLE } : one)) ?? [];
  const sources = new Map<number, number>();
  if (partials === undefined)
    for (const { column, series } of columns.inputsOf(kind.series)) sources.set(column, series);
  for (const [at, { item, name, series }] of aggregates.entries()) {
    const { measurement } = kind.series[series] as ResolvedSeries;
    sources.set(columns.placeOf({ item, aggregate: name, measurement }), at);
  }
  // A series that was created after the query began may have no column.
  sources.delete(-1);
  const outputs = Array.from(sources, ([column, source]) => ({ column, source })).sort((a, b) => a.column - b.column);
  return { aggregates, outputs };
}
