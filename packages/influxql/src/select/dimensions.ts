import type { Call, Expression, Select } from "../ast.ts";
import { type Clock, folded, nanosPerTick, timeOf } from "./constants.ts";
import { invalid, unsupported } from "./errors.ts";
import type { Matches } from "./fields.ts";

/** The arguments of `time()` in GROUP BY, in nanoseconds. */
export interface Interval {
  readonly length: bigint;
  readonly offset: bigint;
}

/** An offset that is a time counts from the year 1, as Go's `Truncate` does. */
const YEAR_1_TO_1970 = 62_135_596_800_000_000_000n;

/** Checks GROUP BY, and returns its `time()`. An interval that is not positive counts as none. */
export function intervalOf({ dimensions }: Select, clock: Clock): Interval | undefined {
  for (const one of dimensions) {
    if (one.kind === "name" && one.name.toLowerCase() === "time")
      invalid(one, "time() is a function and expects at least one argument");
    if (one.kind === "call" && one.name !== "time") invalid(one, "only time() calls allowed in dimensions");
    if (!["call", "name", "wildcard", "pattern"].includes(one.kind))
      invalid(one, "only time and tag dimensions allowed");
  }
  const [call, second] = dimensions.filter((one) => one.kind === "call");
  if (second !== undefined) invalid(second, "multiple time dimensions not allowed");
  if (call === undefined) return undefined;
  const [first, shift] = call.inputs;
  if (first === undefined || call.inputs.length > 2) invalid(call, "time dimension expected 1 or 2 arguments");
  const length = folded(first, clock);
  if (length.kind !== "duration" || first.kind === "call") invalid(call, "time dimension must have duration argument");
  if (length.value <= 0n) return undefined;
  const interval = { length: length.value, offset: shift === undefined ? 0n : offsetOf(shift, clock) % length.value };
  checkTicks(call, interval, clock);
  return interval;
}

function offsetOf(written: Expression, clock: Clock): bigint {
  const offset = folded(written, clock);
  if (offset.kind === "call") invalid(written, "time dimension offset function must be now()");
  const value = offset.kind === "duration" || offset.kind === "string" ? timeOf(offset, clock) : undefined;
  if (value === undefined) invalid(written, "time dimension offset must be duration or now()");
  return written.kind === "call" || offset.kind === "string" ? value + YEAR_1_TO_1970 : value;
}

function checkTicks(call: Call, { length, offset }: Interval, clock: Clock): void {
  const tick = nanosPerTick(clock);
  if (length % tick !== 0n || offset % tick !== 0n)
    unsupported(
      call,
      `the interval and offset of time() must be multiples of 1${clock.precision}, the cluster's precision`,
    );
}

/** Returns the tags of GROUP BY in order of their names. Wildcards and patterns choose from `known`. */
export function keysOf({ dimensions }: Select, known: readonly string[], matches: Matches): readonly string[] {
  const keys = dimensions.flatMap((one) => {
    if (one.kind === "pattern") return known.filter((name) => matches(one, name));
    return one.kind === "wildcard" ? known : one.kind === "name" ? [one.name] : [];
  });
  return [...new Set(keys)].sort();
}
