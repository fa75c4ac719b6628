/* The PostgreSQL types of results and parameters, and their counterparts in DuckDB. */
import { type DuckDBType, DuckDBTypeId } from "@duckdb/node-api";
import { decodeNumeric, float4Text, float8Text, numericWords } from "./numbers.ts";
import type { Output } from "./output.ts";
import * as times from "./times.ts";
import { INFINITE_DAYS, INFINITE_US, type Zone } from "./times.ts";

interface Codec<Value> {
  text(value: Value, zone: Zone): string;
  binary(value: Value, output: Output): void;
  /** Converts a binary parameter to text. */
  decode(bytes: Buffer): string;
}

export interface ScalarType extends Codec<unknown> {
  readonly oid: number;
  readonly arrayOid: number;
  readonly size: number;
  /** The DuckDB type to which a value is cast. */
  readonly sql: string;
}

export interface ValueType {
  readonly scalar: ScalarType;
  /** 0 unless the type is an array. */
  readonly dimensions: number;
}

/** Binary dates and timestamps count from the year 2000. */
const EPOCH_DAYS = 10_957;
const EPOCH_US = 946_684_800_000_000n;
const UTF8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

const TEXT: Codec<unknown> = {
  text: (value) => String(value),
  binary: (value, output) => output.text(String(value)),
  decode: (bytes) => UTF8.decode(bytes),
};

function define<Value>(sql: string, oid: number, arrayOid: number, size: number, codec: Partial<Codec<Value>>) {
  return { sql, oid, arrayOid, size, ...TEXT, ...codec } as ScalarType;
}

function integer(size: 2 | 4 | 8): Partial<Codec<number | bigint>> {
  return {
    binary: (value, output) => (size === 8 ? output.int64(BigInt(value)) : output.int(Number(value), size)),
    decode: (bytes) => String(size === 8 ? bytes.readBigInt64BE() : bytes.readIntBE(0, size)),
  };
}

function float(size: 4 | 8): Codec<number> {
  return {
    text: (value) => (size === 4 ? float4Text(value) : float8Text(value)),
    binary: (value, output) => output.float(value, size),
    decode: (bytes) => float8Text(size === 4 ? bytes.readFloatBE() : bytes.readDoubleBE()),
  };
}

function timestamp(hasZone: boolean): Codec<{ micros: bigint }> {
  const shift = (us: bigint, by: bigint) => (us <= -INFINITE_US ? ~INFINITE_US : us === INFINITE_US ? us : us + by);
  return {
    text: ({ micros }, zone) => times.timestampText(micros, hasZone ? zone : undefined),
    binary: ({ micros }, output) => output.int64(shift(micros, -EPOCH_US)),
    decode: (bytes) => times.timestampText(shift(bytes.readBigInt64BE(), EPOCH_US), hasZone ? () => 0 : undefined),
  };
}

/** The infinities stay at the ends of the range. */
function shiftDays(days: number, by: number): number {
  return days <= -INFINITE_DAYS ? ~INFINITE_DAYS : days === INFINITE_DAYS ? days : days + by;
}

