import { pathWeight } from "@ringtide/common";
import type { Extent } from "@ringtide/engine";
import { MIN_TIME } from "@ringtide/tsfile";

/** The devices that wait for the main feed, each with the log index up to which the target has all of its changes. */
export type Waiting = ReadonlyMap<string, number>;

/** The maximum number of changed devices to compare, which bounds memory. */
const MAX_DEVICES = 200_000;

interface Choice {
  /** The changes that could be sent ahead. */
  readonly news: AsyncIterable<Extent>;
  /** The changes that the main feed has not sent yet, or a superset of them. */
  readonly backlog: AsyncIterable<Extent>;
  readonly before: Waiting;
  /** The log index after which `news` starts. */
  readonly since: number;
}

/**
 * Chooses the devices that must wait for the main feed, so that the target never gets an older change after a newer
 * one. A device waits if it has a deletion, or if its new rows are not later than its entire backlog. Once it waits, it
 * keeps waiting. Returns undefined if there are too many devices to compare.
 */
export async function chooseWaiting({ news, backlog, before, since }: Choice): Promise<Waiting | undefined> {
  const waiting = new Map(before);
  const firstTimes = new Map<string, bigint>();
  let extraWeight = 0;
  for await (const { device, from } of news) {
    if (waiting.has(device)) continue;
    const first = firstTimes.get(device);
    if (from === MIN_TIME) {
      // A deletion. Files linked after it may be missing the rows that it deletes, which may still be in flight.
      waiting.set(device, since);
      firstTimes.delete(device);
    } else if (first === undefined || from < first) firstTimes.set(device, from);
    if (first === undefined) extraWeight += pathWeight(device) - 1;
    if (firstTimes.size + extraWeight > MAX_DEVICES) return undefined;
  }
  for await (const { device, to } of backlog) {
    const first = firstTimes.get(device);
    if (first === undefined || first > to) continue;
    waiting.set(device, since);
    firstTimes.delete(device);
  }
  return waiting;
}
