import { RingtideError } from "@ringtide/common";
import { type Begun, latestFirst } from "./manifest.ts";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
/** 1970 began on a Thursday. */
const DAYS_SINCE_MONDAY = 3;

export interface Dated extends Begun {
  readonly cluster: { readonly uuid: string };
}

/** The period of each unit that a backup is in, in UTC. Without a unit each backup has its own. */
const PERIODS = {
  "": ({ number }) => number,
  h: ({ beganMs }) => Math.floor(beganMs / HOUR_MS),
  d: ({ beganMs }) => Math.floor(beganMs / DAY_MS),
  w: ({ beganMs }) => Math.floor((beganMs / DAY_MS + DAYS_SINCE_MONDAY) / 7),
  m: ({ beganMs }) => new Date(beganMs).getUTCFullYear() * 12 + new Date(beganMs).getUTCMonth(),
  y: ({ beganMs }) => new Date(beganMs).getUTCFullYear(),
} satisfies Record<string, (backup: Dated) => number>;

/** How many periods of each unit keep a backup. */
export type Keep = readonly { readonly count: number; readonly unit: keyof typeof PERIODS }[];

/** Reads a text such as `144,7d,4w,12m`. */
export function parseKeep(text: string): Keep {
  return text.split(",").map((rule) => {
    const [, count, unit = ""] = /^([1-9]\d{0,5})([hdwmy]?)$/.exec(rule.trim()) ?? [];
    if (count !== undefined) return { count: Number(count), unit: unit as keyof typeof PERIODS };
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      `--keep: '${rule}' is no number of backups, or of hours, days, weeks, months or years, as in 144,7d,4w,12m`,
    );
  });
}

/**
 * The numbers of the backups that stay: the last one of each of the last periods that have one. Periods without a backup do not
 * count, and no clock is asked. So neither a long pause nor one wrong date makes all others go. In a period with backups of
 * a cluster and of one that was restored from it, each keeps one.
 */
export function backupsToKeep(backups: readonly Dated[], keep: Keep): readonly number[] {
  const newestFirst = backups.toSorted(latestFirst);
  const kept = keep.flatMap(({ count, unit }) => {
    const periods = Map.groupBy(newestFirst, PERIODS[unit]).values().take(count);
    const ofClusters = periods.flatMap((some) => Map.groupBy(some, ({ cluster }) => cluster.uuid).values());
    return Array.from(ofClusters, ([last]) => last?.number ?? 0);
  });
  return [...new Set(kept)].sort((a, b) => a - b);
}
