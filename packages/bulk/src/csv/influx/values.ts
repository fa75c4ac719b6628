import { parseInt64 } from "@ringtide/sql";
import type { SeriesTypeName } from "@ringtide/tsfile";
import { plainNumber } from "../columns/numbers.ts";
import { type ValueReader, valueReader } from "../columns/value-reader.ts";
import { type ReadOptions, Refusal, shown } from "../options.ts";
import { NANOS, type TimeReader } from "../times/time-reader.ts";
import type { Column } from "./table.ts";

/* Classifies and parses the values of InfluxDB's data types. */

/** `whole` is a number without a fraction or a declared type, which may come from a float field. */
export type Kind = "boolean" | "integer" | "whole" | "float" | "text";

const DECLARED_KINDS = new Map<string, Kind>([
  ["boolean", "boolean"],
  ["long", "integer"],
  ["unsignedLong", "integer"],
  ["duration", "integer"],
  ["double", "float"],
]);
const INTEGER = /^[+-]?\d+$/;
const DURATION_PART = /(\d+)(?:\.(\d+))?(ns|us|ms|s|m|h|d)/g;

/** Returns undefined if the column's values decide. */
export function declaredKind({ datatype }: Column): Kind | undefined {
  return datatype === "" || datatype === "field" ? undefined : (DECLARED_KINDS.get(datatype) ?? "text");
}

/** A column of the type `field` has the literals of line protocol. */
export function kindOf(field: string, { datatype }: Column, { decimal = "point" }: ReadOptions): Kind {
  const text = field.trim();
  if (/^(?:0|-?[1-9]\d*)$/.test(text))
    return text.length > 15 && !isExactDouble(text) && parseInt64(text) !== undefined ? "integer" : "whole";
  if (/^(?:true|false)$/i.test(text) || (datatype === "field" && /^[tf]$/i.test(text))) return "boolean";
  if (datatype === "field" && /^-?\d+[iu]$/.test(text)) return "integer";
  const isCode = /^(?:0\d|\+\d+$)/.test(text) || (decimal === "point" && /[,'’\s]/.test(text));
  return isCode || plainNumber(text, decimal) === undefined ? "text" : "float";
}

function isExactDouble(integer: string): boolean {
  const value = Number(integer);
  return Number.isFinite(value) && BigInt(value) === BigInt(integer);
}

/** Converts a duration such as `1h30m` to nanoseconds. Returns other text unchanged. */
function nanosOf(text: string): string {
  const parts = text.replace(/^-/, "").replaceAll(/[µμ]/g, "u");
  if (parts === "" || parts.length > 100 || parts.replaceAll(DURATION_PART, "") !== "") return text;
  let nanos = 0n;
  for (const [, whole, fraction = "", unit] of parts.matchAll(DURATION_PART))
    nanos +=
      (BigInt(`${whole}${fraction}`) * NANOS[unit === "m" ? "min" : (unit as keyof typeof NANOS)]) /
      10n ** BigInt(fraction.length);
  return String(text.startsWith("-") ? -nanos : nanos);
}

/** Returns a function that rewrites a field in the column's format as a plain number or boolean. */
function normalizer({ datatype, format }: Column, { decimal }: ReadOptions): (text: string) => string | undefined {
  if (datatype === "duration") return nanosOf;
  if (datatype === "field")
    return (text) =>
      text
        .replace(/(?<=\d)[iu]$/, "")
        .replace(/^t$/i, "true")
        .replace(/^f$/i, "false");
  if (datatype === "boolean" && format === "")
    return (text) => text.replace(/^[ty1].*/i, "true").replace(/^[fn0].*/i, "false");
  if (datatype === "boolean") {
    // An empty list stands for all other words.
    const [truthy, falsy] = format.split(":").map((list) => (list === "" ? undefined : list.split(",")));
    return (text) => {
      if (falsy?.includes(text) === true) return "false";
      if (truthy?.includes(text) ?? true) return "true";
      return falsy === undefined ? "false" : undefined;
    };
  }
  const [point, ...ignored] = format.replace(/^strict/, "");
  if (point !== undefined)
    return (text) => ignored.reduce((rest, sign) => rest.replaceAll(sign, ""), text).replace(point, ".");
  return (text) => (decimal === undefined ? text : plainNumber(text, decimal));
}

/** Whether a field is empty or matches --null. */
export function isNull(field: string, name: string, { nulls }: ReadOptions): boolean {
  return field === "" || (nulls !== undefined && (nulls.includes(field) || nulls.includes(`${name}=${field}`)));
}

/** Returns the reader for the values of a column that are stored as `type`, in the field `name`. */
export function fieldReader(
  column: Column,
  name: string,
  type: SeriesTypeName,
  options: ReadOptions,
  times: TimeReader,
): ValueReader {
  const read = valueReader(type, { decimal: "point", hasNullWord: false, isPadded: false }, times);
  const normalize = normalizer(column, options);
  const isInteger = declaredKind(column) === "integer";
  return (field) => {
    if (isNull(field, name, options)) return null;
    if (type === "TEXT" || type === "STRING")
      return column.datatype === "field" && /^".*"$/s.test(field)
        ? field.slice(1, -1).replaceAll(/\\(["\\])/g, "$1")
        : field;
    const text = normalize(field.trim());
    if (text?.includes(",") === true)
      return new Refusal(
        `${shown(field)} is not a valid ${type}. If it is a number, pass --decimal point or --decimal comma`,
      );
    // InfluxDB prints a large float with only the digits that identify it, and then zeros.
    const isLarge = text !== undefined && text.length > 15 && column.datatype !== "double" && INTEGER.test(text);
    if (
      type === "DOUBLE" &&
      isLarge &&
      !isExactDouble(text) &&
      (isInteger || (parseInt64(text) !== undefined && String(Number(text)) !== text))
    )
      return new Refusal(`the integer ${shown(field)} would be rounded in a DOUBLE series`);
    return (text === undefined ? null : read(text, false)) ?? new Refusal(`${shown(field)} is not a valid ${type}`);
  };
}
