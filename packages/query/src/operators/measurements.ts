import { nameOfNode, RingtideError } from "@ringtide/common";
import { aggregateResultType } from "@ringtide/sql";
import {
  type Column,
  type ColumnBatch,
  castColumn,
  columnAt,
  commonType,
  DataType,
  emptyColumn,
  SeriesType,
  typeName,
} from "@ringtide/tsfile";
import type { QueryPacer } from "../budget.ts";
import { constantText } from "../columns.ts";
import { nameOfItem } from "../expressions/name.ts";
import type {
  DevicePart,
  DeviceRows,
  MergedRun,
  PlannedItem,
  ResolvedSeries,
  RowColumn,
  Rows,
  Step,
} from "../model.ts";
import { type PartitionedBatch, PartitionList } from "../partitions.ts";
import { isExact } from "../series.ts";
import { aggregateColumns, ownerOf, SentColumns } from "./aggregate-columns.ts";
import { checkAlias, noRows, typeOfMissing } from "./columns.ts";
import { recordLargeIntegers } from "./common-type.ts";
import type { StepContext } from "./context.ts";
import { joinRuns, MAX_ROWS } from "./merge.ts";

type MeasurementsStep = Extract<Step, { kind: "measurements" }>;

/** Matches the path node that the parser creates for a string literal in SELECT; see `Syntax.selectsTexts`. */
const TEXT_AS_NAME = /^"'.*'"$/s;

/** If `constant` is set, every row has that text. With `isOfOneType`, values of narrower types have other columns. */
type MeasurementColumn = RowColumn & { readonly constant?: string; readonly isOfOneType?: true };

/** Implements ALIGN BY DEVICE: a partition for each device, with a column per measurement of each item. */
export async function alignMeasurements(
  rows: Rows,
  step: MeasurementsStep,
  run: StepContext,
  mixesDevices: boolean,
): Promise<Rows> {
  const { devices: found = [] } = rows;
  const devices = step.ordersByFrom ? inOrderOfFrom(run.source.items, found) : found;
  if (devices.length === 0 && !run.source.rules.keepsColumns) return noRows();
  const columns = await (run.source.pathTags?.rowMarker === undefined ? columnsOf : columnsByType)(run, devices);
  const runs = rows.runs ?? listedRuns(run, devices);
  const project = (one: MergedRun, slice: ColumnBatch) => projectPart(run, one, slice, columns);
  // Joining a device that lacks nearly all columns copies its nulls. That is wasted if the result separates the devices.
  const staysApart = ({ part }: MergedRun) =>
    !mixesDevices && (part.columns ?? part.series).length * SPARSE_RATIO < columns.length;
  const options = {
    staysApart,
    maxRows: Math.min(MAX_ROWS, MAX_CELLS / (columns.length + 1)),
    listsSeries: step.listsSeries,
  };
  return { columns, batches: batchesOfDevices(runs, project, options, run.pacer), aligned: devices };
}

function inOrderOfFrom(items: readonly PlannedItem[], devices: readonly DeviceRows[]): readonly DeviceRows[] {
  const placeOf = (pattern: number) =>
    Math.min(...items.flatMap(({ patterns }) => (patterns.includes(pattern) ? [patterns.indexOf(pattern)] : [])));
  const ranks = new Map(
    devices.map((part) => [part, Math.min(...part.series.flatMap(({ patterns }) => patterns.map(placeOf)))]),
  );
  return devices.toSorted((a, b) => (ranks.get(a) ?? 0) - (ranks.get(b) ?? 0));
}

/**
 * Returns the measurements of each item, ordered by FROM prefix and then path. Throws SQL_SEMANTIC if a measurement has
 * types in different devices that cannot share a column.
 */
async function columnsOf(
  { source, pacer, inOrder }: StepContext,
  devices: readonly DeviceRows[],
): Promise<readonly MeasurementColumn[]> {
  const columns: MeasurementColumn[] = [];
  const widens = source.rules.mixedNumbers !== "refused";
  for (const [at, item] of source.items.entries()) {
    const seen = new Map<string, { type: SeriesType; path: string }>();
    const floats = new Set<string>();
    for (const pattern of item.patterns) {
      for (const { series } of devices) {
        if (pacer.isDue) await pacer.pace();
        for (const one of inOrder(series)) {
          if (!one.patterns.includes(pattern)) continue;
          const type = item.aggregate === undefined ? one.type : typeOfFunction(item, one);
          const known = seen.get(one.measurement) ?? { type, path: one.path };
          const common = commonType(known.type, type);
          if (common === undefined || (known.type !== type && !widens)) {
            throw new RingtideError(
              "SQL_SEMANTIC",
              `ALIGN BY DEVICE: ${known.path} is ${typeName(known.type)}, but ${one.path} is ${typeName(type)}`,
            );
          }
          seen.set(one.measurement, { type: common, path: known.path });
          if (type === DataType.FLOAT) floats.add(one.measurement);
        }
      }
    }
    const { aggregate, alias, text } = item;
    const isMissing = seen.size === 0;
    if (isMissing && aggregate === undefined && source.rules.hasConstantColumns && TEXT_AS_NAME.test(text)) {
      const constant = nameOfNode(text);
      columns.push({ name: alias ?? constant, aggregate, item: at, key: text, type: DataType.TEXT, constant });
      continue;
    }
    if (isMissing && (source.rules.keepsColumns || isExact(`root.x.${text}`)))
      seen.set(text, { type: typeOfMissing(item), path: "" });
    checkAlias(alias, seen.size);
    for (const [key, { type }] of seen)
      columns.push({
        name: alias ?? nameOfItem(item, key, source.rules),
        aggregate,
        item: at,
        key,
        type,
        isMissing,
        hasFloats: type === DataType.DOUBLE && floats.has(key),
      });
  }
  return columns;
}

