import { RingtideError } from "@ringtide/common";

/** Validates a parsed JSON value. Throws FRAME_MALFORMED, with `where` as the value's name. */
export type Shape<T> = (value: unknown, where: string) => T;

export function malformed(where: string, problem: string): RingtideError {
  return new RingtideError("FRAME_MALFORMED", `${where} ${problem}`);
}

export function whole(min = 0, max = Number.MAX_SAFE_INTEGER): Shape<number> {
  return (value, where) => {
    if (typeof value === "number" && Number.isInteger(value) && value >= min && value <= max) return value;
    throw malformed(where, `is not an integer from ${min} to ${max}`);
  };
}

export function text<T extends string = string>(pattern?: RegExp): Shape<T> {
  return (value, where) => {
    if (typeof value === "string" && pattern?.test(value) !== false) return value as T;
    throw malformed(where, "is not a string of the expected format");
  };
}

export function optional<T>(shape: Shape<T>): Shape<T | undefined> {
  return (value, where) => (value === undefined ? undefined : shape(value, where));
}

export function listOf<T>(shape: Shape<T>): Shape<readonly T[]> {
  return (value, where) => {
    if (!Array.isArray(value)) throw malformed(where, "is not an array");
    return value.map((item, i) => shape(item, `${where}[${i}]`));
  };
}

/** Validates an object and drops its unknown fields. */
export function fields<T>(shapes: { readonly [Name in keyof T]-?: Shape<T[Name]> }): Shape<T> {
  const all = Object.entries<Shape<unknown>>(shapes);
  return (value, where) => {
    if (typeof value !== "object" || value === null) throw malformed(where, "is not an object");
    const given = value as Readonly<Record<string, unknown>>;
    return Object.fromEntries(all.map(([name, shape]) => [name, shape(given[name], `${where}.${name}`)])) as T;
  };
}