export const TYPES = {
  bool: define<boolean>("BOOLEAN", 16, 1000, 1, {
    text: (value) => (value ? "t" : "f"),
    binary: (value, output) => output.int(Number(value), 1),
    decode: (bytes) => String(bytes[0] !== 0),
  }),
  int2: define("SMALLINT", 21, 1005, 2, integer(2)),
  int4: define("INTEGER", 23, 1007, 4, integer(4)),
  int8: define("BIGINT", 20, 1016, 8, integer(8)),
  float4: define("FLOAT", 700, 1021, 4, float(4)),
  float8: define("DOUBLE", 701, 1022, 8, float(8)),
  numeric: define("DOUBLE", 1700, 1231, -1, {
    binary(value, output) {
      for (const word of numericWords(String(value))) output.int(word, 2);
    },
    decode: decodeNumeric,
  }),
  text: define("VARCHAR", 25, 1009, -1, TEXT),
  varchar: define("VARCHAR", 1043, 1015, -1, TEXT),
  bpchar: define("VARCHAR", 1042, 1014, -1, TEXT),
  name: define("VARCHAR", 19, 1003, -1, TEXT),
  json: define("JSON", 114, 199, -1, TEXT),
  jsonb: define("JSON", 3802, 3807, -1, { decode: (bytes) => UTF8.decode(bytes.subarray(1)) }),
  bytea: define<{ bytes: Uint8Array }>("BLOB", 17, 1001, -1, {
    text: ({ bytes }) => `\\x${Buffer.from(bytes).toString("hex")}`,
    binary: ({ bytes }, output) => output.bytes(bytes),
    decode: (bytes) => `\\x${bytes.toString("hex")}`,
  }),
  uuid: define("UUID", 2950, 2951, 16, {
    binary: (value, output) => output.bytes(Buffer.from(String(value).replaceAll("-", ""), "hex")),
    decode: (bytes) => bytes.toString("hex"),
  }),
  date: define<{ days: number }>("DATE", 1082, 1182, 4, {
    text: ({ days }) => times.dateText(days),
    binary: ({ days }, output) => output.int(shiftDays(days, -EPOCH_DAYS), 4),
    decode: (bytes) => times.dateText(shiftDays(bytes.readInt32BE(), EPOCH_DAYS)),
  }),
  time: define<{ micros: bigint }>("TIME", 1083, 1183, 8, {
    text: ({ micros }) => times.timeText(micros),
    binary: ({ micros }, output) => output.int64(micros),
    decode: (bytes) => times.timeText(bytes.readBigInt64BE()),
  }),
  timetz: define<{ micros: bigint; offset: number }>("TIMETZ", 1266, 1270, 12, {
    text: ({ micros, offset }) => times.timeText(micros) + times.offsetText(offset),
    binary: ({ micros, offset }, output) => output.int64(micros).int(-offset, 4),
    decode: (bytes) => times.timeText(bytes.readBigInt64BE()) + times.offsetText(-bytes.readInt32BE(8)),
  }),
  timestamp: define("TIMESTAMP", 1114, 1115, 8, timestamp(false)),
  timestamptz: define("TIMESTAMPTZ", 1184, 1185, 8, timestamp(true)),
  interval: define<{ months: number; days: number; micros: bigint }>("INTERVAL", 1186, 1187, 16, {
    text: ({ months, days, micros }) => times.intervalText(months, days, micros),
    binary: ({ months, days, micros }, output) => output.int64(micros).int(days, 4).int(months, 4),
    decode: (bytes) => times.intervalText(bytes.readInt32BE(12), bytes.readInt32BE(8), bytes.readBigInt64BE()),
  }),
} as const;

const DUCKDB_TYPES: readonly (readonly [ScalarType, ...(keyof typeof DuckDBTypeId)[]])[] = [
  [TYPES.bool, "BOOLEAN"],
  [TYPES.int2, "TINYINT", "UTINYINT", "SMALLINT"],
  [TYPES.int4, "USMALLINT", "INTEGER"],
  [TYPES.int8, "UINTEGER", "BIGINT"],
  [TYPES.float4, "FLOAT"],
  [TYPES.float8, "DOUBLE"],
  [TYPES.numeric, "DECIMAL", "UBIGINT", "HUGEINT", "UHUGEINT", "BIGNUM"],
  [TYPES.text, "VARCHAR", "ENUM", "BIT", "SQLNULL"],
  [TYPES.bytea, "BLOB"],
  [TYPES.uuid, "UUID"],
  [TYPES.date, "DATE"],
  [TYPES.time, "TIME", "TIME_NS"],
  [TYPES.timetz, "TIME_TZ"],
  [TYPES.timestamp, "TIMESTAMP", "TIMESTAMP_S", "TIMESTAMP_MS", "TIMESTAMP_NS"],
  [TYPES.timestamptz, "TIMESTAMP_TZ", "TIMESTAMP_TZ_NS"],
  [TYPES.interval, "INTERVAL"],
];

/** Undefined if PostgreSQL has no such type. */
export function typeFromDuckDB(type: DuckDBType, dimensions = 0): ValueType | undefined {
  if (type.typeId === DuckDBTypeId.LIST || type.typeId === DuckDBTypeId.ARRAY) {
    return typeFromDuckDB(type.valueType, dimensions + 1);
  }
  const scalar = DUCKDB_TYPES.find(([, ...names]) => names.some((name) => DuckDBTypeId[name] === type.typeId))?.[0];
  return scalar && { scalar: type.alias === "JSON" ? TYPES.json : scalar, dimensions };
}

export function typeFromOid(oid: number): ValueType | undefined {
  const scalar = Object.values(TYPES).find((type) => type.oid === oid || type.arrayOid === oid);
  return scalar && { scalar, dimensions: scalar.oid === oid ? 0 : 1 };
}

export function oidOf(type: ValueType): number {
  return type.dimensions === 0 ? type.scalar.oid : type.scalar.arrayOid;
}

/** The cast, if any, that values need to be encoded as `target`. The codecs of times expect microseconds. */
export function castSuffix(type: DuckDBType, target: ValueType): string {
  const own = typeFromDuckDB(type);
  const fits = own && oidOf(own) === oidOf(target) && !/_[MN]?S\b|NULL/.test(type.toString());
  return fits ? "" : `::${target.scalar.sql}${"[]".repeat(target.dimensions)}`;
}