/** With ALL AS, an item has a column for each of its types, so that no series is skipped or converted. */
async function columnsByType(
  { source, pacer }: StepContext,
  devices: readonly DeviceRows[],
): Promise<readonly MeasurementColumn[]> {
  const columns: MeasurementColumn[] = [];
  const byName = Map.groupBy(
    devices.flatMap(({ series }) => series),
    ({ measurement }) => measurement,
  );
  for (const [at, item] of source.items.entries()) {
    if (pacer.isDue) await pacer.pace();
    const { aggregate, text: key, alias: name = nameOfItem(item, key, source.rules) } = item;
    for (const type of new Set(byName.get(key)?.map((one) => typeOfFunction(item, one))))
      columns.push({ name, aggregate, item: at, key, type, isOfOneType: true });
  }
  return columns;
}

function typeOfFunction(item: PlannedItem, series: ResolvedSeries): SeriesType {
  const { aggregate } = item;
  const [column] =
    aggregate === undefined
      ? []
      : aggregateColumns([{ name: aggregate, pattern: 0, item: 0 }], [{ ...series, patterns: [0] }], false);
  return column?.type ?? series.type;
}

/** Presents the rows of devices that were all named in advance as runs. */
async function* listedRuns(
  { pacer }: StepContext,
  devices: readonly DeviceRows[],
): AsyncGenerator<readonly MergedRun[]> {
  for (const one of devices) {
    if (pacer.isDue) await pacer.pace();
    const { group, device, series } = one;
    let rows = await one.next();
    let columns: DevicePart["columns"];
    const runOf = (batch: ColumnBatch) => [
      { group, device, part: { series, columns, batch }, from: 0, rows: batch.rows },
    ];
    if (rows === undefined) yield runOf({ rows: 0, times: undefined, columns: [] });
    for (; rows !== undefined; rows = await one.next()) {
      // A replica that resumes a response names the columns again.
      columns = rows.columns ?? columns;
      yield runOf(rows.batch);
    }
  }
}

/** Returns a slice of a run's part with the columns of the result. A column that the part lacks is null. */
function projectPart(
  { source: { items }, findings }: StepContext,
  { group, part }: MergedRun,
  batch: ColumnBatch,
  columns: readonly MeasurementColumn[],
): ColumnBatch {
  const { series } = part;
  const sent = new SentColumns(group, part.columns ?? [], (at) => series[at]?.measurement ?? "");
  const positions = new Map(series.map(({ measurement }, at) => [measurement, at]));
  const blanks = new Map<SeriesType, Column>();
  const values = columns.map((column, likely): Column => {
    if (column.constant !== undefined) return constantText(column.constant, batch.rows);
    const at = positions.get(column.key) ?? -1;
    const one = series[at];
    const isSelected = one && items[column.item]?.patterns.some((pattern) => one.patterns.includes(pattern));
    // A device that was created during the query may have the measurement with another type.
    const type = one !== undefined && isSelected === true ? typeInColumn(column, one.type) : undefined;
    if (type === undefined || (column.isOfOneType ? type : commonType(column.type, type)) !== column.type) {
      const blank = blanks.get(column.type) ?? emptyColumn(column.type, batch.rows);
      blanks.set(column.type, blank);
      return blank;
    }
    const place =
      column.aggregate === undefined
        ? at
        : sent.placeOf({ ...column, type, item: ownerOf(column.item, column.aggregate) }, likely);
    const own = columnAt(batch, place);
    recordLargeIntegers(own, column, findings);
    return castColumn(own, typeName(column.type)) ?? own;
  });
  return { rows: batch.rows, times: batch.times, columns: values };
}

function typeInColumn({ aggregate }: MeasurementColumn, type: SeriesType): SeriesType {
  return aggregate === undefined ? type : SeriesType[aggregateResultType(aggregate, typeName(type))];
}

/** A batch of several devices has at most this many cells, counting the missing columns of each device. */
const MAX_CELLS = 65_536;
const SPARSE_RATIO = 16;

interface BatchOptions {
  readonly maxRows: number;
  readonly listsSeries: boolean;
  /** True for a run that must not be appended to the runs of another part. */
  readonly staysApart: (run: MergedRun) => boolean;
}

/** Joins the runs into batches with a partition for each device. */
async function* batchesOfDevices(
  merged: AsyncIterable<readonly MergedRun[]>,
  project: (run: MergedRun, rows: ColumnBatch) => ColumnBatch,
  { maxRows, listsSeries, staysApart }: BatchOptions,
  pacer: QueryPacer,
): AsyncGenerator<PartitionedBatch> {
  for await (const all of merged) {
    for (let at = 0; at < all.length; ) {
      if (pacer.isDue) await pacer.pace();
      const list = new PartitionList();
      const runs: MergedRun[] = [];
      for (; at < all.length; at++) {
        const run = all[at] as MergedRun;
        const [first] = runs;
        if (run.rows > 0 && first !== undefined) {
          if (list.rows + run.rows > maxRows) break;
          if (
            run.part !== first.part &&
            (staysApart(run) || run.part.batch.times?.base !== first.part.batch.times?.base)
          )
            break;
        }
        if (run.rows > 0) runs.push(run);
        list.add(run.device, list.rows + run.rows, listsSeries ? run.part.series : undefined);
      }
      if (list.partitions.length > 0) yield list.of(joinRuns(runs, project));
    }
  }
}
