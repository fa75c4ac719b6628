const NUMERIC = ["INT32", "INT64", "FLOAT", "DOUBLE"] as const;
/** Non-numeric types that have a minimum and a maximum. */
const WITH_ORDER = ["STRING", "DATE", "TIMESTAMP"] as const;
export const DATA_TYPES = ["BOOLEAN", ...NUMERIC, "TEXT", ...WITH_ORDER, "BLOB"] as const;

/** The type of a series, or of a result. */
export type TypeName = (typeof DATA_TYPES)[number];

export interface TypeSet {
  readonly types: readonly TypeName[];
  /** The name of the set in error messages and in the manual. */
  readonly words: string;
}

export const NUMBERS: TypeSet = { types: NUMERIC, words: "numbers" };
export const WHOLE_NUMBERS: TypeSet = { types: ["INT32", "INT64"], words: "integers" };
export const TEXTS: TypeSet = { types: ["TEXT", "STRING"], words: "strings" };
/** Types that can be compared with < and >. */
export const ORDERED: TypeSet = { types: [...NUMERIC, "TEXT", ...WITH_ORDER], words: "numbers or strings" };
/** Types whose minimum and maximum the aggregates can compute. */
export const RANKED: TypeSet = { types: [...NUMERIC, ...WITH_ORDER], words: "numbers" };
export const CONDITIONS: TypeSet = { types: ["BOOLEAN"], words: "booleans" };
export const ANYTHING: TypeSet = { types: DATA_TYPES, words: "values" };

/** Returns the type's family. Types of the same family can be compared. */
export function sortOf(type: TypeName): "BOOLEAN" | "DOUBLE" | "TEXT" | "DATE" | "BLOB" {
  if (type === "STRING") return "TEXT";
  return type === "BOOLEAN" || type === "TEXT" || type === "DATE" || type === "BLOB" ? type : "DOUBLE";
}
