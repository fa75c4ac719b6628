import { assert } from "@ringtide/common";
import { entryOf, type RowWindows } from "@ringtide/sql";
import { type ColumnBatch, emptyColumn } from "@ringtide/tsfile";
import type { AggregateStep, ResolvedSeries, RowColumn, Rows } from "../model.ts";
import type { WindowSpec } from "../window-spec.ts";
import type { AskedRun } from "./asked-run.ts";
import { collectedColumns, inputOf } from "./collected-columns.ts";
import { noBatches, projected } from "./columns.ts";
import { type DeviceStart, ofEachDevice } from "./devices.ts";
import { placeOfDecider, windowsByRows } from "./row-windows.ts";
import { windowsOfRows } from "./windows-of-rows.ts";

/** Aggregates computed columns, per device with ALIGN BY DEVICE. */
export function aggregateComputed(rows: Rows, step: AggregateStep, run: AskedRun): Rows {
  const device = run.source.byDevice ? rows.columns[0] : undefined;
  const read = rows.columns.filter((column) => column !== device);
  const places = read.map((column) => rows.columns.indexOf(column));
  const inputs = [...read, ...collectedColumns(step.items, read)];
  const ofBatches = (batches: AsyncGenerator<ColumnBatch>) => windowsOfInputs(inputs, batches, step, run);
  const { columns, picked } = arranged(step, inputs, ofBatches(noBatches()).columns);
  const hasTime = step.windows !== undefined;
  const aggregate = (batches: AsyncGenerator<ColumnBatch>) =>
    projected(ofBatches(projected(batches, places, true)).batches, picked, hasTime);
  if (device === undefined) return { columns, batches: aggregate(rows.batches) };
  const ofDevice = (batches: AsyncGenerator<ColumnBatch>, { series }: DeviceStart) => {
    const found = new Map(series.map(({ measurement, patterns }) => [measurement, patterns]));
    // The device has an operand only if one of the item's own patterns matched it. The name is not enough: it may be
    // an alias that another item selected, and `*` does not match aliases.
    const isFound = ({ item, key }: Pick<RowColumn, "item" | "key">) =>
      run.source.items[item]?.patterns.some((pattern) => found.get(key)?.includes(pattern)) === true;
    const has = ({ operands = [] }: RowColumn) => operands.some(isFound);
    // An expression of only times and constants has a value for every device.
    const isThere = columns.map((column) => column.operands?.length === 0 || has(column));
    return columns.some(has) ? withoutOthers(aggregate(batches), isThere) : noBatches();
  };
  return { ...rows, columns: [device, ...columns], batches: ofEachDevice(rows, ofDevice) };
}

/** Sets a column to null, even a count, if the device has none of its series. */
async function* withoutOthers(
  batches: AsyncIterable<ColumnBatch>,
  isThere: readonly boolean[],
): AsyncGenerator<ColumnBatch> {
  for await (const { rows, times, columns } of batches)
    yield {
      ...{ rows, times },
      columns: columns.map((column, at) => (isThere[at] === true ? column : emptyColumn(column.type, rows))),
    };
}

function windowsOfInputs(
  inputs: readonly RowColumn[],
  batches: AsyncGenerator<ColumnBatch>,
  { items, windows, decider, descending }: AggregateStep,
  run: AskedRun,
): Rows {
  const rows = { columns: inputs.map((column) => ({ ...column, series: asSeries(column) })), batches };
  const functions = items.map((aggregate, item) => ({ name: aggregate.name, pattern: inputOf(aggregate, item), item }));
  if (windows !== undefined && isOfRows(windows))
    return windowsByRows(rows, { windows, decider: placeOfDecider(inputs, windows, decider), items: functions }, run);
  return windowsOfRows(rows, { kind: "windows", items: functions, windows, levels: undefined, descending }, run);
}

function isOfRows(windows: WindowSpec | RowWindows): windows is RowWindows {
  return windows.kind !== "regular" && windows.kind !== "listed";
}

/** Presents a column as a series, because aggregates find their inputs by series. */
function asSeries({ key, type, item }: RowColumn): ResolvedSeries {
  return { path: key, device: "", measurement: key, type, patterns: [item] };
}

/** Returns the columns in item order, and their indexes in `found`. */
function arranged(
  { items }: AggregateStep,
  inputs: readonly RowColumn[],
  found: readonly RowColumn[],
): { readonly columns: readonly RowColumn[]; readonly picked: readonly number[] } {
  const places = new Map(found.map(({ aggregate, key }, at) => [`${aggregate} ${key}`, at]));
  const columns: RowColumn[] = [];
  const picked: number[] = [];
  for (const [item, one] of items.entries()) {
    const { name: aggregate, called } = one;
    const input = inputOf(one, item);
    const takesType = entryOf(aggregate).result === "input";
    for (const column of inputs.filter((one) => one.item === input)) {
      const { key, prefix = 0, operands = [], collected } = column;
      const at = places.get(`${aggregate} ${key}`);
      const type = found[at ?? -1]?.type;
      assert(at !== undefined && type !== undefined, "each input has its aggregates");
      const made = collected?.inputs.flatMap((place) => inputs[place] ?? []) ?? [column];
      const isMissing = takesType && made.some((one) => one.isMissing === true);
      const result = { name: `${called}(${key})`, type, aggregate, item, key, prefix, operands, isMissing };
      // count_time(*) counts the rows of all series together, so none of them is its source.
      columns.push(aggregate === "count_time" ? { ...result, source: key } : result);
      picked.push(at);
    }
  }
  return { columns, picked };
}
