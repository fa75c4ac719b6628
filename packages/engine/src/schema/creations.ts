import { RingtideError, splitPath, splitSeries } from "@ringtide/common";
import { DataType, type LogicalType } from "@ringtide/tsfile";
import type { DeviceBlock, Series, SeriesDefinition } from "../api.ts";
import type { Device, NewSeries, Schema } from "./schema.ts";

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
  /** False if new series do not get the tags and attributes of their device yet. */
  readonly inherits?: boolean;
  /** Marks new INT64 series as inferred; see `TypeOrigin`. */
  readonly isInferred?: boolean;
}

/** The columns of a block. */
interface Columns {
  readonly measurements: readonly string[];
  readonly types: readonly DataType[];
  readonly meanings: readonly (LogicalType | undefined)[] | undefined;
}

/** A new device with a series for each column. Consecutive ones with equal columns share that object. */
interface NewDevice {
  readonly device: string;
  readonly columns: Columns;
  readonly isAligned: boolean | undefined;
}

/**
 * Collects the series that one command will create. They are created only after the whole command was checked, so a
 * refused command creates nothing.
 */
export class Creations {
  readonly #schema: Schema;
  readonly #rules: NamingRules;
  /** The planned series and whole devices, in order. */
  readonly #planned: ((NewSeries & Wanted) | NewDevice)[] = [];
  /** The types of the planned series, by device. Columns become a map at the first lookup. */
  #types: Map<string, Map<string, DataType> | Columns> | undefined;
  #lastColumns: Columns | undefined;
  /** The measurements that get an alias, by the alias's full path. */
  #aliases: Map<string, string> | undefined;
  /** The planned templates, by device. */
  #templates: Map<string, string> | undefined;

  constructor(schema: Schema, rules: NamingRules) {
    this.#schema = schema;
    this.#rules = rules;
  }

  existing(device: string, measurement: string): Series | undefined {
    return this.#schema.find(device, measurement);
  }

  /** The type of an existing or planned series. */
  typeOf(device: string, measurement: string): DataType | undefined {
    return this.#schema.find(device, measurement)?.type ?? this.#typesOf(device)?.get(measurement);
  }

  #typesOf(device: string): Map<string, DataType> | undefined {
    const known = this.#types?.get(device);
    if (known === undefined || known instanceof Map) return known;
    const types = new Map(known.measurements.map((name, i) => [name, known.types[i] as DataType]));
    this.#types?.set(device, types);
    return types;
  }

  /**
   * Has the effect of `plan` for each of the distinct measurements, but is much faster for a fleet. Returns false, and
   * plans nothing, unless the device is new and none of its series can be refused.
   */
  planDevice(
    { device, measurements, meanings }: Pick<DeviceBlock, "device" | "measurements" | "meanings">,
    block: { type(column: number): DataType },
    isAligned: boolean | undefined,
  ): boolean {
    if (!this.#rules.pathsNest || this.#schema.device(device) !== undefined || this.#types?.has(device)) return false;
    const last = this.#lastColumns;
    const isSame =
      last?.measurements.length === measurements.length &&
      measurements.every(
        (name, i) =>
          name === last.measurements[i] && block.type(i) === last.types[i] && meanings?.[i] === last.meanings?.[i],
      );
    const columns = isSame ? last : { measurements, types: measurements.map((_, i) => block.type(i)), meanings };
    this.#lastColumns = columns;
    this.#types ??= new Map();
    this.#types.set(device, columns);
    this.#planned.push({ device, columns, isAligned });
    return true;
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
    const { type, meaning, alias, tags, attributes, settings, template, isAligned } = wanted;
    const path = () => `${device}.${measurement}`;
    if (this.typeOf(device, measurement) !== undefined) throw seriesExists(path(), path());
    if (!this.#rules.pathsNest) this.#refuseNesting(device, path());
    if (this.#rules.takesAliases !== true && this.#isAlias(device, measurement))
      throw new RingtideError("SERIES_EXISTS", `${path()} exists as an alias`, { details: { path: path() } });
    if (alias !== undefined) {
      if (alias === measurement || this.typeOf(device, alias) !== undefined || this.#isAlias(device, alias))
        throw aliasExists(path(), alias);
      this.#aliases = (this.#aliases ?? new Map<string, string>()).set(`${device}.${alias}`, measurement);
    }
    if (template !== undefined) this.#planTemplate(device, template);
    this.#types ??= new Map();
    const types = this.#typesOf(device);
    if (types === undefined) this.#types.set(device, new Map<string, DataType>().set(measurement, type));
    else types.set(measurement, type);
    const { encoding, compression } = shownFormat(wanted);
    // Spreading objects here would take longer than all the rest of creating a series.
    this.#planned.push({
      device,
      measurement,
      type,
      meaning,
      encoding,
      compression,
      template,
      alias,
      tags,
      attributes,
      settings,
      isAligned,
      isInferred: wanted.isInferred ?? this.#isInferred(type, meaning),
      widenedFrom: wanted.widenedFrom,
    });
  }

  #isInferred(type: DataType, meaning: LogicalType | undefined): true | undefined {
    return this.#rules.isInferred === true && type === DataType.INT64 && meaning === undefined ? true : undefined;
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
    if (this.#types?.has(path) || this.#schema.device(path) !== undefined) throw seriesExists(path, path);
    if (this.#types?.has(device) || this.#schema.device(device) !== undefined || splitPath(device).length < 3) return;
    const above = splitSeries(device);
    if (this.typeOf(above.device, above.measurement) !== undefined) throw seriesExists(device, path);
  }

  /** Creates the planned series in the order of planning, and returns their number. */
  commit(onChange: (device: Device) => void): number {
    const schema = this.#schema;
    const before = schema.seriesCount;
    /** The device that was created last, while it has exactly the series of `modelColumns`. */
    let model: Device | undefined;
    let modelColumns: Columns | undefined;
    for (const one of this.#planned) {
      const columns = "columns" in one ? one.columns : undefined;
      if (!("columns" in one)) model = this.#add(one);
      else if (model !== undefined && columns === modelColumns)
        model = schema.addLike(model, one.device, one.isAligned);
      else model = this.#addDevice(one);
      modelColumns = columns;
      onChange(model);
    }
    return schema.seriesCount - before;
  }

  #add(series: NewSeries & Wanted): Device {
    const schema = this.#schema;
    const namesake = schema.hasAliases ? schema.findByAlias(series.device, series.measurement) : undefined;
    const owner = this.#rules.inherits === false ? undefined : schema.device(series.device);
    const device = schema.add(owner?.passOn(series) ?? series, series.isAligned);
    if (namesake !== undefined) schema.change(device, namesake, { ...namesake, alias: undefined });
    return device;
  }

  #addDevice({ device, columns: { measurements, types, meanings }, isAligned }: NewDevice): Device {
    for (const [i, measurement] of measurements.entries()) {
      const type = types[i] as DataType;
      const encoding = DEFAULT_ENCODINGS[type];
      const isInferred = this.#isInferred(type, meanings?.[i]);
      this.#schema.add(
        { device, measurement, type, meaning: meanings?.[i], encoding, compression: DEFAULT_COMPRESSION, isInferred },
        isAligned,
      );
    }
    return this.#schema.device(device) as Device;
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
