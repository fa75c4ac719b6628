import { RingtideError } from "@ringtide/common";
import { DataType } from "./types.ts";

/** The logical type of a series whose stored type does not imply it. Blocks and files do not record it. */
export type LogicalType = "TIMESTAMP" | "DATE" | "STRING";

/** The stored type and logical type of a series or column. */
export interface Typed {
  readonly type: DataType;
  readonly meaning?: LogicalType | undefined;
}

/** The types that users see: stored type and meaning as one code, the same as in the IoTDB client protocol. */
export const SeriesType = { ...DataType, TIMESTAMP: 8, DATE: 9, STRING: 11 } as const;
export type SeriesTypeName = keyof typeof SeriesType;
export type SeriesType = (typeof SeriesType)[SeriesTypeName];

const STORED = { TIMESTAMP: DataType.INT64, DATE: DataType.INT32, STRING: DataType.TEXT } as const;

const CODES: ReadonlyMap<string, SeriesType> = new Map(Object.entries(SeriesType));
/** Indexed by type code. */
const NAMES: SeriesTypeName[] = [];
const TYPED: Typed[] = [];
for (const [name, code] of Object.entries(SeriesType) as [SeriesTypeName, SeriesType][]) {
  NAMES[code] = name;
  TYPED[code] = isLogicalType(name) ? { type: STORED[name], meaning: name } : { type: DataType[name] };
}

export function isLogicalType(name: string): name is LogicalType {
  return Object.hasOwn(STORED, name);
}

export function isSeriesType(code: number): code is SeriesType {
  return TYPED[code] !== undefined;
}

/** True for a type code that can occur in a block. */
export function isDataType(code: number): code is DataType {
  return TYPED[code]?.type === code;
}

export function seriesTypeOf({ type, meaning }: Typed): SeriesType {
  return meaning === undefined ? type : SeriesType[meaning];
}

/** The reverse of `seriesTypeOf`. */
export function typedAs(type: SeriesType): Typed {
  return TYPED[type] as Typed;
}

export function storedType(type: SeriesType): DataType {
  return typedAs(type).type;
}

/** Returns the name of a type code, such as `DOUBLE` for 4. */
export function typeName(type: DataType): keyof typeof DataType;
export function typeName(type: SeriesType): SeriesTypeName;
export function typeName(type: SeriesType): SeriesTypeName {
  return NAMES[type] as SeriesTypeName;
}

/** Looks up a type by name, ignoring case. Throws TYPE_MISMATCH for an unknown name. */
export function seriesTypeNamed(name: string): SeriesType {
  const code = CODES.get(name) ?? CODES.get(name.toUpperCase());
  if (code !== undefined) return code;
  throw new RingtideError("TYPE_MISMATCH", `unknown data type '${name}': expected one of ${Object.keys(SeriesType)}`);
}

/** Returns the stored type for a type name. Throws like `seriesTypeNamed`. */
export function typeOf(name: string): DataType {
  return storedType(seriesTypeNamed(name));
}
