/* The PostgreSQL types of results and parameters, and their counterparts in DuckDB. */
import * as duckdb from "@duckdb/node-api";
import { decodeText } from "../protocol/reader.ts";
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
  /** The DuckDB type to which a value is cast, and its name. */
  readonly native: duckdb.DuckDBType;
  readonly sql: string;
}

export interface ValueType {
  readonly scalar: ScalarType;
  readonly isArray: boolean;
}

/** Binary dates and timestamps count from the year 2000. */
const EPOCH_DAYS = 10_957;
const EPOCH_US = 946_684_800_000_000n;

const TEXT: Codec<unknown> = {
  text: (value) => String(value),
  binary: (value, output) => output.text(String(value)),
  decode: decodeText,
};

function define<T>(native: duckdb.DuckDBType, oid: number, arrayOid: number, size: number, codec: Partial<Codec<T>>) {
  const sql = native.alias ?? native.toString().replace(" WITH TIME ZONE", "TZ");
  return { native, sql, oid, arrayOid, size, ...TEXT, ...codec } as ScalarType;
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

/** If several have the same DuckDB type, results get the first. */
export const TYPES = {
  bool: define<boolean>(duckdb.BOOLEAN, 16, 1000, 1, {
    text: (value) => (value ? "t" : "f"),
    binary: (value, output) => output.int(Number(value), 1),
    decode: (bytes) => String(bytes[0] !== 0),
  }),
  int2: define(duckdb.SMALLINT, 21, 1005, 2, integer(2)),
  int4: define(duckdb.INTEGER, 23, 1007, 4, integer(4)),
  int8: define(duckdb.BIGINT, 20, 1016, 8, integer(8)),
  float4: define(duckdb.FLOAT, 700, 1021, 4, float(4)),
  float8: define(duckdb.DOUBLE, 701, 1022, 8, float(8)),
  numeric: define(duckdb.DOUBLE, 1700, 1231, -1, {
    binary(value, output) {
      for (const word of numericWords(String(value))) output.int(word, 2);
    },
    decode: decodeNumeric,
  }),
  text: define(duckdb.VARCHAR, 25, 1009, -1, TEXT),
  varchar: define(duckdb.VARCHAR, 1043, 1015, -1, TEXT),
  bpchar: define(duckdb.VARCHAR, 1042, 1014, -1, TEXT),
  name: define(duckdb.VARCHAR, 19, 1003, -1, TEXT),
  json: define(duckdb.DuckDBVarCharType.create("JSON"), 114, 199, -1, TEXT),
  date: define<{ days: number }>(duckdb.DATE, 1082, 1182, 4, {
    text: ({ days }) => times.dateText(days),
    binary: ({ days }, output) => output.int(shiftDays(days, -EPOCH_DAYS), 4),
    decode: (bytes) => times.dateText(shiftDays(bytes.readInt32BE(), EPOCH_DAYS)),
  }),
  time: define<{ micros: bigint }>(duckdb.TIME, 1083, 1183, 8, {
    text: ({ micros }) => times.timeText(micros),
    binary: ({ micros }, output) => output.int64(micros),
    decode: (bytes) => times.timeText(bytes.readBigInt64BE()),
  }),
  timestamp: define(duckdb.TIMESTAMP, 1114, 1115, 8, timestamp(false)),
  timestamptz: define(duckdb.TIMESTAMPTZ, 1184, 1185, 8, timestamp(true)),
  interval: define<{ months: number; days: number; micros: bigint }>(duckdb.INTERVAL, 1186, 1187, 16, {
    text: ({ months, days, micros }) => times.intervalText(months, days, micros),
    binary: ({ months, days, micros }, output) => output.int64(micros).int(days, 4).int(months, 4),
    decode: (bytes) => times.intervalText(bytes.readInt32BE(12), bytes.readInt32BE(8), bytes.readBigInt64BE()),
  }),
} as const;

/** The closest types for those of DuckDB that are not the `native` type of any. */
const SUBSTITUTES: readonly (readonly [ScalarType, RegExp])[] = [
  [TYPES.int2, /^U?TINYINT$/],
  [TYPES.int8, /^(USMALLINT|UINTEGER)$/],
  [TYPES.numeric, /^(DECIMAL|UBIGINT|U?HUGEINT|BIGNUM)$/],
  [TYPES.text, /^(ENUM|BIT|SQLNULL)$/],
  [TYPES.timestamp, /^TIMESTAMP_[MN]?S$/],
  [TYPES.timestamptz, /^TIMESTAMP_TZ_NS$/],
];

/** Undefined if the gateway cannot encode the type. */
export function typeFromDuckDB(type: duckdb.DuckDBType): ValueType | undefined {
  const isArray = type instanceof duckdb.DuckDBListType || type instanceof duckdb.DuckDBArrayType;
  const { typeId, alias } = isArray ? type.valueType : type;
  const substitute = SUBSTITUTES.find(([, names]) => names.test(duckdb.DuckDBTypeId[typeId]))?.[0];
  const scalar = substitute ?? Object.values(TYPES).find(({ native }) => native.typeId === typeId);
  return scalar && { scalar: alias === "JSON" ? TYPES.json : scalar, isArray };
}

export function typeFromOid(oid: number): ValueType | undefined {
  const scalar = Object.values(TYPES).find((type) => type.oid === oid || type.arrayOid === oid);
  return scalar && { scalar, isArray: scalar.oid !== oid };
}

export function oidOf(type: ValueType): number {
  return type.isArray ? type.scalar.arrayOid : type.scalar.oid;
}

/** The cast, if any, that values need to be encoded as `target`. The codecs of times expect microseconds. */
export function castSuffix(type: duckdb.DuckDBType, target: ValueType): string {
  const own = typeFromDuckDB(type);
  const fits = own && oidOf(own) === oidOf(target) && !/_[MN]?S\b|NULL/.test(type.toString());
  return fits ? "" : `::${target.scalar.sql}${target.isArray ? "[]" : ""}`;
}
