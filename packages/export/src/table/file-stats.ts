import type { AddedFile } from "@ringtide/delta";
import { DEVICE, TIME } from "./columns.ts";
import { boundsOf } from "./device-order.ts";
import { isOwnFile } from "./owner.ts";
import { msAbove, msBelow } from "./times.ts";

/* Reads and writes the per-file statistics in a table's log, which readers and the SyncTool use to skip files. */

export interface TimeSpan {
  readonly firstMicros: bigint;
  readonly lastMicros: bigint;
}

export interface FileSpan extends TimeSpan {
  readonly firstDevice: string;
  readonly lastDevice: string;
}

type Stats = Partial<Record<"minValues" | "maxValues", Readonly<Record<string, string | null>> | null>> & {
  readonly numRecords?: number | null;
};

const MICROS_IN_MS = 1000n;
/** A time without a zone is ambiguous, because it may be in the writer's local time. */
const WITH_ZONE = /T.*(?:Z|[+-]\d\d:?\d\d)$/;

function parsed({ stats }: AddedFile): Stats {
  return JSON.parse(stats || "{}") as Stats;
}

/**
 * Returns a file's time and device bounds from the log, each undefined if unknown. The device bounds of other engines
 * are ignored, because they truncate strings in their own ways.
 */
export function boundsIn(file: AddedFile): {
  readonly times: TimeSpan | undefined;
  readonly devices: readonly [lower: string, upper: string] | undefined;
} {
  const { minValues, maxValues } = parsed(file);
  const isOwn = isOwnFile(file);
  const [first, last] = [microsIn(minValues?.[TIME]), microsIn(maxValues?.[TIME])];
  const [lower, upper] = [minValues?.[DEVICE], maxValues?.[DEVICE]];
  // Other engines round the last time down to milliseconds.
  const rounding = isOwn ? 0n : MICROS_IN_MS - 1n;
  return {
    times: first === undefined || last === undefined ? undefined : { firstMicros: first, lastMicros: last + rounding },
    devices: isOwn && lower && upper ? boundsOf(lower, upper) : undefined,
  };
}

/** Returns NaN if the file's statistics have no row count. */
export function rowCountOf(file: AddedFile): number {
  return parsed(file).numRecords ?? Number.NaN;
}

function microsIn(text: string | null | undefined): bigint | undefined {
  const ms = text && WITH_ZONE.test(text) ? Date.parse(text) : Number.NaN;
  return Number.isNaN(ms) ? undefined : BigInt(ms) * MICROS_IN_MS;
}

/** Returns a new file's statistics. Their times are in milliseconds, so they may be wider than its rows. */
export function statsOf(rows: number, { firstDevice, lastDevice, firstMicros, lastMicros }: FileSpan): string {
  const [lower, upper] = boundsOf(firstDevice, lastDevice);
  return JSON.stringify({
    numRecords: rows,
    minValues: { [DEVICE]: lower, [TIME]: new Date(msBelow(firstMicros)).toISOString() },
    maxValues: { [DEVICE]: upper, [TIME]: new Date(msAbove(lastMicros)).toISOString() },
    nullCount: { [DEVICE]: 0, [TIME]: 0 },
  });
}

/** Corrects the bounds of a 0.3.0 file that could hide a device from readers. Returns undefined if they are correct. */
export function withRepairedBounds(file: AddedFile): AddedFile | undefined {
  const [lower, upper] = boundsIn(file).devices ?? [];
  const { minValues, maxValues, ...others } = parsed(file);
  if (lower === undefined || (lower === minValues?.[DEVICE] && upper === maxValues?.[DEVICE])) return undefined;
  const bounds = { minValues: { ...minValues, [DEVICE]: lower }, maxValues: { ...maxValues, [DEVICE]: upper } };
  return { ...file, dataChange: false, stats: JSON.stringify({ ...others, ...bounds }) };
}
