import { isObject, RingtideError } from "@ringtide/common";
import type { JsonObject } from "./values.ts";

/** A smaller time is relative to the present. */
const FIRST_ABSOLUTE_SECONDS = 2 ** 28;
const VALUE_KEYS = ["v", "vs", "vb", "vd"] as const;

export function isSenml(record: JsonObject): boolean {
  return typeof record["bn"] === "string" || (typeof record["bt"] === "number" && typeof record["n"] === "string");
}

/** Applies the base fields of SenML (RFC 8428) to the records that follow. Each gets its full `n`, `time` and `v`. */
export function resolveSenml(json: unknown, nowMs: number): readonly JsonObject[] {
  if (!Array.isArray(json) || !json.every(isObject))
    throw new RingtideError("REQUEST_INVALID", 'format=senml needs an array such as [{"n":"temp","v":21.5}]');
  let base: JsonObject = {};
  return json.flatMap((record) => {
    const { bn = base["bn"], bt = base["bt"], bu = base["bu"], bv = base["bv"], bs = base["bs"], ...own } = record;
    base = { bn, bt, bu, bv, bs };
    const { n, t, u = bu, bver: _version, ...values } = own;
    if (Object.keys(values).length === 0) return [];
    const key = VALUE_KEYS.find((one) => values[one] !== undefined) ?? "v";
    const seconds = sum(t ?? 0, bt);
    const isRelative = typeof seconds === "number" && seconds < FIRST_ABSOLUTE_SECONDS;
    return {
      ...values,
      [key]: undefined,
      n: [bn, n].filter((part) => typeof part === "string").join(""),
      time: seconds === 0 ? undefined : isRelative ? nowMs / 1000 + seconds : seconds,
      v: sum(values[key], bv),
      s: sum(values["s"], bs),
      u,
    };
  });
}

function sum(value: unknown, base: unknown): unknown {
  return typeof value === "number" && typeof base === "number" ? value + base : value;
}
