import type { PathPattern } from "@ringtide/common";
import {
  type DeviceEntry,
  type DeviceFacts,
  matchAliases,
  type SchemaView,
  type Series,
  type TagFilter,
} from "@ringtide/engine";
import { comparePaths, pathOf } from "../series.ts";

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

/**
 * A schema view in which each alias is a separate series that wildcards do not match. Higher layers therefore need not
 * know about aliases, and columns have the names that the statement uses.
 */
export class AliasSchema implements SchemaView {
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

  changedSince(version: symbol): readonly string[] | undefined {
    return this.#schema.changedSince(version);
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

  device(path: string): DeviceEntry | undefined {
    return this.#schema.device(path);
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
