import { isNode, plainNode, RingtideError, splitPath } from "@ringtide/common";
import {
  batchOfRow,
  blobColumn,
  type Column,
  type ColumnBatch,
  columnFromValues,
  DATES,
  DataType,
  type EncoderVersion,
  encodeBlock,
  firstNonDate,
  onlyRowOf,
  type PlainRow,
  parseDate,
  SeriesType,
  type SeriesTypeName,
  seriesTypeNamed,
  type Times,
  tabletBatches,
  typedAs,
  typeName,
  typeOf,
  type Value,
} from "@ringtide/tsfile";
import { isDate, type Precision, type TimeInput, type TimeUnit, tabletTimes, ticksOf } from "./time.ts";

/**
 * A tablet is encoded before its cluster is known, and nodes of 0.6.0 read no newer version while their cluster version is
 * below 4. Compactions apply the newer encodings later.
 */
const TABLET_ENCODER: EncoderVersion = 2;

export type { Times };

/**
 * The values of one measurement, one per row. A typed array must match the column's type; BOOLEAN uses the bytes 0 and
 * 1. A DATE is `"2026-12-31"` or 20261231, a TIMESTAMP is a `Date` or an integer in the cluster's precision, and a BLOB
 * is a `Uint8Array`.
 */
export type Values =
  | readonly (Value | Uint8Array | Date | null | undefined)[]
  | Uint8Array
  | Int32Array
  | BigInt64Array
  | Float32Array
  | Float64Array;

export interface TabletColumn {
  readonly name: string;
  readonly type: SeriesTypeName;
  readonly values: Values;
}

/** Rows of one device, encoded in the form that is sent and stored. Create it with `tabletFromArrays`. */
export class Tablet {
  readonly device: string;
  readonly measurements: readonly string[];
  /** For each column, its logical type (DATE, TIMESTAMP or STRING) or "". Empty if no column has one. */
  readonly meanings: readonly string[];
  /** Number of rows that will be written. Rows with the same time count once. */
  readonly rows: number;
  /** The tablet's only row, if it can be sent unencoded. */
  readonly plainRow: PlainRow | undefined;
  /** The precision that the times were converted to. Undefined if they were given in the cluster's precision. */
  readonly precision: Precision | undefined;
  /** Not a `#` field, which could not be read through the proxies that some frameworks wrap around objects. */
  private encoded: readonly Uint8Array[] | undefined;

  constructor(
    device: string,
    measurements: readonly string[],
    batches: readonly ColumnBatch[],
    precision?: Precision | undefined,
    types: readonly SeriesType[] = [],
  ) {
    const meanings = types.map((type) => typedAs(type).meaning ?? "");
    this.meanings = meanings.some((meaning) => meaning !== "") ? meanings : [];
    this.device = device;
    this.precision = precision;
    this.measurements = measurements;
    const [first, second] = batches;
    const isSingle = first !== undefined && second === undefined && types.length === measurements.length;
    this.plainRow = isSingle ? onlyRowOf({ device, measurements, types }, first) : undefined;
    // Encode now, because the caller owns the arrays and may modify them later.
    if (this.plainRow === undefined) this.encoded = batches.map((batch) => encodeBlock(batch, TABLET_ENCODER));
    this.rows = batches.reduce((sum, batch) => sum + batch.rows, 0);
  }

  get blocks(): readonly Uint8Array[] {
    this.encoded ??= this.plainRow === undefined ? [] : [encodeBlock(batchOfRow(this.plainRow), TABLET_ENCODER)];
    return this.encoded;
  }

  /** Total size of the encoded blocks. */
  get sizeBytes(): number {
    return this.blocks.reduce((sum, block) => sum + block.length, 0);
  }
}

/** Rows of one device. */
export interface TabletInput {
  readonly device: string;
  /** One time per row, in any order. Numbers and bigints are in `unit`, or by default in the cluster's precision. */
  readonly times: Times | readonly TimeInput[];
  readonly columns: readonly TabletColumn[];
  /** The unit of numeric times. */
  readonly unit?: TimeUnit;
  /**
   * The cluster's precision, `session.cluster.precision`. Required with a `Date` or a `unit`, unless the precision is
   * milliseconds. If you pass this object to `session.insert`, it is filled in.
   */
  readonly precision?: Precision;
}

/**
 * Encodes rows of one device. Times may be in any order. For duplicate times, the later row wins, column by column.
 *
 * Errors:
 * - PATH_INVALID: the device is not a valid path.
 * - TABLET_SHAPE: the columns differ in length, a name occurs twice, or there are no rows.
 * - TYPE_MISMATCH, VALUE_OUT_OF_RANGE: a value is not valid for its column's type.
 * - TIME_OUT_OF_RANGE: a time is not an integer, is an unsafe integer given as a number, exceeds 64 bits, or is finer
 *   than the precision.
 *
 * ```ts
 * const tablet = tabletFromArrays({
 *   device: "root.home.kitchen",
 *   times: [new Date("2026-01-01T08:00:00Z"), new Date("2026-01-01T08:01:00Z")],
 *   columns: [{ name: "temperature", type: "DOUBLE", values: [21.5, null] }],
 * });
 * await session.insert(tablet);
 * ```
 */
export function tabletFromArrays(input: TabletInput): Tablet {
  return tabletFor(input, input?.precision);
}

/** Like `tabletFromArrays`, for a cluster whose precision is known. */
export function tabletFor(input: TabletInput, precision: Precision | undefined): Tablet {
  const { times, values, madeFor } = arraysOf(input, precision);
  const names = input.columns.map((column) => measurementOf(column.name));
  const types = input.columns.map(({ type }) => seriesTypeNamed(type));
  return new Tablet(input.device, names, [...tabletBatches(times, values)], madeFor, types);
}

