import { nameOfNode, type Precision, RingtideError } from "@ringtide/common";
import type { MetaData } from "@ringtide/delta";
import { type ParquetColumn, timeColumn, type Values, valueColumn } from "@ringtide/parquet";
import {
  alwaysFits,
  type Column,
  DataType,
  daysOf,
  type LogicalType,
  SeriesType,
  type SeriesTypeName,
  typeName,
  valuesIn,
} from "@ringtide/tsfile";
import type { Siblings } from "./rows.ts";
import { microsOf } from "./times.ts";

/** Readers do not distinguish STRING from TEXT. */
type ColumnType = Exclude<SeriesTypeName, "STRING">;

/** A column that holds the values of a measurement. */
interface SeriesColumn {
  readonly name: string;
  readonly measurement: string;
  readonly type: ColumnType;
}

/** The fixed columns. `device` and `time` precede the measurements. */
export const DEVICE = "device";
export const TIME = "time";
/** The time in nanoseconds, which `time` cannot represent. */
export const TIME_NS = "time_ns";
export const MONTH = "month";
const RESERVED = [DEVICE, TIME, TIME_NS, MONTH];

const DELTA_TYPES: Readonly<Record<ColumnType, string>> = {
  BOOLEAN: "boolean",
  INT32: "integer",
  INT64: "long",
  FLOAT: "float",
  DOUBLE: "double",
  TEXT: "string",
  BLOB: "binary",
  DATE: "date",
  TIMESTAMP: "timestamp",
};

const LAST_MS = 2n ** 63n / 1000n;

