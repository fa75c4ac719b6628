import type { Steps } from "@ringtide/common";
import { endOfNode, nodesOf, splitSeries } from "@ringtide/common";
import type { ScannedSeries, Series } from "@ringtide/engine";
import { DataType, seriesTypeOf } from "@ringtide/tsfile";
import type { ResolvedSeries } from "../model.ts";
import { levelOfDevice } from "../operators/aggregate-columns.ts";
import { storedTagOf, type Tagged, tagGroupOf } from "../operators/series-tags.ts";
import { measurementKey } from "../resumed.ts";
import { comparePaths, filtersEachDevice, isSkipped, seriesBytes } from "../series.ts";
import type { NamedSeries } from "./alias-schema.ts";
import type { DevicePaths, SeriesPattern } from "./device-paths.ts";
import { DEVICES_PER_STEP, type DeviceRows, HAS_ALIASES, OWN_KIND } from "./device-rows.ts";
import { type ChosenRows, MEMORY_PARTS } from "./device-walk.ts";
import { checkSeriesCount, isForWildcards, neededMeasurements, type ReplicaContext, resolvedAs } from "./resolve.ts";
import { type ColumnSource, encodedColumn, NO_CODE, type RowColumn } from "./row-columns.ts";

/**
 * What a query reads from a device. Devices with the same measurements, types and matching patterns share a kind, so a
 * fleet has few. With GROUP BY LEVEL or TAGS, they must also belong to the same columns of the result.
 */
export interface DeviceKind {
  /** The series of the kind's first device: the selected ones in path order, then those that only the filter reads. */
  readonly series: readonly ResolvedSeries[];
  /** The number of selected series. */
  readonly selected: number;
  /** `series` as the engine knows them, without aliases and without a row marker. */
  readonly stored: readonly ScannedSeries[];
}

export function storedSeries({ measurement, type, storedPath }: ResolvedSeries): ScannedSeries {
  return { measurement: storedPath === undefined ? measurement : splitSeries(storedPath).measurement, type };
}

export function kindBytes({ series }: DeviceKind): number {
  return series.reduce((bytes, one) => bytes + seriesBytes(one), 0);
}

/** Makes the marker the last selected series. The series after it are read only for their times. */
function withRowMarker({ series, selected }: DeviceKind, marker: string): DeviceKind {
  const at = series.findIndex(({ measurement }) => measurement === marker);
  const real = series.toSpliced(at, 1);
  const stored = real.map((one, i) => ({ ...storedSeries(one), isOptional: i > 0 && i >= selected - 1 }));
  return { series: real.toSpliced(selected - 1, 0, series[at] as ResolvedSeries), selected, stored };
}

/** What decides the kind of a device. */
interface Signature {
  readonly patterns: readonly SeriesPattern[];
  /** The candidates for `patterns`, followed by the series of the filter. */
  readonly series: readonly NamedSeries[];
  readonly candidates: number;
  readonly level: string;
}

/** Assigns kinds to devices. Patterns are matched against measurements once per kind, not once per series. */
export class DeviceKinds {
  /** In order of first appearance. */
  readonly byKey = new Map<string, DeviceKind>();
  readonly #context: ReplicaContext;
  readonly #levels: readonly number[] | undefined;
  readonly #isForTagGroups: boolean;
  readonly #filtered: readonly string[];
  readonly #companions: ReadonlySet<string>;
  /** For a resumed fragment, the measurements that have a column. */
  readonly #known: ReadonlySet<string> | undefined;
  /** Neighbors are usually of the same kind, and comparing with the last one needs no key. */
  #last: { readonly signature: Signature; readonly kind: DeviceKind | undefined } | undefined;

  constructor(context: ReplicaContext) {
    const { operation, held, tagKeys, resumed } = context.fragment;
    this.#context = context;
    this.#known = resumed && new Set(resumed.series.map(measurementKey));
    this.#levels = operation.kind === "aggregate" && tagKeys === undefined ? operation.levels : undefined;
    this.#isForTagGroups = operation.kind === "sets" && operation.isForTagGroups === true;
    this.#companions = new Set(context.fragment.pathTags?.companions);
    this.#filtered =
      held !== undefined || filtersEachDevice(context.fragment) ? Array.from(neededMeasurements(context.fragment)) : [];
  }

