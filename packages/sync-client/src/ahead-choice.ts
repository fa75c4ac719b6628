import type { Extent } from "@ringtide/engine";
import { MIN_TIME } from "@ringtide/tsfile";

/** The devices that wait for the usual feed, each with the log index up to which the centre has everything of it. */
export type Waiting = ReadonlyMap<string, number>;

/** More new devices are not compared: each takes some memory. */
const MAX_DEVICES = 200_000;

interface Choice {
  /** What is new. */
  readonly news: AsyncIterable<Extent>;
  /** What the usual feed has not sent yet. It may name more than that. */
  readonly backlog: AsyncIterable<Extent>;
  readonly before: Waiting;
  /** The log index behind which `news` begins. */
  readonly since: number;
}

/**
 * Chooses the devices that have to wait, because the centre would otherwise get something older of them behind something
 * newer: all whose news are not later than everything in the backlog, and all of which something was deleted. Who waits once
 * goes on waiting. Undefined when there are too many devices to compare.
 */
export async function chooseWaiting({ news, backlog, before, since }: Choice): Promise<Waiting | undefined> {
  const waiting = new Map(before);
  const firstTimes = new Map<string, bigint>();
  for await (const { device, from } of news) {
    if (waiting.has(device)) continue;
    const first = firstTimes.get(device);
    if (from === MIN_TIME) {
      // Links that were made later may lack rows that it deletes, and that are still on their way.
      waiting.set(device, since);
      firstTimes.delete(device);
    } else if (first === undefined || from < first) firstTimes.set(device, from);
    if (firstTimes.size > MAX_DEVICES) return undefined;
  }
  for await (const { device, to } of backlog) {
    const first = firstTimes.get(device);
    if (first === undefined || first > to) continue;
    waiting.set(device, since);
    firstTimes.delete(device);
  }
  return waiting;
}
