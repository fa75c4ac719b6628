import { RingtideError } from "@ringtide/common";
import { DataType } from "@ringtide/tsfile";
import type { Series, SeriesDefinition } from "../api.ts";
import type { NewSeries, Schema } from "./schema.ts";

/** The encodings that SHOW TIMESERIES reports for a series created without one. Blocks choose their own encodings. */
const DEFAULT_ENCODINGS: Record<DataType, string> = {
  [DataType.BOOLEAN]: "RLE",
  [DataType.INT32]: "RLE",
  [DataType.INT64]: "RLE",
  [DataType.FLOAT]: "GORILLA",
  [DataType.DOUBLE]: "GORILLA",
  [DataType.TEXT]: "PLAIN",
  [DataType.BLOB]: "PLAIN",
};
const DEFAULT_COMPRESSION = "SNAPPY";
const NONE: readonly Series[] = [];

/** An empty or missing encoding or compression means the default. */
type Wanted = Pick<SeriesDefinition, "type"> & Partial<Omit<SeriesDefinition, "path">>;

/** Returns the encoding and compression of a series, with defaults filled in. */
export function shownFormat(series: {
  readonly type: DataType;
  readonly encoding?: string | undefined;
  readonly compression?: string | undefined;
}) {
  const { type, encoding, compression } = series;
  return { encoding: encoding || DEFAULT_ENCODINGS[type], compression: compression || DEFAULT_COMPRESSION };
}

export interface NamingRules {
  /** Whether a series may have others below it; see DecodedCommand. */
  readonly pathsNest: boolean;
  /** Set for imports: a new series may take a name that another series uses as its alias, which is then removed. */
  readonly takesAliases?: boolean;
}

/**
 * Collects the series that one command will create. They are created only after the whole command was checked, so a
 * refused command creates nothing.
 */
export class Creations {
  readonly #schema: Schema;
  readonly #rules: NamingRules;
  /** The planned series, by path. */
  readonly #planned = new Map<string, NewSeries & Wanted>();
  readonly #devices = new Set<string>();
  /** The measurements that get an alias, by the alias's full path. */
  #aliases: Map<string, string> | undefined;
  /** The planned templates, by device. */
  #templates: Map<string, string> | undefined;

  constructor(schema: Schema, rules: NamingRules) {
    this.#schema = schema;
    this.#rules = rules;
  }

  /** The type of an existing or planned series. */
  typeOf(device: string, measurement: string): DataType | undefined {
    const existing = this.#schema.find(device, measurement);
    if (existing !== undefined) return existing.type;
    return this.#planned.size === 0 ? undefined : this.#planned.get(`${device}.${measurement}`)?.type;
  }

  /** Returns the existing or planned template of a device. */
  templateOf(device: string): string | undefined {
    return this.#schema.device(device)?.template ?? this.#templates?.get(device);
  }

  /**
   * Plans a new series. Throws SERIES_EXISTS if its path is taken, and ALIAS_EXISTS if its alias is.
   *
   * Do not reword the errors "P exists", "P exists as an alias" and that of `aliasExists`: the IoTDB port of other
   * nodes, including older releases, matches them (iotdb/src/apply-errors.ts).
   */
  plan(device: string, measurement: string, wanted: Wanted): void {
    const path = `${device}.${measurement}`;
    const { alias, template } = wanted;
    if (this.typeOf(device, measurement) !== undefined) throw seriesExists(path, path);
    if (!this.#rules.pathsNest) this.#refuseNesting(device, path);
    if (this.#rules.takesAliases !== true && this.#isAlias(device, measurement))
      throw new RingtideError("SERIES_EXISTS", `${path} exists as an alias`, { details: { path } });
    if (alias !== undefined) {
      if (alias === measurement || this.typeOf(device, alias) !== undefined || this.#isAlias(device, alias))
        throw aliasExists(path, alias);
      this.#aliases = (this.#aliases ?? new Map<string, string>()).set(`${device}.${alias}`, measurement);
    }
    if (template !== undefined) this.#planTemplate(device, template);
    this.#planned.set(path, { ...wanted, device, measurement, ...shownFormat(wanted) });
  }

  #isAlias(device: string, name: string): boolean {
    return this.#schema.findByAlias(device, name) !== undefined || this.#aliases?.has(`${device}.${name}`) === true;
  }

  #planTemplate(device: string, template: string): void {
    const used = this.templateOf(device) ?? template;
    if (used !== template)
      throw new RingtideError(
        "SERIES_EXISTS",
        `${device} has series of the template ${used}, so it cannot use ${template}`,
      );
    this.#templates = (this.#templates ?? new Map<string, string>()).set(device, template);
  }

  /** Throws SERIES_EXISTS if the new series' path is a device, or its device's path is a series. */
  #refuseNesting(device: string, path: string): void {
    if (this.#devices.has(path) || this.#schema.device(path) !== undefined) throw seriesExists(path, path);
    if (this.#devices.has(device)) return;
    if (this.#planned.has(device) || this.#schema.isSeries(device)) throw seriesExists(device, path);
    this.#devices.add(device);
  }

  /** Creates the planned series in the order of planning. */
  commit(): readonly Series[] {
    if (this.#planned.size === 0) return NONE;
    const schema = this.#schema;
    return Array.from(this.#planned.values(), (series) => {
      const device = schema.device(series.device);
      const namesake = device?.byAlias?.get(series.measurement);
      if (device !== undefined && namesake !== undefined)
        schema.change(device, namesake, { ...namesake, alias: undefined });
      return schema.add(series, series.isAligned);
    });
  }
}

/** Do not reword "P exists"; see `Creations.plan`. */
function seriesExists(taken: string, wanted: string): RingtideError {
  const message =
    taken === wanted ? `${taken} exists` : `${taken} is a series, so ${wanted} cannot be created below it`;
  return new RingtideError("SERIES_EXISTS", message, { details: { path: taken } });
}

/** Do not reword the message; see `Creations.plan`. */
export function aliasExists(path: string, alias: string): RingtideError {
  return new RingtideError("ALIAS_EXISTS", `${path} cannot have the alias ${alias}: its device has that name already`, {
    details: { path, alias },
  });
}
