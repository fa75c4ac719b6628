import { type Precision, RingtideError } from "@ringtide/common";
import type { ParquetWriter } from "hyparquet-writer";

export type ParquetColumn = ConstructorParameters<typeof ParquetWriter>[0]["schema"][number];

const TIME_UNITS = {
  ms: { unit: "MILLIS", converted: "TIMESTAMP_MILLIS" },
  us: { unit: "MICROS", converted: "TIMESTAMP_MICROS" },
  ns: { unit: "NANOS", converted: undefined },
} as const;

/** Returns a required timestamp column whose values are ticks of that precision. */
export function timeColumn(name: string, precision: Precision): ParquetColumn {
  return { name, type: "INT64", repetition_type: "REQUIRED", ...timestampOf(precision) };
}

function timestampOf(precision: Precision): Pick<ParquetColumn, "converted_type" | "logical_type"> {
  const { unit, converted } = TIME_UNITS[precision];
  return {
    logical_type: { type: "TIMESTAMP", isAdjustedToUTC: true, unit },
    ...(converted !== undefined && { converted_type: converted }),
  };
}

/**
 * Returns a nullable column for a series type. Pass a DATE as days since 1970, a TIMESTAMP as microseconds, and a BLOB
 * as its `blobText`.
 */
export function valueColumn(name: string, type: string): ParquetColumn {
  return { name, repetition_type: "OPTIONAL", ...typeOf(type) };
}

function typeOf(type: string): Pick<ParquetColumn, "type" | "converted_type" | "logical_type"> {
  switch (type) {
    case "BOOLEAN":
    case "INT32":
    case "INT64":
    case "FLOAT":
    case "DOUBLE":
      return { type };
    case "TEXT":
      return { type: "BYTE_ARRAY", converted_type: "UTF8", logical_type: { type: "STRING" } };
    case "BLOB":
      return { type: "BYTE_ARRAY" };
    case "DATE":
      return { type: "INT32", converted_type: "DATE", logical_type: { type: "DATE" } };
    case "TIMESTAMP":
      return { type: "INT64", ...timestampOf("us") };
    default:
      throw new RingtideError("UNSUPPORTED", `this version has no Parquet mapping for the type '${type}'`);
  }
}
