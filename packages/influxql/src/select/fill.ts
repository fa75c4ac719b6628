import { callOf, type FillItem, type Expression as Sql } from "@ringtide/sql";
import type { Fill } from "../ast.ts";
import { constant, decimal, isNumeric, type Typed, text } from "./values.ts";

/** Returns the FILL clause for `previous` and `linear`. */
export function fillItems(fill: Fill): readonly FillItem[] {
  if (fill !== "previous" && fill !== "linear") return [];
  return [{ type: "ALL", method: fill, before: undefined, after: undefined }];
}

/**
 * Applies `fill(number)`, which FILL could not do for a field that none of the chosen series has. An integer gets the
 * number without its fraction. In empty windows, a string gets "" and a boolean false.
 */
export function orNumber({ sql, type }: Typed, fill: Fill, place: "window" | "row"): Sql {
  if (typeof fill === "string") return sql;
  const orElse = (value: Sql) => callOf("case", [callOf("is null", [sql]), value, sql]);
  if (isNumeric(type)) return orElse(decimal(type === "integer" ? Math.trunc(Number(fill.value)) : Number(fill.value)));
  if (place === "row" || type === "unknown" || type === "blob") return sql;
  return orElse(type === "boolean" ? constant({ kind: "boolean", value: false }) : text(""));
}
