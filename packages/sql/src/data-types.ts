const NUMERIC = ["INT32", "INT64", "FLOAT", "DOUBLE"] as const;
/** No numbers, but they have a least and a greatest value. */
const WITH_ORDER = ["STRING", "DATE", "TIMESTAMP"] as const;
export const DATA_TYPES = ["BOOLEAN", ...NUMERIC, "TEXT", ...WITH_ORDER, "BLOB"] as const;

/** The type of a series, or of a result. */
export type TypeName = (typeof DATA_TYPES)[number];

/** What a function takes. */
export interface TypeSet {
  readonly types: readonly TypeName[];
  /** What messages call it. */
  readonly words: string;
}

export const NUMBERS: TypeSet = { types: NUMERIC, words: "numbers" };
export const WHOLE_NUMBERS: TypeSet = { types: ["INT32", "INT64"], words: "whole numbers" };
export const TEXTS: TypeSet = { types: ["TEXT", "STRING"], words: "texts" };
/** Those with a less and a more. */
export const ORDERED: TypeSet = { types: [...NUMERIC, "TEXT", ...WITH_ORDER], words: "numbers or texts" };
/** Those of which aggregates find the least and the greatest. */
export const RANKED: TypeSet = { types: [...NUMERIC, ...WITH_ORDER], words: "numbers" };
export const CONDITIONS: TypeSet = { types: ["BOOLEAN"], words: "conditions" };
export const ANYTHING: TypeSet = { types: DATA_TYPES, words: "values" };

/** Types with the same sort of values can be compared. */
export function sortOf(type: TypeName): "BOOLEAN" | "DOUBLE" | "TEXT" | "DATE" | "BLOB" {
  if (type === "STRING") return "TEXT";
  return type === "BOOLEAN" || type === "TEXT" || type === "DATE" || type === "BLOB" ? type : "DOUBLE";
}
