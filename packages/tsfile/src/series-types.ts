import { RingtideError } from "@ringtide/common";
import { DataType } from "./types.ts";

/** What the values of a series stand for, where its stored type does not say it. Blocks and files know nothing of it. */
export type Meaning = "TIMESTAMP" | "DATE" | "STRING";

/** A series or a column: how it is stored, and what that means. */
export interface Typed {
  readonly type: DataType;
  readonly meaning?: Meaning | undefined;
}

/** Stored type and meaning as one code, that of the IoTDB client protocol: the types as users know them. */
export const SeriesType = { ...DataType, TIMESTAMP: 8, DATE: 9, STRING: 11 } as const;
export type SeriesTypeName = keyof typeof SeriesType;
export type SeriesType = (typeof SeriesType)[SeriesTypeName];

const STORED = { TIMESTAMP: DataType.INT64, DATE: DataType.INT32, STRING: DataType.TEXT } as const;

const CODES: ReadonlyMap<string, SeriesType> = new Map(Object.entries(SeriesType));
/** By code. */
const NAMES: SeriesTypeName[] = [];
const TYPED: Typed[] = [];
for (const [name, code] of Object.entries(SeriesType) as [SeriesTypeName, SeriesType][]) {
  NAMES[code] = name;
  TYPED[code] = isMeaning(name) ? { type: STORED[name], meaning: name } : { type: DataType[name] };
}

export function isMeaning(name: string): name is Meaning {
  return Object.hasOwn(STORED, name);
}

export function isSeriesType(code: number): code is SeriesType {
  return TYPED[code] !== undefined;
}

/** True for a code that blocks may have. */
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

/** `DOUBLE` for 4. */
export function typeName(type: DataType): keyof typeof DataType;
export function typeName(type: SeriesType): SeriesTypeName;
export function typeName(type: SeriesType): SeriesTypeName {
  return NAMES[type] as SeriesTypeName;
}

/** The type with this name, in upper or lower case. TYPE_MISMATCH when there is none. */
export function seriesTypeNamed(name: string): SeriesType {
  const code = CODES.get(name) ?? CODES.get(name.toUpperCase());
  if (code !== undefined) return code;
  throw new RingtideError("TYPE_MISMATCH", `no data type '${name}': expected one of ${Object.keys(SeriesType)}`);
}

/** How the type with this name is stored. Errors as those of `seriesTypeNamed`. */
export function typeOf(name: string): DataType {
  return storedType(seriesTypeNamed(name));
}