/** With more columns, readers and files get slow, and users should split the export. */
export const MAX_COLUMNS = 1000;
/** Delta forbids some of these in names, and readers parse the others as SQL. Names are compared ignoring case. */
const FORBIDDEN = /[\s,;{}()=.`"'\\]|\p{C}/gu;

interface DeltaField {
  readonly name: string;
  readonly type: string;
  readonly nullable: boolean;
  readonly metadata: Readonly<Record<string, unknown>>;
}

/**
 * The columns of a table. An existing column never changes, because that would break readers. A measurement that
 * arrives with an incompatible type gets an additional column, such as `status_text`.
 */
export class TableColumns {
  readonly #precision: Precision;
  readonly #columns: SeriesColumn[] = [];
  readonly #names = new Set(RESERVED);
  readonly #siblings = new Map<number, readonly number[]>();
  /** Column numbers, keyed by type and measurement. */
  readonly #places = new Map<string, number>();
  /** The stored fields by name, including any comments that other programs have added. */
  readonly #stored: ReadonlyMap<string, DeltaField>;
  /** The name of a column that another program has added or changed the type of. */
  readonly foreign: string | undefined;

  constructor(precision: Precision, metaData?: MetaData) {
    this.#precision = precision;
    const { fields } =
      metaData === undefined
        ? { fields: [] }
        : (JSON.parse(metaData.schemaString) as { fields: readonly DeltaField[] });
    for (const { name, metadata } of fields) {
      const { "ringtide.measurement": measurement, "ringtide.type": type } = metadata;
      if (typeof measurement === "string") this.#add({ name, measurement, type: type as ColumnType });
    }
    this.#stored = new Map(fields.map((field) => [field.name, field]));
    const types = new Map(this.#fields.map(({ name, type }) => [name, type]));
    this.foreign = fields.find(({ name, type }) => types.get(name) !== type)?.name;
  }

  get count(): number {
    return this.#columns.length;
  }

  /** The columns whose names differ from their measurements. */
  get renamed(): readonly { readonly measurement: string; readonly column: string }[] {
    return this.#columns.flatMap(({ name, measurement }) =>
      name === measurement ? [] : [{ measurement, column: name }],
    );
  }

  get siblings(): Siblings {
    return this.#siblings;
  }

  /** Returns the column type for values. TIMESTAMP values that 64-bit microseconds cannot represent stay ticks. */
  typeFor(column: Column, meaning: LogicalType | undefined): ColumnType {
    if (meaning === "DATE") return meaning;
    const precision = this.#precision;
    if (meaning !== "TIMESTAMP" || column.type !== DataType.INT64 || precision === "ns") return typeName(column.type);
    const fits = precision === "us" || column.values.every((ms) => ms >= -LAST_MS && ms <= LAST_MS);
    return fits ? meaning : "INT64";
  }

  /** Returns the column for values of this type, adding one if necessary. */
  numberOf(measurement: string, type: ColumnType): number {
    const key = `${type} ${measurement}`;
    const known =
      this.#places.get(key) ??
      this.#columns.findIndex(
        (one) => one.measurement === measurement && alwaysFits(SeriesType[type], SeriesType[one.type]),
      );
    const place = known >= 0 ? known : this.#add({ name: this.#nameFor(measurement, type), measurement, type });
    this.#places.set(key, place);
    return place;
  }

  numbersOf(measurement: string): readonly number[] {
    return this.#columns.flatMap((column, i) => (column.measurement === measurement ? [i] : []));
  }

  nameOf(column: number): string {
    return this.#columns[column]?.name ?? "";
  }

  /** Converts the values of a block to the column's type. */
  valuesFor(column: number, from: Column): Values {
    const type = this.#columns[column]?.type;
    const isFloat = from.type === DataType.DOUBLE || from.type === DataType.FLOAT;
    if (isFloat && from.present === undefined && typeName(from.type) === type) return from.values;
    const values = valuesIn(from);
    if (type === "DATE") return values.map((date) => (typeof date === "number" ? daysOf(date) : date));
    if (type === "TIMESTAMP")
      return values.map((ticks) => (typeof ticks === "bigint" ? microsOf(ticks, this.#precision) : ticks));
    return type === "INT64" ? values.map((value) => (typeof value === "number" ? BigInt(value) : value)) : values;
  }

  /** The columns of the Parquet files. The month is stored only in their paths. */
  get parquet(): readonly ParquetColumn[] {
    return [
      valueColumn(DEVICE, "TEXT"),
      timeColumn(TIME, "us"),
      ...(this.#precision === "ns" ? [valueColumn(TIME_NS, "INT64")] : []),
      ...this.#columns.map(({ name, type }) => valueColumn(name, type)),
    ];
  }

  get schemaString(): string {
    return JSON.stringify({
      type: "struct",
      fields: this.#fields.map((field) => this.#stored.get(field.name) ?? field),
    });
  }

  get #fields(): readonly DeltaField[] {
    const field = (name: string, type: string, metadata = {}): DeltaField => ({ name, type, nullable: true, metadata });
    return [
      field(DEVICE, "string"),
      field(TIME, "timestamp"),
      ...(this.#precision === "ns" ? [field(TIME_NS, "long")] : []),
      ...this.#columns.map(({ name, measurement, type }) =>
        field(name, DELTA_TYPES[type], { "ringtide.measurement": measurement, "ringtide.type": type }),
      ),
      field(MONTH, "string"),
    ];
  }

  #add(column: SeriesColumn): number {
    if (this.#columns.length >= MAX_COLUMNS)
      throw new RingtideError(
        "EXPORT_REFUSED",
        `a table would have more than ${MAX_COLUMNS} columns, one per field name. Export to a new destination with a table per measurement (--table-per-measurement, or table_per_measurement of the SyncTool), or export narrower paths to separate destinations`,
      );
    const place = this.#columns.length;
    const others = this.numbersOf(column.measurement);
    for (const other of others) this.#siblings.set(other, [...(this.#siblings.get(other) ?? []), place]);
    if (others.length > 0) this.#siblings.set(place, others);
    this.#columns.push(column);
    this.#names.add(column.name.toLowerCase());
    return place;
  }

  #nameFor(measurement: string, type: ColumnType): string {
    const plain = nameOfNode(measurement).replaceAll(FORBIDDEN, "_") || "_";
    const isTaken = (name: string) => this.#names.has(name.toLowerCase());
    const hasColumn = this.#columns.some((column) => column.measurement === measurement);
    const base = hasColumn ? `${plain}_${type.toLowerCase()}` : plain;
    for (let i = 1, name = base; ; name = `${base}_${++i}`) if (!isTaken(name)) return name;
  }
}
