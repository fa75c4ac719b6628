import type { PathPattern } from "@ringtide/common";
import {
  type DeviceFacts,
  type DeviceScanRequest,
  type EngineReader,
  matchAliases,
  type PieceRequest,
  type SchemaView,
  type Series,
  type SeriesPiece,
  type StatisticsRequest,
  type TagFilter,
} from "@ringtide/engine";
import type { ColumnBatch, Point } from "@ringtide/tsfile";
import { projectColumns } from "../columns.ts";
import { comparePaths, pathOf } from "../series.ts";
import { PassingReader } from "./passing-reader.ts";

/** Merges `others` into series that are in path order, without duplicates. */
export function* withOthers(sorted: Iterable<Series>, others: Iterable<Series>): Generator<Series> {
  const left = Array.from(others, (series) => ({ series, path: pathOf(series) }));
  left.sort((a, b) => comparePaths(b.path, a.path));
  for (const series of sorted) {
    for (let next = left.at(-1); next !== undefined && next.path <= pathOf(series); next = left.at(-1)) {
      left.pop();
      if (next.series.id !== series.id || next.series.measurement !== series.measurement) yield next.series;
    }
    yield series;
  }
  for (const { series } of left.reverse()) yield series;
}

/** `storedPath` is the real path of the series, if `measurement` is an alias. */
export type NamedSeries = Series & { readonly storedPath?: string };

/** A schema view in which a series that is requested by its alias has that alias as its measurement. */
class AliasSchema implements SchemaView {
  readonly #schema: SchemaView;
  /** Measurements by device and alias. An alias resolves to the same series for the whole query. */
  readonly #names = new Map<string, Map<string, string>>();

  constructor(schema: SchemaView) {
    this.#schema = schema;
  }

  get version(): symbol {
    return this.#schema.version;
  }

  grownSince(version: symbol): readonly string[] | undefined {
    return this.#schema.grownSince(version);
  }

  get seriesCount(): number {
    return this.#schema.seriesCount;
  }

  get deviceCount(): number {
    return this.#schema.deviceCount;
  }

  get hasStoredTags(): boolean {
    return this.#schema.hasStoredTags;
  }

  get hasAliases(): boolean {
    return this.#schema.hasAliases;
  }

  /** Returns the stored measurement names, or the same array if no alias of the device was used. */
  stored(device: string, measurements: readonly string[]): readonly string[] {
    const names = this.#names.get(device);
    return names === undefined ? measurements : measurements.map((name) => names.get(name) ?? name);
  }

  find(device: string, measurement: string): NamedSeries | undefined {
    const name = this.#names.get(device)?.get(measurement);
    const series = this.#schema.find(device, name ?? measurement);
    if (name !== undefined) return series && { ...series, measurement, storedPath: pathOf(series) };
    if (series !== undefined) return series;
    const aliased = this.#schema.findByAlias(device, measurement);
    return aliased && this.#renamed(aliased);
  }

  match(pattern: PathPattern, options: { readonly prefix: boolean }): Iterable<Series> {
    const aliased = Array.from(matchAliases(this.#schema, pattern), (series) => this.#renamed(series));
    const named = this.#schema.match(pattern, options);
    return aliased.length === 0 ? named : withOthers(named, aliased);
  }

  #renamed(series: Series): NamedSeries {
    const { device, measurement, alias = measurement } = series;
    const names = this.#names.get(device) ?? new Map<string, string>();
    this.#names.set(device, names.set(alias, names.get(alias) ?? measurement));
    return { ...series, measurement: alias, storedPath: pathOf(series) };
  }

  findByAlias(device: string, alias: string): Series | undefined {
    return this.#schema.findByAlias(device, alias);
  }

  ofDevice(device: string): readonly Series[] {
    return this.#schema.ofDevice(device);
  }

  factsOf(device: string): DeviceFacts | undefined {
    return this.#schema.factsOf(device);
  }

  matchTag(pattern: PathPattern, options: { readonly prefix: boolean }, filter: TagFilter): Iterable<Series> {
    return this.#schema.matchTag(pattern, options, filter);
  }

  matchDevices(pattern: PathPattern): Iterable<string> {
    return this.#schema.matchDevices(pattern);
  }
}

/**
 * Reads a replica as if each alias were a separate series that wildcards do not match. Higher layers therefore need not
 * know about aliases, and columns have the names that the statement uses.
 */
export class AliasReader extends PassingReader {
  readonly #schema: AliasSchema;

  constructor(reader: EngineReader) {
    super(reader);
    this.#schema = new AliasSchema(reader.schema);
  }

  override get schema(): SchemaView {
    return this.#schema;
  }

  override scanDevice(request: DeviceScanRequest): AsyncGenerator<ColumnBatch> {
    const names = this.#schema.stored(request.device, request.measurements);
    if (names === request.measurements) return super.scanDevice(request);
    // A series may be requested by both its name and its alias.
    const measurements = [...new Set(names)];
    const positions = new Map(measurements.map((name, at) => [name, at]));
    const places = names.map((name) => positions.get(name) as number);
    const { needsBlock } = request;
    const test =
      needsBlock &&
      ({
        needsBlock: (statisticsOf) => needsBlock((column) => statisticsOf(places[column] as number)),
      } satisfies Partial<DeviceScanRequest>);
    return withColumns(super.scanDevice({ ...request, measurements, ...test }), places);
  }

  override pieces(request: PieceRequest): AsyncGenerator<SeriesPiece> {
    const [measurement = ""] = this.#schema.stored(request.device, [request.measurement]);
    return super.pieces({ ...request, measurement });
  }

  override statistics(request: StatisticsRequest): ReturnType<EngineReader["statistics"]> {
    return super.statistics({ ...request, measurements: this.#schema.stored(request.device, request.measurements) });
  }

  override lastOfDevice(device: string, measurements: readonly string[]): Promise<readonly (Point | undefined)[]> {
    return super.lastOfDevice(device, this.#schema.stored(device, measurements));
  }
}

async function* withColumns(
  batches: AsyncIterable<ColumnBatch>,
  places: readonly number[],
): AsyncGenerator<ColumnBatch> {
  for await (const batch of batches) yield projectColumns(batch, places);
}
