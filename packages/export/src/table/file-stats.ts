import type { AddedFile } from "@ringtide/delta";
import { DEVICE, TIME } from "./columns.ts";
import { boundsOf } from "./device-order.ts";
import { isOwnFile } from "./owner.ts";
import { msAbove, msBelow } from "./times.ts";

/* The statistics of data files in the log of a table. Readers and the SyncTool skip files by them. */

export interface TimeSpan {
  readonly firstMicros: bigint;
  readonly lastMicros: bigint;
}

export interface FileSpan extends TimeSpan {
  readonly firstDevice: string;
  readonly lastDevice: string;
}

type Stats = Partial<Record<"minValues" | "maxValues", Readonly<Record<string, string | null>> | null>>;

const MICROS_IN_MS = 1000n;
/** Without a zone, the time could be that of any machine. */
const WITH_ZONE = /T.*(?:Z|[+-]\d\d:?\d\d)$/;

function parsed({ stats }: AddedFile): Stats {
  return JSON.parse(stats || "{}") as Stats;
}

/**
 * What the log says about the rows of a file. Either part is undefined when it is not known. Other engines shorten
 * texts in ways of their own, so their bounds of devices are not used.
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

function microsIn(text: string | null | undefined): bigint | undefined {
  const ms = text && WITH_ZONE.test(text) ? Date.parse(text) : Number.NaN;
  return Number.isNaN(ms) ? undefined : BigInt(ms) * MICROS_IN_MS;
}

/** The statistics of a new file. They have milliseconds, so they may span a little more than its rows. */
export function statsOf(rows: number, { firstDevice, lastDevice, firstMicros, lastMicros }: FileSpan): string {
  const [lower, upper] = boundsOf(firstDevice, lastDevice);
  return JSON.stringify({
    numRecords: rows,
    minValues: { [DEVICE]: lower, [TIME]: new Date(msBelow(firstMicros)).toISOString() },
    maxValues: { [DEVICE]: upper, [TIME]: new Date(msAbove(lastMicros)).toISOString() },
    nullCount: { [DEVICE]: 0, [TIME]: 0 },
  });
}

/** For a file of 0.3.0 whose bounds may hide a device from readers: the same file with bounds that hold. Else undefined. */
export function withRepairedBounds(file: AddedFile): AddedFile | undefined {
  const [lower, upper] = boundsIn(file).devices ?? [];
  const { minValues, maxValues, ...others } = parsed(file);
  if (lower === undefined || (lower === minValues?.[DEVICE] && upper === maxValues?.[DEVICE])) return undefined;
  const bounds = { minValues: { ...minValues, [DEVICE]: lower }, maxValues: { ...maxValues, [DEVICE]: upper } };
  return { ...file, dataChange: false, stats: JSON.stringify({ ...others, ...bounds }) };
}
