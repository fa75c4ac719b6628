import { RingtideError } from "@ringtide/common";
import type { Arguments } from "./command.ts";

/** Returns a string argument, or undefined if it was omitted. */
export function textIn(args: Arguments, name: string): string | undefined {
  const value = args[name];
  if (value === undefined) return undefined;
  if (typeof value === "string" && value !== "") return value;
  throw new RingtideError("CONFIG_INVALID_VALUE", `${name}: expected exactly one value`);
}

/** Returns an argument that must be a positive integer. */
export function numberIn(args: Arguments, name: string): number {
  const text = textIn(args, name) ?? "";
  const value = Number(text);
  if (/^\d+$/.test(text) && Number.isSafeInteger(value) && value > 0) return value;
  throw new RingtideError("CONFIG_INVALID_VALUE", `invalid ${name} '${text}': expected a positive integer`);
}

export function limitIn(args: Arguments): { readonly bytesPerSecond?: number } {
  return args["limit"] === undefined ? {} : { bytesPerSecond: numberIn(args, "limit") };
}

const UNIT_MS: Readonly<Record<string, number>> = {
  "": 1000,
  s: 1000,
  m: 60_000,
  min: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};

/** Returns an argument that must be a positive duration. A number without a unit means seconds. */
export function durationMsIn(args: Arguments, name: string): number {
  const text = textIn(args, name) ?? "";
  const [, amount, unit = ""] = /^(\d{1,9}(?:\.\d+)?) ?(s|m|min|h|d)?$/.exec(text.trim().toLowerCase()) ?? [];
  const ms = Number(amount) * (UNIT_MS[unit] ?? 0);
  if (ms > 0) return ms;
  throw new RingtideError(
    "CONFIG_INVALID_VALUE",
    `invalid ${name} '${text}': expected a positive duration, such as 90s, 10m or 2h`,
  );
}
