import { type BrokenRule, type Pacer, PathPattern, RingtideError, splitSeries } from "@ringtide/common";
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
import { isErrorOfTarget, type SkippedTargets } from "./skipped-targets.ts";

/** A series that receives the values of one column (of one device or tag set, with ALIGN BY). */
export interface Target {
  /** The key of its partition, such as the device or the tag set. */
  readonly sourceDevice: string | undefined;
  readonly column: SourcedColumn;
  /** The index of the column in a partition. */
  readonly place: number;
  /** The path as named by INTO. */
  readonly path: string;
  readonly device: string;
  /** Taken from the path, and replaced if that turns out to be an alias. */
  measurement: string;
  readonly isAligned: boolean;
  /** The column's type, replaced if the series turns out to have another one, or is widened. */
  type: ResultColumn["type"];
  /** Points whose writes were acknowledged. */
  written: number;
  /** Restricts the target to the rows in [start, end). Default: all rows. */
  range?: { readonly start: bigint; readonly end: bigint } | undefined;
  /** If the rows name the targets, the entry that sums up all targets of the column. */
  readonly total?: Target;
  /** In such an entry, the number of series that were written. */
  series?: number;
  /** For a target that is not kept in memory, `counts[slot]` keeps `written`. */
  readonly counts?: Uint32Array;
  readonly slot?: number;
}

/** Describes the targets whose columns exist, without listing them. */
export class TargetSummary {
  count = 0;
  /** How many of them passed their checks. */
  writable = 0;
  readonly firstPaths: string[] = [];

  add(targets: readonly Target[], skipped: SkippedTargets): this {
    for (const target of targets) {
      if (target.column.isMissing) continue;
      if (this.count++ < NAMED_PATHS) this.firstPaths.push(target.path);
      if (!skipped.has(target)) this.writable++;
    }
    return this;
  }
}

const NAMED_PATHS = 5;

export type RangeOf = (target: Pick<Target, "sourceDevice" | "column">) => Target["range"];

/** The memory charged per target, for its names and its row in the result. */
export const TARGET_BYTES = 512;
export const TOO_MANY_TARGETS = "INTO has too many targets";

type Source = Pick<Target, "sourceDevice" | "column" | "place">;

/** Builds the target of one source. Throws if the placeholders give no valid path for it. */
type Match = () => Target;

function semantic(message: string, details: BrokenRule): RingtideError {
  return new RingtideError("SQL_SEMANTIC", message, { details });
}

export function namedTwice(path: string): RingtideError {
  return semantic(`INTO names ${path} twice: each column needs a series of its own`, { rule: "intoDuplicateTarget" });
}

export interface ListedInto extends SelectIntoStatement {
  /** True if a missing series gives an empty column. */
  readonly keepsMissing: boolean;
}

/** Returns the targets in device and column order. Throws SQL_SEMANTIC if INTO has too few or too many. */
export async function targetsOf(
  statement: ListedInto,
  sources: ResultSources,
  pacer: Pacer,
  skipped: SkippedTargets,
): Promise<readonly Target[]> {
  const targets = new Map<string, Target>();
  const aligned = new Map<string, boolean>();
  for (const match of matched(statement, sources)) {
    if (pacer.isDue) await pacer.pace();
    const target = validTarget(match, skipped);
    // FILL could give an empty column values, and with them a type that its source never had.
    if (target === undefined || (target.column.isMissing && statement.keepsMissing)) continue;
    const { path, device, isAligned } = target;
    // Nothing tells which source the earlier points came from, so neither is written.
    if (targets.has(path)) {
      skipped.add(targets.get(path), namedTwice(path));
      continue;
    }
    if (aligned.get(device) === !isAligned)
      throw semantic(`INTO names ${device} both with and without ALIGNED`, { rule: "intoMixedAlignment" });
    targets.set(path, target);
    aligned.set(device, isAligned);
  }
  return [...targets.values()];
}

/** Returns the error of `targetsOf` if INTO has too few or too many targets. */
export function countErrorOf(statement: ListedInto, sources: ResultSources): RingtideError | undefined {
  try {
    // The counts are checked before the first match.
    matched(statement, sources)[Symbol.iterator]().next();
    return undefined;
  } catch (error) {
    if (error instanceof RingtideError) return error;
    throw error;
  }
}

function validTarget(match: Match, skipped: SkippedTargets): Target | undefined {
  try {
    return match();
  } catch (error) {
    if (!isErrorOfTarget(error)) throw error;
    skipped.add(undefined, error);
    return undefined;
  }
}

