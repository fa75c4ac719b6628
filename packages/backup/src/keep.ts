import { RingtideError } from "@ringtide/common";
import { type Begun, latestFirst } from "./manifest.ts";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
/** 1970 began on a Thursday. */
const DAYS_SINCE_MONDAY = 3;

export interface Dated extends Begun {
  readonly cluster: { readonly uuid: string };
}

/** Maps a backup to its period in UTC, for each unit. Without a unit, each backup is its own period. */
const PERIODS = {
  "": ({ number }) => number,
  h: ({ beganMs }) => Math.floor(beganMs / HOUR_MS),
  d: ({ beganMs }) => Math.floor(beganMs / DAY_MS),
  w: ({ beganMs }) => Math.floor((beganMs / DAY_MS + DAYS_SINCE_MONDAY) / 7),
  m: ({ beganMs }) => new Date(beganMs).getUTCFullYear() * 12 + new Date(beganMs).getUTCMonth(),
  y: ({ beganMs }) => new Date(beganMs).getUTCFullYear(),
} satisfies Record<string, (backup: Dated) => number>;

/** A retention policy: the number of periods of each unit that keep a backup. */
export type Keep = readonly { readonly count: number; readonly unit: keyof typeof PERIODS }[];

/** Parses a policy such as `144,7d,4w,12m`. */
export function parseKeep(text: string): Keep {
  return text.split(",").map((rule) => {
    const [, count, unit = ""] = /^([1-9]\d{0,5})([hdwmy]?)$/.exec(rule.trim()) ?? [];
    if (count !== undefined) return { count: Number(count), unit: unit as keyof typeof PERIODS };
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      `--keep: '${rule}' is not a number of backups, hours, days, weeks, months or years. Example: 144,7d,4w,12m`,
    );
  });
}

/**
 * Returns the numbers of the backups to keep: the last backup of each of the most recent periods. Empty periods do not
 * count and the current time is not used, so neither a long pause nor one wrong date expires the other backups. If a
 * period has backups of a cluster and of its restored copy, each cluster keeps one.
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
