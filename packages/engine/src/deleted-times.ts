/* The times of a deletion with several ranges. Log entries and the list of deletions store them as JSON. */

import { murmur3 } from "@ringtide/common";
import { type Column, MAX_TIME, MIN_TIME, valueAt } from "@ringtide/tsfile";

/** Both ends are inclusive. */
interface Range {
  readonly from: bigint;
  readonly to: bigint;
}

/** Each `ranges` is an output of `encodeRanges`. Requires the feature `deletedRows`. */
export type DeletedTimes =
  | { readonly kind: "ranges"; readonly ranges: string }
  /** Each range is one row, or consecutive rows. Other devices lose nothing, and the outcome counts rows instead of series. */
  | { readonly kind: "rows"; readonly devices: readonly DeletedRows[] };

interface DeletedRows {
  readonly device: string;
  readonly ranges: string;
  /** Set by the leader if there are more rows than ranges. Requires the feature `deletedRuns`. */
  readonly rows?: number;
}

/** The values for which rows were chosen. The leader keeps a row whose values have changed since. */
export interface TestedValues {
  readonly measurements: readonly string[];
  /** For each range, in the order of `DeletedTimes`: the sum of `rowChecksum` over its rows, modulo 2^32. */
  readonly checksums: readonly number[];
}

/** Takes a column for each tested measurement, or undefined if the device lacks it. */
export function rowChecksum(columns: readonly (Column | undefined)[], row: number): number {
  return murmur3(JSON.stringify(columns.map((column) => column && valueAt(column, row)?.toString())), 0) >>> 0;
}

/** Writes ascending, disjoint ranges as their distances and widths: "5,2+3" is time 5, and the times 7 to 10. */
export function encodeRanges(ranges: readonly Range[]): string {
  const parts = ranges.map(({ from, to }, at) => {
    const distance = from - (ranges[at - 1]?.to ?? 0n);
    return from === to ? `${distance}` : `${distance}+${to - from}`;
  });
  return parts.join(",");
}

export function decodeRanges(text: string): readonly Range[] {
  const ranges: Range[] = [];
  for (const part of text === "" ? [] : text.split(",")) {
    const [distance = 0n, width = 0n] = part.split("+").map(BigInt);
    const from = (ranges.at(-1)?.to ?? 0n) + distance;
    ranges.push({ from, to: from + width });
  }
  return ranges;
}

export function areEncodedRanges(text: unknown): text is string {
  if (typeof text !== "string") return false;
  if (text !== "" && !text.split(",").every((part) => /^-?\d{1,20}(?:\+\d{1,20})?$/.test(part))) return false;
  return decodeRanges(text).every(
    ({ from, to }, at, all) => from > (all[at - 1]?.to ?? MIN_TIME - 1n) && to <= MAX_TIME,
  );
}

export function isDeletedTimes(value: unknown): value is DeletedTimes {
  const { kind, ranges, devices }: Record<string, unknown> = Object(value);
  if (kind === "ranges") return areEncodedRanges(ranges);
  if (kind !== "rows" || !Array.isArray(devices)) return false;
  return devices.every(
    (one) => typeof one?.device === "string" && areEncodedRanges(one.ranges) && Number.isSafeInteger(one.rows ?? 0),
  );
}

/** Returns a function that finds the ranges that a device loses. */
export function rangeFinder(times: DeletedTimes): (device: string) => readonly Range[] {
  if (times.kind === "ranges") {
    const ranges = decodeRanges(times.ranges);
    return () => ranges;
  }
  const byDevice = new Map(times.devices.map(({ device, ranges }) => [device, ranges]));
  return (device) => decodeRanges(byDevice.get(device) ?? "");
}
