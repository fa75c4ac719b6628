import { nodesOf, splitSeries } from "@ringtide/common";
import type { ScannedSeries, Series } from "@ringtide/engine";
import { DataType, seriesTypeOf } from "@ringtide/tsfile";
import type { ResolvedSeries } from "../model.ts";
import { levelOfNodes } from "../operators/aggregate-columns.ts";
import { measurementKey } from "../resumed.ts";
import { comparePaths, filtersEachDevice, isSkipped, seriesBytes } from "../series.ts";
import type { NamedSeries } from "./alias-schema.ts";
import type { SeriesPattern } from "./device-paths.ts";
import { isForWildcards, neededMeasurements, type ReplicaContext, resolvedAs } from "./resolve.ts";
import { storedTagOf, tagGroupOf } from "./series-tags.ts";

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
  readonly byKey: Map<string, DeviceKind>;
  readonly #context: ReplicaContext;
  readonly #levels: readonly number[] | undefined;
  readonly #filtered: readonly string[];
  readonly #companions: ReadonlySet<string>;
  /** For a resumed fragment, the measurements that have a column. */
  readonly #known: ReadonlySet<string> | undefined;
  /** Neighbors are usually of the same kind, and comparing with the last one needs no key. */
  #last: { readonly signature: Signature; readonly kind: DeviceKind | undefined } | undefined;

  /** `earlier` has the kinds of an earlier walk with the same selection. */
  constructor(context: ReplicaContext, earlier?: ReadonlyMap<string, DeviceKind>) {
    const { operation, held, tagKeys, resumed } = context.fragment;
    this.#context = context;
    this.byKey = new Map(earlier);
    this.#known = resumed && new Set(resumed.series.map(measurementKey));
    this.#levels = operation.kind === "aggregate" && tagKeys === undefined ? operation.levels : undefined;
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
    const level = this.#levels === undefined ? this.#tagGroup(device, nodes.length) : levelOfNodes(nodes, this.#levels);
    const signature = { patterns, series, candidates: count, level };
    if (this.#last === undefined || !this.#isSame(signature, this.#last.signature))
      this.#last = { signature, kind: this.#kindOf(signature) };
    return this.#last.kind;
  }

  /** A nested device may have the first series of a GROUP BY TAGS column, so it does not share its parent's kind. */
  #tagGroup(device: string, depth: number): string {
    const { tagKeys, operation } = this.#context.fragment;
    if (operation.kind === "sets" && operation.isForTagGroups === true) return `${depth} ${device.includes(":")}`;
    return tagKeys === undefined ? "" : depth + tagGroupOf({ device }, tagKeys);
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
