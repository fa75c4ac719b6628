import {
  type AlterSeriesCommand,
  type DeletedPart,
  devicePairsOf,
  hasDevicePairs,
  inheritanceProblem,
  type Pairs,
  type SchemaView,
  type Series,
  type SeriesDefinition,
  withoutInherited,
} from "@ringtide/engine";
import { commonType, seriesTypeOf } from "@ringtide/tsfile";
import type { KnownTemplates } from "./first-use.ts";

/** Plans the schema changes that bring deleted series back. Existing series, properties and templates win. */
export class RestoredSeries {
  readonly created: SeriesDefinition[] = [];
  /** For series that writers have created again, usually without their properties. */
  readonly altered: AlterSeriesCommand[] = [];
  readonly problems: string[] = [];
  readonly #schema: SchemaView;
  readonly #templates: KnownTemplates;
  /** The paths of the planned series and aliases. */
  readonly #planned = new Set<string>();
  readonly #nextSeriesIds: ReadonlyMap<number, number>;
  /** The id of the oldest series and the pairs of each examined device that exists. */
  readonly #devices = new Map<string, { readonly oldestId: number; readonly pairs: Map<string, string> }>();

  constructor(schema: SchemaView, templates: KnownTemplates, nextSeriesIds: ReadonlyMap<number, number>) {
    this.#nextSeriesIds = nextSeriesIds;
    this.#schema = schema;
    this.#templates = templates;
  }

  add({ number, device, isAligned, block }: DeletedPart, series: Series): void {
    const path = `${device}.${series.measurement}`;
    const existing = this.#schema.find(device, series.measurement);
    // A deletion of points removes no properties.
    if (this.#planned.has(path) || (existing !== undefined && block !== undefined)) return;
    if (this.#schema.findByAlias(device, series.measurement) !== undefined) return;
    this.#planned.add(path);
    const restored = hasDevicePairs(series) ? this.#rejoinDevice(series, number) : series;
    if (existing === undefined) {
      const problem = inheritanceProblem(restored, (this.#devices.get(device) ?? this.#schema.factsOf(device))?.pairs);
      if (problem !== undefined) this.problems.push(`${path} ${problem}`);
      this.created.push({
        ...restored,
        path,
        isAligned,
        alias: this.#aliasOf(series),
        template: this.#templateOf(series),
      });
    } else if (commonType(seriesTypeOf(existing), seriesTypeOf(series)) !== undefined)
      this.#merge(path, withoutInherited(restored), withoutInherited(existing));
  }

  /** A device that has outlived the series keeps its current tags. One that writers have created again gets its former ones. */
  #rejoinDevice(series: Series, number: number): Series {
    let device = this.#devices.get(series.device);
    if (device === undefined) {
      const all = this.#schema.ofDevice(series.device);
      if (all[0] === undefined) return series;
      device = { oldestId: all[0].id, pairs: new Map(devicePairsOf(all.find(hasDevicePairs) ?? {})) };
      this.#devices.set(series.device, device);
    }
    if (device.oldestId < (this.#nextSeriesIds.get(number) ?? 0)) return withoutInherited(series, device.pairs);
    const pairs = missingPairs(devicePairsOf(series), device.pairs);
    if (pairs === undefined) return series;
    for (const [key, value] of pairs) device.pairs.set(key, value);
    const path = `${series.device}.${series.measurement}`;
    this.altered.push({
      kind: "alterSeries",
      path,
      alteration: { kind: "device", mode: "addMissing", pairs, dropped: [] },
    });
    return series;
  }

  #merge(path: string, series: Series, existing: Series): void {
    const alias = existing.alias === undefined ? this.#aliasOf(series) : undefined;
    const tags = missingPairs(series.tags, existing.tags);
    const attributes = missingPairs(series.attributes, existing.attributes);
    if ((alias ?? tags ?? attributes) === undefined) return;
    this.altered.push({ kind: "alterSeries", path, alteration: { kind: "upsert", alias, tags, attributes } });
  }

  #aliasOf({ device, measurement, alias }: Series): string | undefined {
    if (alias === undefined) return undefined;
    const owner = this.#schema.find(device, alias) ?? this.#schema.findByAlias(device, alias);
    if (owner !== undefined || this.#planned.has(`${device}.${alias}`)) {
      this.problems.push(`${device}.${measurement} does not get its alias ${alias} back, because that name is in use`);
      return undefined;
    }
    this.#planned.add(`${device}.${alias}`);
    return alias;
  }

  /** A series whose template no longer applies to its device returns as an ordinary one. */
  #templateOf({ device, template }: Series): string | undefined {
    if (template === undefined || this.#templates.setOn(device)?.template.name !== template) return undefined;
    return (this.#schema.factsOf(device)?.template ?? template) === template ? template : undefined;
  }
}

function missingPairs(deleted: Pairs | undefined, existing: Pairs | undefined): Pairs | undefined {
  const missing = Array.from(deleted ?? []).filter(([key]) => existing?.has(key) !== true);
  return missing.length === 0 ? undefined : new Map(missing);
}