  /**
   * Undefined if the patterns select no series of the device. If `ids` is given, they select only among those. A new
   * kind is charged to the query's budget.
   */
  of(device: string, candidates: readonly SeriesPattern[], ids?: ReadonlySet<number>): DeviceKind | undefined {
    const nodes = nodesOf(device);
    const patterns = candidates.filter((one) => one.matchesDevice(nodes));
    if (patterns.length === 0) return undefined;
    const marker = this.#context.fragment.pathTags?.rowMarker;
    const all =
      marker === undefined
        ? this.#candidates(device, patterns)
        : this.#context.reader.schema.ofDevice(device).filter(({ measurement }) => measurement !== marker);
    const series = ids === undefined ? all : all.filter(({ id }) => ids.has(id));
    if (marker !== undefined && series[0] !== undefined)
      series.push({ ...series[0], measurement: marker, type: DataType.BOOLEAN, meaning: undefined });
    const count = series.length;
    if (count === 0) return undefined;
    for (const name of this.#filtered) {
      const one = this.#context.reader.schema.find(device, name);
      if (one !== undefined) series.push(one);
    }
    if (ids !== undefined)
      for (const one of all) if (!ids.has(one.id) && this.#companions.has(one.measurement)) series.push(one);
    const signature = { patterns, series, candidates: count, level: this.#levelOf(device) };
    if (this.#last === undefined || !this.#isSame(signature, this.#last.signature))
      this.#last = { signature, kind: this.#kindOf(signature) };
    return this.#last.kind;
  }

  /** A nested device may have the first series of a GROUP BY TAGS column, so it does not share its parent's kind. */
  #levelOf(device: string): string {
    const { tagKeys } = this.#context.fragment;
    if (this.#levels !== undefined) return levelOfDevice(device, this.#levels);
    if (this.#isForTagGroups) return `${depthOf(device)} ${device.includes(":")}`;
    return tagKeys === undefined ? "" : depthOf(device) + tagGroupOf({ device }, tagKeys);
  }

  /** A row's place is what decides its kind apart from its series. It is empty if no pattern matches the device. */
  placesOf(paths: DevicePaths): ColumnSource {
    const { tagKeys } = this.#context.fragment;
    const textOf = (row: Tagged): string => {
      const match = paths.matchOf(row.device);
      if (match === "") return match;
      const stored = tagKeys === undefined || row.tags === undefined ? "" : storedTagsOf(row, tagKeys);
      return match + this.#levelOf(row.device) + stored;
    };
    return {
      name: `places ${JSON.stringify([this.#levels, this.#isForTagGroups, tagKeys])} ${paths.deviceParts}`,
      textOf,
    };
  }

  /** False if the fragment names a measurement that the device lacks, and that another device may have as an alias. */
  ignoresAliases(device: string, patterns: readonly SeriesPattern[]): boolean {
    const stored = new Set(this.#context.reader.schema.ofDevice(device).map(({ measurement }) => measurement));
    const names = [...patterns.flatMap(({ measurement }) => measurement ?? []), ...this.#filtered];
    return names.every((name) => stored.has(name));
  }

  #candidates(device: string, patterns: readonly SeriesPattern[]): NamedSeries[] {
    const { schema } = this.#context.reader;
    const hasWildcard = patterns.some(({ measurement }) => measurement === undefined);
    const series: NamedSeries[] = hasWildcard ? schema.ofDevice(device).slice() : [];
    // Wildcards do not match aliases.
    if (hasWildcard && !schema.hasAliases) return series;
    for (const { measurement } of patterns) {
      const one: NamedSeries | undefined = measurement === undefined ? undefined : schema.find(device, measurement);
      if (one !== undefined && (!hasWildcard || one.storedPath !== undefined)) series.push(one);
    }
    return series;
  }

  #isSame(a: Signature, b: Signature): boolean {
    if (a.level !== b.level || a.candidates !== b.candidates || a.series.length !== b.series.length) return false;
    if (a.patterns.length !== b.patterns.length || a.patterns.some((one, at) => one !== b.patterns[at])) return false;
    const hasTags = this.#context.fragment.tagKeys !== undefined;
    for (let at = 0; at < a.series.length; at++) {
      const [one, other] = [a.series[at] as NamedSeries, b.series[at] as NamedSeries];
      if (one.measurement !== other.measurement || one.type !== other.type || one.meaning !== other.meaning)
        return false;
      if ((one.storedPath ?? other.storedPath) !== undefined || (hasTags && !this.#haveSameTags(one, other)))
        return false;
    }
    return true;
  }

  #haveSameTags(one: Series, other: Series): boolean {
    const { tagKeys = [] } = this.#context.fragment;
    return one.tags === other.tags || tagKeys.every((key) => storedTagOf(one, key) === storedTagOf(other, key));
  }

  #kindOf({ patterns, series: found, candidates, level }: Signature): DeviceKind | undefined {
    const { fragment, budget } = this.#context;
    const named = Map.groupBy(patterns, ({ measurement }) => measurement);
    const byName = new Map<string, ResolvedSeries>();
    for (const [place, one] of found.entries()) {
      const isChosen = place < candidates;
      if (!isChosen && (byName.size === 0 || !this.#companions.has(one.measurement))) continue;
      const wild =
        isChosen && one.storedPath === undefined && isForWildcards(one, fragment) ? (named.get(undefined) ?? []) : [];
      const matching = [
        ...(named.get(one.measurement) ?? []),
        ...wild.filter((w) => w.matchesMeasurement(one.measurement)),
      ];
      const typed = { measurement: one.measurement, type: seriesTypeOf(one) };
      const positions = matching
        .filter(({ text }) => !isSkipped(fragment, text, typed))
        .map(({ at }) => at)
        .sort((a, b) => a - b);
      if (positions.length === 0) continue;
      const resolved = resolvedAs(one, positions, fragment);
      if (this.#known?.has(measurementKey(resolved)) !== false) byName.set(one.measurement, resolved);
    }
    if (byName.size === 0) return undefined;
    const series = Array.from(byName.values()).sort((a, b) => comparePaths(a.measurement, b.measurement));
    const marker = fragment.pathTags?.rowMarker;
    for (const one of marker === undefined ? found.slice(candidates) : found)
      if (!byName.has(one.measurement)) series.push(resolvedAs(one, [], fragment));
    const plain = { series, selected: byName.size, stored: series.map(storedSeries) };
    const kind = marker === undefined ? plain : withRowMarker(plain, marker);
    let key = level;
    for (const [at, one] of series.entries())
      key += `\n${one.measurement} ${kind.stored[at]?.measurement} ${one.type} ${one.patterns.join()} ${one.tags}`;
    const known = this.byKey.get(key);
    if (known !== undefined) return known;
    budget.reserve(kindBytes(kind));
    this.byKey.set(key, kind);
    return kind;
  }
}

function depthOf(device: string): number {
  let depth = 0;
  for (let start = 0; start < device.length; start = endOfNode(device, start) + 1) depth++;
  return depth;
}

function storedTagsOf(row: Tagged, keys: readonly string[]): string {
  return JSON.stringify(keys.map((key) => storedTagOf(row, key) ?? null));
}

/** Consecutive selected devices of a table, with the kind of each. */
export interface SelectedRows {
  readonly table: DeviceRows;
  readonly rows: Uint32Array;
  readonly kinds: readonly DeviceKind[];
}

/** The work of a row whose class is known, as a share of that of finding a kind. */
const KNOWN_ROWS_PER_DEVICE = 512;
/** The most classes that are remembered. Beyond it, each device has series of its own. */
const MAX_CLASSES = 65_536;

/** Assigns kinds to rows. Rows with the same kind in the schema and the same place are a class, and share one lookup. */
export class RowKinds {
  readonly kinds: DeviceKinds;
  readonly #context: ReplicaContext;
  readonly #paths: DevicePaths;
  readonly #maxKinds: number | undefined;
  /** By the kind in the table and the code of the place. Null for a class of which nothing is selected. */
  readonly #classes = new Map<number, Map<number, DeviceKind | null>>();
  #classCount = 0;
  /** How many of the current rows are selected. */
  #count = 0;
  #places: RowColumn | undefined;

  /** It fails with QUERY_TOO_LARGE as soon as it finds more than `maxKinds`. */
  constructor(context: ReplicaContext, paths: DevicePaths, maxKinds?: number) {
    this.kinds = new DeviceKinds(context);
    this.#context = context;
    this.#paths = paths;
    this.#maxKinds = maxKinds;
  }

  /** Leaves out the devices of which the patterns select no series. It reuses the array of the rows. */
  *of(chosen: ChosenRows): Steps<SelectedRows> {
    const context = this.#context;
    const { table, rows } = chosen;
    const kinds = new Array<DeviceKind>(rows.length);
    this.#count = 0;
    if (rows.length > 1) {
      const maxBytes = Math.max(table.sizeBytes, context.budget.maxBytes / MEMORY_PARTS);
      const places = yield* encodedColumn(context, table, rows, this.kinds.placesOf(this.#paths), maxBytes);
      if (places !== this.#places) this.#forgetClasses();
      this.#places = places;
    } else this.#places = undefined;
    for (let at = this.#addSome(chosen, 0, kinds); at < rows.length; at = this.#addSome(chosen, at, kinds)) yield;
    kinds.length = this.#count;
    return { table, rows: rows.subarray(0, kinds.length), kinds };
  }

  #forgetClasses(): void {
    this.#classes.clear();
    this.#classCount = 0;
  }

  /** Returns the position at which a pause is due. */
  #addSome(chosen: ChosenRows, from: number, kinds: DeviceKind[]): number {
    const { table, rows } = chosen;
    const { kinds: tableKinds, hasMixedTags } = table;
    const codes = this.#places?.codes;
    let lastTableKind = OWN_KIND;
    let lastPlace = NO_CODE;
    let shared: DeviceKind | null | undefined;
    let count = this.#count;
    let at = from;
    for (let work = 0; at < rows.length && work < DEVICES_PER_STEP * KNOWN_ROWS_PER_DEVICE; at++, work++) {
      const row = rows[at] as number;
      const tableKind = hasMixedTags && this.#dependsOnTags(chosen, row) ? OWN_KIND : (tableKinds[row] as number);
      const place = codes === undefined ? NO_CODE : (codes[row] as number);
      if (shared === undefined || tableKind !== lastTableKind || place !== lastPlace)
        shared = this.#classes.get(tableKind)?.get(place);
      lastTableKind = tableKind;
      lastPlace = place;
      let kind = shared;
      if (kind === undefined) {
        kind = this.#lookUp(chosen, row, tableKind, place);
        work += KNOWN_ROWS_PER_DEVICE * (1 + (kind?.selected ?? 0));
      }
      if (kind === null) continue;
      kinds[count] = kind;
      rows[count++] = row;
    }
    this.#count = count;
    return at;
  }

  /** True if the different tags of a device's series decide which of them are selected, or their columns. */
  #dependsOnTags({ table, partly }: ChosenRows, row: number): boolean {
    if (!table.isMixed(row)) return false;
    return this.#context.fragment.tagKeys !== undefined || partly?.has(table.paths[row] as string) === true;
  }

  #lookUp({ table, partly }: ChosenRows, row: number, tableKind: number, place: number): DeviceKind | null {
    const device = table.paths[row] as string;
    const patterns = this.#paths.patternsOf(device);
    const kind = this.kinds.of(device, patterns, partly?.get(device)) ?? null;
    checkSeriesCount(this.kinds.byKey.size, this.#maxKinds);
    if (tableKind === OWN_KIND || place === NO_CODE || this.#classCount === MAX_CLASSES) return kind;
    // The device may have changed during a pause, and then no longer stands for its class.
    if (!table.isCurrent(row, this.#context.reader.schema)) return kind;
    if ((tableKind & HAS_ALIASES) !== 0 && !this.kinds.ignoresAliases(device, patterns)) return kind;
    const byPlace = this.#classes.get(tableKind) ?? new Map<number, DeviceKind | null>();
    this.#classes.set(tableKind, byPlace.set(place, kind));
    this.#classCount++;
    return kind;
  }
}