/** A key that is a node of a path names that series. Any other, such as `PM2.5`, names the same series as in line protocol. */
export function measurementOf(key: string): string {
  return key === "" || isNode(key) ? key : plainNode(key);
}

/** Validates the input and returns its times and columns. `madeFor` is the precision if any time was converted. */
export function arraysOf(input: TabletInput, precision: Precision = "ms") {
  checkForm(input);
  const { device, times, columns } = input;
  splitPath(device);
  const rows = times.length;
  if (rows === 0 || columns.length === 0)
    throw new RingtideError("TABLET_SHAPE", `tablet of ${device}: it has ${rows} rows and ${columns.length} columns`);
  checkColumns(device, rows, columns);
  const values = columns.map((column) => columnOf(device, column, precision));
  const converted = tabletTimes(times, input.unit, precision);
  return { times: converted.times, values, madeFor: columns.some(hasDates) ? precision : converted.madeFor };
}

function hasDates({ type, values }: TabletColumn): boolean {
  if (seriesTypeNamed(type) !== SeriesType.TIMESTAMP || !Array.isArray(values)) return false;
  return values.some((value) => typeof value === "object" && isDate(value));
}

/** Checks the input's structure, for callers that do not use TypeScript. */
function checkForm(input: unknown): void {
  const { device, times, columns } = (input ?? {}) as Record<string, unknown>;
  const isForm = typeof device === "string" && isList(times) && Array.isArray(columns) && columns.every(isColumn);
  if (isForm) return;
  throw new RingtideError(
    "TABLET_SHAPE",
    "rows must have the form { device, times, columns: [{ name, type, values }] }, with one time and value per row",
  );
}

function isColumn(column: unknown): boolean {
  const { name, type, values } = (column ?? {}) as Record<string, unknown>;
  return typeof name === "string" && typeof type === "string" && isList(values);
}

function isList(value: unknown): boolean {
  return Array.isArray(value) || (ArrayBuffer.isView(value) && !(value instanceof DataView));
}

function checkColumns(device: string, rows: number, columns: readonly TabletColumn[]): void {
  const names = new Set<string>();
  for (const { name, values } of columns) {
    if (values.length !== rows)
      throw new RingtideError(
        "TABLET_SHAPE",
        `tablet of ${device}: column ${name} has ${values.length} values for ${rows} times`,
      );
    if (names.has(measurementOf(name)))
      throw new RingtideError("TABLET_SHAPE", `tablet of ${device}: column ${name} occurs twice`);
    names.add(measurementOf(name));
  }
}

function columnOf(device: string, column: TabletColumn, precision: Precision): Column {
  const { name, type, values } = column;
  try {
    if (Array.isArray(values) && hasDates(column)) {
      const ticks = values.map((value) => (isDate(value) ? BigInt(ticksOf(value, undefined, precision)) : value));
      return columnFrom(DataType.INT64, ticks);
    }
    return seriesTypeNamed(type) === SeriesType.DATE ? datesFrom(values) : columnFrom(typeOf(type), values);
  } catch (error) {
    if (!(error instanceof RingtideError)) throw error;
    throw new RingtideError(error.code, `tablet of ${device}, column ${name}: ${error.message}`);
  }
}

function datesFrom(values: Values): Column {
  const dateOf = (value: unknown, row: number) => {
    if (typeof value !== "string") return value as Value;
    const date = parseDate(value);
    if (date !== undefined) return date;
    throw new RingtideError("VALUE_OUT_OF_RANGE", `row ${row}: '${value.slice(0, 40)}' is not ${DATES}`);
  };
  const column = columnFrom(DataType.INT32, Array.isArray(values) ? values.map(dateOf) : values);
  const other = firstNonDate(column);
  if (other === undefined) return column;
  throw new RingtideError("VALUE_OUT_OF_RANGE", `${other} is not ${DATES}`);
}

/** A typed array of the column's type is used without copying. Only the encoder copies its bytes. */
function columnFrom(type: DataType, values: Values): Column {
  if (type === DataType.DOUBLE && values instanceof Float64Array) return { type, values, present: undefined };
  if (type === DataType.FLOAT && values instanceof Float32Array) return { type, values, present: undefined };
  if (type === DataType.INT32 && values instanceof Int32Array) return { type, values, present: undefined };
  if (type === DataType.INT64 && values instanceof BigInt64Array) return { type, values, present: undefined };
  if (type === DataType.BOOLEAN && values instanceof Uint8Array) {
    if (values.some((value) => value > 1))
      throw new RingtideError("VALUE_OUT_OF_RANGE", "BOOLEAN bytes must be 0 or 1");
    return { type, values, present: undefined };
  }
  if (Array.isArray(values)) {
    if (type === DataType.FLOAT) refuseChanged(values);
    return type === DataType.BLOB ? blobColumn(values) : columnFromValues(type, values);
  }
  throw new RingtideError("TYPE_MISMATCH", `${typeName(type)} expected, got ${values.constructor.name}`);
}

/** Rejects integers that FLOAT cannot represent exactly. Fractions may be rounded. */
function refuseChanged(values: readonly unknown[]): void {
  const row = values.findIndex((value) => Number.isSafeInteger(value) && Math.fround(value as number) !== value);
  if (row < 0) return;
  throw new RingtideError(
    "VALUE_OUT_OF_RANGE",
    `row ${row}: FLOAT cannot represent ${values[row]} exactly; use DOUBLE for such values`,
  );
}
