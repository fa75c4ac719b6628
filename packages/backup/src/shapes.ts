import { RingtideError } from "@ringtide/common";

/** Checks a value that came as JSON. `where` names it in the error, which is FRAME_MALFORMED. */
export type Shape<T> = (value: unknown, where: string) => T;

export function malformed(where: string, problem: string): RingtideError {
  return new RingtideError("FRAME_MALFORMED", `${where} ${problem}`);
}

export function whole(min = 0, max = Number.MAX_SAFE_INTEGER): Shape<number> {
  return (value, where) => {
    if (typeof value === "number" && Number.isInteger(value) && value >= min && value <= max) return value;
    throw malformed(where, `is no whole number from ${min} to ${max}`);
  };
}

export function text<T extends string = string>(pattern?: RegExp): Shape<T> {
  return (value, where) => {
    if (typeof value === "string" && pattern?.test(value) !== false) return value as T;
    throw malformed(where, "is no text of its kind");
  };
}

export function optional<T>(shape: Shape<T>): Shape<T | undefined> {
  return (value, where) => (value === undefined ? undefined : shape(value, where));
}

export function listOf<T>(shape: Shape<T>): Shape<readonly T[]> {
  return (value, where) => {
    if (!Array.isArray(value)) throw malformed(where, "is no list");
    return value.map((item, i) => shape(item, `${where}[${i}]`));
  };
}

/** Other fields are left out. */
export function fields<T>(shapes: { readonly [Name in keyof T]-?: Shape<T[Name]> }): Shape<T> {
  const all = Object.entries<Shape<unknown>>(shapes);
  return (value, where) => {
    if (typeof value !== "object" || value === null) throw malformed(where, "has no fields");
    const given = value as Readonly<Record<string, unknown>>;
    return Object.fromEntries(all.map(([name, shape]) => [name, shape(given[name], `${where}.${name}`)])) as T;
  };
}
