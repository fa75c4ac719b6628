import { RingtideError } from "@ringtide/common";

/** The fields of a JSON command from an operator tool. Their types are in `packages/proto`. */
export type Fields = Readonly<Record<string, unknown>>;

export function fieldsOf(json: string, what: string): Fields {
  let parsed: unknown;
  try {
    parsed = JSON.parse(json);
  } catch {
    parsed = undefined;
  }
  if (typeof parsed === "object" && parsed !== null) return { ...parsed };
  throw new RingtideError("FRAME_MALFORMED", `${what} must be a JSON object`);
}

export function numberOf(fields: Fields, name: string): number {
  const value = fields[name];
  if (typeof value === "number" && Number.isSafeInteger(value) && value > 0) return value;
  throw new RingtideError("CONFIG_INVALID_VALUE", `'${name}' must be a positive integer, not ${String(value)}`);
}

export function textOf(fields: Fields, name: string): string {
  const value = fields[name];
  if (typeof value === "string" && value !== "") return value;
  throw new RingtideError("CONFIG_INVALID_VALUE", `'${name}' must be a non-empty string, not ${String(value)}`);
}

export function optionalText(fields: Fields, name: string): string | undefined {
  return fields[name] === undefined ? undefined : textOf(fields, name);
}

export function flagOf(fields: Fields, name: string): boolean {
  const value = fields[name];
  if (typeof value === "boolean") return value;
  throw new RingtideError("CONFIG_INVALID_VALUE", `'${name}' must be true or false, not ${String(value)}`);
}
