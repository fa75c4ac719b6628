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
  /** The sums of the source and of the target, both with source paths. */
  readonly here: Sums;
  readonly there: Sums;
  readonly isSent: (device: string) => boolean;
  /** Returns true if the target may have older rows of the device than the source. */
  readonly keepsOlder: (device: string) => boolean;
  /** Sends new rows, or waits for other clients to. Returns false if the next comparison should be the last. */
  readonly advance: () => Promise<boolean>;
}

export interface Verdict {
  readonly devices: number;
  readonly differences: readonly Difference[];
  /** Target rows that precede the first source row of their series. They do not count as a difference. */
  readonly olderRows: number;
  /** True if too many devices differ to recheck them all. */
  readonly hasMore: boolean;
}

/** The two clusters list devices in different orders. At most this many days are buffered for the other side. */
const MAX_WAITING_DAYS = 2_000_000;
const MAX_SUSPECTS = 1000;

interface Suspects {
  readonly devices: number;
  readonly olderRows: number;
  readonly byDevice: Map<string, readonly Difference[]>;
  readonly hasMore: boolean;
}

/** Compares a path on both clusters. Devices that differ are rechecked, because their rows may still be in flight. */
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
  // A path also matches the devices below it.
  const all = await Array.fromAsync(byDevice(sums(device)));
  return all.filter((found) => found.device === device).flatMap(({ days }) => days);
}

interface Pair {
  readonly device: string;
  readonly here: readonly DaySum[];
  readonly there: readonly DaySum[];
}

/** Yields each synced device with its sums from both clusters, reading the two at the same rate. */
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
          // In path order, nested devices sort between a device's series, so the device may appear again.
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
    `${path} has too many series and days to compare in one run: verify a narrower path`,
  );
}
