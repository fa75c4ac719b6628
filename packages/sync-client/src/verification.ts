import { RingtideError } from "@ringtide/common";
import {
  byDevice,
  type DaySum,
  type DeviceSums,
  type Difference,
  differences,
  olderRows,
  unexplained,
} from "./comparison.ts";

type Sums = (path: string) => AsyncIterable<DaySum>;

export interface VerificationParts {
  /** Of this cluster, and of the centre with the paths of this cluster. */
  readonly here: Sums;
  readonly there: Sums;
  /** True for devices that are sent at all. */
  readonly isSent: (device: string) => boolean;
  /** True where the centre may have older rows than this cluster. */
  readonly keepsOlder: (device: string) => boolean;
  /** Sends what is new, or waits until others have. Returns false when there is no point in another look. */
  readonly advance: () => Promise<boolean>;
}

export interface Verdict {
  readonly devices: number;
  readonly differences: readonly Difference[];
  /** Rows that only the centre has, from before the first row of their series here. They are no difference. */
  readonly olderRows: number;
  /** More devices differ than were looked at again. */
  readonly hasMore: boolean;
}

/** The two ends have devices in different orders. So many days may wait for the other end. */
const MAX_WAITING_DAYS = 2_000_000;
const MAX_SUSPECTS = 1000;

interface Suspects {
  readonly devices: number;
  readonly olderRows: number;
  readonly byDevice: Map<string, readonly Difference[]>;
  readonly hasMore: boolean;
}

/** Compares what both clusters have of a path. Where they differ, rows may be on their way: that is looked at again. */
export async function verify(path: string, parts: VerificationParts): Promise<Verdict> {
  let found = await compare(path, parts);
  let goesOn = true;
  while (found.hasMore && goesOn) {
    goesOn = await parts.advance();
    found = await compare(path, parts);
  }
  const { devices, byDevice: suspects, hasMore } = found;
  while (suspects.size > 0 && !hasMore && goesOn) {
    const before = new Map<string, readonly DaySum[]>();
    for (const device of suspects.keys()) before.set(device, await daysOf(device, parts.here));
    goesOn = await parts.advance();
    for (const [device, days] of before) {
      const there = await daysOf(device, parts.there);
      const left = unexplained(days, there, await daysOf(device, parts.here), parts.keepsOlder(device));
      if (left.length === 0) suspects.delete(device);
      else suspects.set(device, left);
    }
  }
  return { devices, olderRows: found.olderRows, differences: Array.from(suspects.values()).flat(), hasMore };
}

async function compare(path: string, parts: VerificationParts): Promise<Suspects> {
  let devices = 0;
  let older = 0;
  const suspects = new Map<string, readonly Difference[]>();
  for await (const { device, here, there } of pairsOf(path, parts)) {
    devices++;
    if (parts.keepsOlder(device)) older += olderRows(here, there);
    const found = differences(here, there, parts.keepsOlder(device));
    if (found.length === 0) continue;
    if (suspects.size === MAX_SUSPECTS) return { devices, olderRows: older, byDevice: suspects, hasMore: true };
    suspects.set(device, found);
  }
  return { devices, olderRows: older, byDevice: suspects, hasMore: false };
}

async function daysOf(device: string, sums: Sums): Promise<readonly DaySum[]> {
  // A path also names what lies below it.
  const all = await Array.fromAsync(byDevice(sums(device)));
  return all.filter((found) => found.device === device).flatMap(({ days }) => days);
}

interface Pair {
  readonly device: string;
  readonly here: readonly DaySum[];
  readonly there: readonly DaySum[];
}

/** The devices that this cluster sends, each with what both ends have. Reads both ends at the same pace. */
async function* pairsOf(path: string, { here, there, isSent }: VerificationParts): AsyncGenerator<Pair> {
  const ends = [byDevice(here(path)), byDevice(there(path))] as const;
  const waiting = [new Map<string, DeviceSums>(), new Map<string, DeviceSums>()] as const;
  let waitingDays = 0;
  try {
    for (let isOver = false; !isOver; ) {
      const next = await Promise.all([ends[0].next(), ends[1].next()]);
      isOver = next.every(({ done }) => done === true);
      for (const [end, { value }] of next.entries()) {
        if (value === undefined || !isSent(value.device)) continue;
        const [own, others] = end === 0 ? waiting : [waiting[1], waiting[0]];
        const other = others.get(value.device);
        if (other === undefined) {
          // In path order, the devices below a device stand between its series. So it may come up again.
          own.set(value.device, { ...value, days: own.get(value.device)?.days.concat(value.days) ?? value.days });
          waitingDays += value.days.length;
          if (waitingDays > MAX_WAITING_DAYS) throw tooMany(path);
          continue;
        }
        others.delete(value.device);
        waitingDays -= other.days.length;
        const [first, second] = end === 0 ? [value, other] : [other, value];
        yield { device: value.device, here: first.days, there: second.days };
      }
    }
  } finally {
    await Promise.all(ends.map((end) => end.return(undefined)));
  }
  for (const { device, days } of waiting[0].values()) yield { device, here: days, there: [] };
}

function tooMany(path: string): RingtideError {
  return new RingtideError(
    "QUERY_TOO_LARGE",
    `${path} has too many series and days to compare at once: name a part of it`,
  );
}
