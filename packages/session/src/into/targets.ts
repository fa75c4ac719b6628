import { type BrokenRule, type Pacer, RingtideError, splitSeries } from "@ringtide/common";
import type { ResultColumn, ResultSources, SourcedColumn } from "@ringtide/query";
import {
  filledNode,
  filledNodes,
  hasPlaceholder,
  type IntoDevice,
  isDevice,
  nodesOfTarget,
  SAME,
  type SelectIntoStatement,
} from "@ringtide/sql";

/** A series that gets the values of one column; with ALIGN BY DEVICE, those of one device. */
export interface Target {
  readonly sourceDevice: string | undefined;
  readonly column: SourcedColumn;
  /** The place of the column in the batches. */
  readonly place: number;
  /** As INTO has it. */
  readonly path: string;
  readonly device: string;
  /** That of the path, until it turns out to be an alias. */
  measurement: string;
  readonly isAligned: boolean;
  /** That of the column, until the series turns out to have a wider one. */
  type: ResultColumn["type"];
  /** Points whose writes were answered. */
  written: number;
  /** It gets only the rows from `start` on and before `end`. Left out: all rows. */
  range?: { readonly start: bigint; readonly end: bigint };
}

/** Memory counted for a target: its names, and its row of the answer. */
export const TARGET_BYTES = 512;

type Source = Pick<Target, "sourceDevice" | "column" | "place">;

function semantic(message: string, details: BrokenRule): RingtideError {
  return new RingtideError("SQL_SEMANTIC", message, { details });
}

export function namedTwice(path: string): RingtideError {
  return semantic(`INTO names ${path} twice: each column needs a series of its own`, { rule: "intoDuplicateTarget" });
}

/** The targets in the order of devices and columns. SQL_SEMANTIC unless each column has one of its own. */
export async function targetsOf(
  statement: SelectIntoStatement,
  sources: ResultSources,
  pacer: Pacer,
): Promise<readonly Target[]> {
  const targets = new Map<string, Target>();
  const aligned = new Map<string, boolean>();
  for (const target of matched(statement, sources)) {
    if (pacer.isDue) await pacer.pace();
    const { path, device, isAligned } = target;
    if (targets.has(path)) throw namedTwice(path);
    if (aligned.get(device) === !isAligned)
      throw semantic(`INTO names ${device} with ALIGNED and without`, { rule: "intoMixedAlignment" });
    targets.set(path, target);
    aligned.set(device, isAligned);
  }
  return [...targets.values()];
}

function matched({ select, into }: SelectIntoStatement, { columns, devices }: ResultSources): Iterable<Target> {
  if (into.form === "series") {
    const from = nodesOfTarget(select.from[0]?.text ?? "root");
    return ofSeries(into.series, into.isAligned, columns, from);
  }
  if (columns.length === 0 || devices?.length === 0) return [];
  if (devices === undefined) return byTime(into.devices, columns);
  const isReversed = select.orderBy?.find(({ expression }) => isDevice(expression))?.descending === true;
  return byDevice(into.devices, columns, isReversed ? devices.toReversed() : devices);
}

/** One series with placeholders serves all columns. */
function* ofSeries(
  series: readonly (readonly string[])[],
  isAligned: boolean,
  columns: readonly SourcedColumn[],
  from: readonly string[],
): Generator<Target> {
  const [first = []] = series;
  const hasWildcards = from.some((node) => node.includes("*"));
  const isForAll = series.length === 1 && first.some(hasPlaceholder) && (hasWildcards || columns.length === 0);
  if (!isForAll && series.length !== columns.length)
    throw semantic(`INTO names ${series.length} series for ${columns.length} items that were found`, {
      rule: "intoSeriesCount",
    });
  for (const [place, column] of columns.entries()) {
    const nodes = filledNodes(series[place] ?? first, hasWildcards ? seriesOf(column) : from);
    yield targetAt({ sourceDevice: undefined, column, place }, nodes, isAligned);
  }
}

function* byTime(items: readonly IntoDevice[], columns: readonly SourcedColumn[]): Generator<Target> {
  const named = items.flatMap((item) => item.measurements.map((name) => ({ item, name })));
  const hasPlaceholders = named.some(({ name }) => hasPlaceholder(name));
  if (hasPlaceholders && named.length !== 1 && named.length !== columns.length)
    throw semantic(`INTO does not tell which column goes where: ${columns.length} columns, ${named.length} targets`, {
      rule: "intoAmbiguous",
    });
  if (!hasPlaceholders) requireCount(named.length, columns.length);
  for (const [place, column] of columns.entries()) {
    const { item, name } = named[place % named.length] as (typeof named)[number];
    yield targetOf({ sourceDevice: undefined, column, place }, item, name, seriesOf(column));
  }
}

function* byDevice(
  items: readonly IntoDevice[],
  columns: readonly SourcedColumn[],
  devices: readonly string[],
): Generator<Target> {
  const isForAll = items.some(({ device }) => device.some(hasPlaceholder));
  if (!isForAll && items.length !== devices.length)
    throw semantic(`INTO names ${items.length} devices for ${devices.length} that were found`, {
      rule: "intoDeviceCount",
    });
  for (const [number, sourceDevice] of devices.entries()) {
    const item = items[isForAll ? 0 : number] as IntoDevice;
    const { measurements } = item;
    if (!measurements.some(hasPlaceholder)) requireCount(measurements.length, columns.length);
    const device = nodesOfTarget(sourceDevice);
    for (const [at, column] of columns.entries()) {
      const name = measurements[at % measurements.length] as string;
      // The first column of the batches has the device.
      yield targetOf({ sourceDevice, column, place: at + 1 }, item, name, [...device, column.series]);
    }
  }
}

function requireCount(named: number, columns: number): void {
  if (named !== columns)
    throw semantic(`INTO names ${named} measurements for ${columns} columns`, { rule: "intoMeasurementCount" });
}

function seriesOf({ series }: SourcedColumn): readonly string[] {
  return nodesOfTarget(series);
}

/** `series` has the nodes of the series that the values come from. */
function targetOf(source: Source, { device, isAligned }: IntoDevice, name: string, series: readonly string[]): Target {
  const measurement = name === SAME ? (series.at(-1) ?? "") : filledNode(name, series);
  return targetAt(source, [...filledNodes(device, series.slice(0, -1)), measurement], isAligned);
}

function targetAt(source: Source, nodes: readonly string[], isAligned: boolean): Target {
  const path = nodes.join(".");
  return { ...source, path, ...splitSeries(path), isAligned, type: source.column.type, written: 0 };
}
