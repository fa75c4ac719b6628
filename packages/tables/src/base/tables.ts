/* Tables, and the scans that read them. Apart from `TableSource`, these are plain data that is sent to the engines. */

/** Named as in PostgreSQL. */
export type ColumnType = "bool" | "int4" | "int8" | "float4" | "float8" | "text" | "date" | "timestamp" | "timestamptz";

export interface TableColumn {
  readonly name: string;
  readonly type: ColumnType;
  readonly role: "time" | "timeNs" | "device" | "tag" | "field";
  /** The tag's key or the field's name in the cluster. */
  readonly key: string;
}

export interface TableName {
  readonly schema: string;
  readonly name: string;
}

export interface Table extends TableName {
  readonly kind: "series" | "tags" | "file" | "query";
  readonly columns: readonly TableColumn[];
}

export type TableReference =
  | { readonly kind: "name"; readonly schema: string | undefined; readonly name: string }
  | QueryReference;

/** `params` has the values of the placeholders, in the JSON that /sql takes. */
export type QueryReference = { readonly kind: "query"; readonly sql: string; readonly params?: string };

/** Inclusive bounds, in microseconds since 1970. */
export interface TimeRange {
  readonly fromUs?: bigint | undefined;
  readonly toUs?: bigint | undefined;
}

/** The values that a tag or `_device` may have. `column` is an index into the table's columns. */
export type DeviceFilter = { readonly column: number; readonly values: readonly string[] };

/** `rows` ignores its column. */
export interface PartialAggregate {
  readonly function: "rows" | "count" | "sum" | "min" | "max";
  readonly column: number;
}

export function partialType(partial: PartialAggregate["function"], { type }: TableColumn): ColumnType {
  if (partial === "min" || partial === "max") return type;
  return partial === "sum" && !type.startsWith("int") ? "float8" : "int8";
}

/**
 * Asks for one or more rows for each device and window that has points in the scan's range, which is then exact.
 * A row's time is that of the first point it covers. The partials are numbered after the table's columns.
 */
export interface Aggregation {
  /** Whole seconds, counted from 1970. Zero for one window over the whole range. */
  readonly windowUs: bigint;
  /** Before this time, a time zone of the statement does not fit the windows, so rows are not merged. */
  readonly alignedFromUs?: bigint | undefined;
  readonly partials: readonly PartialAggregate[];
}

/** A scan may return rows outside `range` and `filters`, because the engine applies all conditions again. */
export interface Scan {
  /** Indexes into the table's columns, in the order of a batch's vectors. */
  readonly columns: readonly number[];
  readonly range: TimeRange;
  readonly filters: readonly DeviceFilter[];
  /** The engine needs only this many rows. */
  readonly limit?: number | undefined;
  readonly aggregation?: Aggregation;
  /**
   * Asks for the latest row of each device in the range, which is then exact, and for no other. With an aggregation, they
   * are added to its rows, and their partials are NULL.
   */
  readonly isLatest?: boolean;
}

/** Timestamps are in microseconds, and dates in days. Each row of a text column is an index into `texts`. */
export interface Vector {
  readonly values: Uint8Array | Int32Array | BigInt64Array | Float32Array | Float64Array;
  readonly texts?: readonly string[];
  /** One byte for each row, which is 0 for NULL. Absent if no value is NULL. */
  readonly present?: Uint8Array;
}

export interface Batch {
  readonly rows: number;
  readonly vectors: readonly Vector[];
}

/** A table as the gateway reads it for one statement. */
export interface TableSource {
  readonly table: Table;
  read(scan: Scan, signal: AbortSignal, notice: (text: string) => void): AsyncGenerator<Batch>;
  /** The Ringtide statements that `read` would run. */
  explain(scan: Scan): readonly string[];
}

/** The tables of the catalog, and notices about those that it omits. */
export interface TableList {
  readonly tables: readonly Table[];
  readonly notices: readonly string[];
}
