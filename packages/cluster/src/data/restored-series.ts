import type { AlterSeriesCommand, DeletedPart, Pairs, SchemaView, Series, SeriesDefinition } from "@ringtide/engine";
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

  constructor(schema: SchemaView, templates: KnownTemplates) {
    this.#schema = schema;
    this.#templates = templates;
  }

  add({ device, isAligned, block }: DeletedPart, series: Series): void {
    const path = `${device}.${series.measurement}`;
    const existing = this.#schema.find(device, series.measurement);
    // A deletion of points removes no properties.
    if (this.#planned.has(path) || (existing !== undefined && block !== undefined)) return;
    if (this.#schema.findByAlias(device, series.measurement) !== undefined) return;
    this.#planned.add(path);
    if (existing === undefined)
      this.created.push({
        ...series,
        path,
        isAligned,
        alias: this.#aliasOf(series),
        template: this.#templateOf(series),
      });
    else if (commonType(seriesTypeOf(existing), seriesTypeOf(series)) !== undefined)
      this.#merge(path, series, existing);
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
