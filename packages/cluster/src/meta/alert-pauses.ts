import { utf8Bytes } from "@ringtide/common";
import * as v from "valibot";
import { fields, TICKS } from "../base/command-schema.ts";

/** Enough for about 200 instances. Each node holds the pauses of all rules in memory. */
export const MAX_PAUSE_BYTES = 32 * 1024;

/** The episodes that begin in `[from, until)` are not sent before the pause ends. Times are ticks. */
export const ALERT_PAUSE = fields({
  /** Absent if the whole rule is paused. `text` is the instance as SHOW prints it. */
  instance: v.exactOptional(fields({ key: v.string(), text: v.string() })),
  from: TICKS,
  until: TICKS,
});
export type AlertPause = v.InferOutput<typeof ALERT_PAUSE>;

/** Returns the pauses that apply to an instance: its own, and that of the rule. */
export function pausesOf(pauses: readonly AlertPause[], key: string): readonly AlertPause[] {
  return pauses.filter(({ instance }) => instance === undefined || instance.key === key);
}

/** Replaces an earlier pause of the same rule or instance. Returns undefined if there is no space. */
export function addPause(pauses: readonly AlertPause[], pause: AlertPause): readonly AlertPause[] | undefined {
  const previous = pauses.find(({ instance }) => instance?.key === pause.instance?.key);
  // A run that is due or in progress has an earlier time than the extension, and must remain paused.
  const isExtension = previous !== undefined && isDuring(previous, pause.from);
  const all = [
    ...pauses.filter((other) => other !== previous),
    isExtension ? { ...pause, from: previous.from } : pause,
  ];
  const ofInstances = all.filter(({ instance }) => instance !== undefined);
  return utf8Bytes(JSON.stringify(ofInstances)).length > MAX_PAUSE_BYTES ? undefined : all;
}

/**
 * Adds the pauses that a change has ended at the time `at` to those that ended earlier. The oldest are dropped if there
 * is no space.
 */
export function addEndedPauses(
  earlier: readonly AlertPause[],
  removed: readonly AlertPause[],
  at: string,
): readonly AlertPause[] {
  const ended = removed
    .map((pause) => (BigInt(pause.until) > BigInt(at) ? { ...pause, until: at } : pause))
    .filter(({ from, until }) => BigInt(from) < BigInt(until));
  const kept: AlertPause[] = [];
  let bytes = 0;
  for (const pause of [...earlier, ...ended].reverse()) {
    bytes += utf8Bytes(JSON.stringify(pause)).length;
    if (bytes > MAX_PAUSE_BYTES) break;
    kept.push(pause);
  }
  return kept.reverse();
}

export function isDuring({ from, until }: AlertPause, time: string): boolean {
  return BigInt(from) <= BigInt(time) && BigInt(time) < BigInt(until);
}

export function isSamePause(a: AlertPause, b: AlertPause): boolean {
  return a.instance?.key === b.instance?.key && a.from === b.from && a.until === b.until;
}