function matched({ select, into, keepsMissing }: ListedInto, { columns, devices }: ResultSources): Iterable<Match> {
  if (columns.length === 0 && keepsMissing) return [];
  if (into.form === "series") {
    const from = nodesOfTarget(select.from[0]?.text ?? "root");
    return ofSeries(into.series, into.isAligned, columns, from);
  }
  if (columns.length === 0 || devices?.length === 0) return [];
  if (devices === undefined) return byTime(into.devices, columns, keepsMissing);
  const isReversed = select.orderBy?.find(({ expression }) => isDevice(expression))?.descending === true;
  // A device that FROM names keeps its position after its series have expired.
  const named = keepsMissing ? select.from.map(({ text }) => text).filter((text) => new PathPattern(text).isExact) : [];
  const all =
    named.length > 0 && devices.length < into.devices.length ? [...new Set([...devices, ...named])].sort() : devices;
  return byDevice(into.devices, columns, isReversed ? all.toReversed() : all);
}

/** A single series with placeholders applies to all columns. */
function* ofSeries(
  series: readonly (readonly string[])[],
  isAligned: boolean,
  columns: readonly SourcedColumn[],
  from: readonly string[],
): Generator<Match> {
  const [first = []] = series;
  const hasWildcards = from.some((node) => node.includes("*"));
  const isForAll = series.length === 1 && first.some(hasPlaceholder) && (hasWildcards || columns.length === 0);
  if (!isForAll && series.length !== columns.length)
    throw semantic(`INTO names ${series.length} series, but the query has ${columns.length} columns`, {
      rule: "intoSeriesCount",
    });
  for (const [place, column] of columns.entries()) {
    const source = hasWildcards ? seriesOf(column) : from;
    yield () =>
      targetAt({ sourceDevice: undefined, column, place }, filledNodes(series[place] ?? first, source), isAligned);
  }
}

/** With `isLenient`, a single target such as `root.b.::(mean)` also serves the devices that have appeared since. */
function* byTime(
  items: readonly IntoDevice[],
  columns: readonly SourcedColumn[],
  isLenient: boolean,
): Generator<Match> {
  const named = items.flatMap((item) => item.measurements.map((name) => ({ item, name })));
  const hasPlaceholders = named.some(({ name }) => hasPlaceholder(name));
  if (hasPlaceholders && named.length !== 1 && named.length !== columns.length)
    throw semantic(`INTO is ambiguous: it names ${named.length} targets for ${columns.length} columns`, {
      rule: "intoAmbiguous",
    });
  const isForAll = isLenient && named.length === 1 && items.some(({ device }) => device.some(hasPlaceholder));
  if (!hasPlaceholders && !isForAll) requireCount(named.length, columns.length);
  for (const [place, column] of columns.entries()) {
    const { item, name } = named[place % named.length] as (typeof named)[number];
    yield () => targetOf({ sourceDevice: undefined, column, place }, item, name, seriesOf(column));
  }
}

function* byDevice(
  items: readonly IntoDevice[],
  columns: readonly SourcedColumn[],
  devices: readonly string[],
): Generator<Match> {
  const isForAll = items.some(({ device }) => device.some(hasPlaceholder));
  if (!isForAll && items.length !== devices.length)
    throw semantic(`INTO names ${items.length} devices, but the query found ${devices.length}`, {
      rule: "intoDeviceCount",
    });
  for (const [number, sourceDevice] of devices.entries()) {
    const item = items[isForAll ? 0 : number] as IntoDevice;
    const { measurements } = item;
    if (!measurements.some(hasPlaceholder)) requireCount(measurements.length, columns.length);
    const device = nodesOfTarget(sourceDevice);
    for (const [at, column] of columns.entries()) {
      const name = measurements[at % measurements.length] as string;
      yield () => targetOf({ sourceDevice, column, place: at }, item, name, [...device, column.series]);
    }
  }
}

export function requireCount(named: number, columns: number, advice = ""): void {
  if (named !== columns)
    throw semantic(`INTO names ${named} measurements for ${columns} columns${advice}`, {
      rule: "intoMeasurementCount",
    });
}

function seriesOf({ series }: SourcedColumn): readonly string[] {
  return nodesOfTarget(series);
}

/** `series` is the source series, split into nodes. */
function targetOf(source: Source, { device, isAligned }: IntoDevice, name: string, series: readonly string[]): Target {
  const measurement = name === SAME ? (series.at(-1) ?? "") : filledNode(name, series);
  return targetAt(source, [...filledNodes(device, series.slice(0, -1)), measurement], isAligned);
}

function targetAt(source: Source, nodes: readonly string[], isAligned: boolean): Target {
  const path = nodes.join(".");
  return { ...source, path, ...splitSeries(path), isAligned, type: source.column.type, written: 0 };
}

/** Estimates the memory of the targets, whose names are about as long as those of their sources. */
export function bytesOfTargets({ columns, devices = [""] }: ResultSources): number {
  const ofColumns = columns.reduce((sum, { series }) => sum + TARGET_BYTES + series.length, 0);
  return devices.reduce((sum, device) => sum + ofColumns + columns.length * device.length, 0);
}
