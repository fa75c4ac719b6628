/* Describes the blind spots of a rule, for CREATE ALERT, SHOW ALERTS and `nodetool doctor`. */
import { type BlindDevice, type BlindSpots, MAX_BLIND_EXAMPLES } from "@ringtide/cluster";
import { counted, durationText, msOfTicks } from "@ringtide/common";
import { type Note, plainNote, warningNote } from "@ringtide/query";
import { aggregatesLocf, callsIn, entryOf } from "@ringtide/sql";
import type { SessionServiceOptions } from "../options.ts";
import type { WorkingQuery } from "../queries.ts";
import { aheadTolerance } from "./blind-spots.ts";
import type { Rule } from "./definition.ts";
import { NO_INSTANCES } from "./evaluate.ts";
import { forEachNewest } from "./series-reads.ts";

const DAY_MS = 86_400_000;
/** Release 0.6.0 reports this for a clock that has stepped back. */
const UNKNOWN_OFFSET_MS = 0;

const ADVICE: Readonly<Record<BlindDevice["cause"], string>> = {
  ahead:
    "the rule sees future points only when their time comes: unless they are forecasts, correct the sender's clock, time zone or precision, and delete those points",
  behind: "correct the sender's clock or time zone, or make OVER longer than its delay plus EVERY",
  late: "upload more often, or make OVER longer than the delay plus EVERY and use min_value or max_value",
  sparse: "unless the sender has stopped, make OVER longer than the time between its points, or use locf",
};

export interface BlindReport {
  readonly text: string;
  readonly advice: string;
}

export const NO_MATCH: BlindReport = {
  text: NO_INSTANCES,
  advice: "compare its paths, tags and measurements with SHOW TIMESERIES",
};

/** Without `mayRead`, the report names no device. An error may name one too. */
export function blindReportOf(
  { devices, examples, error }: BlindSpots,
  mayRead: boolean,
  msSince: (time: bigint) => number,
): BlindReport | undefined {
  const texts: string[] = [];
  const advice = [...new Set(examples.map(({ cause }) => ADVICE[cause]))];
  if (devices > 0) {
    const named = examples.map((example) => exampleText(example, msSince));
    const fault = examples.some(({ cause }) => cause === "sparse") ? "not on time or too sparse" : "not on time";
    texts.push(
      `the points of ${counted(devices, "device")} are ${fault}${mayRead ? `: ${listOf(named, devices)}` : ""}`,
    );
  }
  if (error !== undefined) {
    texts.push(`the check for late and future points is incomplete${mayRead ? ` (${error})` : ""}`);
    advice.push("the check is retried, and the rule still evaluates the points that arrive on time");
  }
  if (!mayRead) advice.push("SHOW ALERTS has the details for users who may read the devices");
  return texts.length === 0 ? undefined : { text: texts.join("; "), advice: advice.join("; ") };
}

function exampleText(example: BlindDevice, msSince: (time: bigint) => number): string {
  const { device, cause, offsetMs, at, isEvaluated } = example;
  if (cause === "ahead") return `${device} (${spanText(offsetMs)} ahead)`;
  if (cause === "sparse") return `${device} (too sparse for FOR, noticed ${spanText(msSince(BigInt(at)))} ago)`;
  let delay = cause === "behind" ? `${spanText(offsetMs)} behind` : `late batch of up to ${spanText(offsetMs)}`;
  if (offsetMs === UNKNOWN_OFFSET_MS) delay = "writes before its newest point";
  return `${device} (${delay}, noticed ${spanText(msSince(BigInt(at)))} ago, ${isEvaluated ? "evaluated late" : "not fully evaluated"})`;
}

/** Returns the notes of CREATE ALERT. A single check cannot tell a late sender from a dead or slow one. */
export async function timestampNotes(
  { cluster, precision }: SessionServiceOptions,
  rule: Rule,
  query: WorkingQuery,
): Promise<readonly Note[]> {
  const { when, overTicks } = rule.statement;
  const now = cluster.time.nowTicks();
  const future = now + aheadTolerance(rule, precision);
  const holds = callsIn(when).some((call) => aggregatesLocf(call) || entryOf(call.function).reads !== undefined);
  const filter = holds || rule.isOnlySilence ? { after: future } : {};
  const ahead = new Map<string, bigint>();
  const old = new Map<string, bigint>();
  await forEachNewest(query, rule, filter, (device, time) => {
    if (time > future) ahead.set(device, time - now);
    else if (time <= now - overTicks) old.set(device, now - time);
  });
  const list = (offsets: Map<string, bigint>, suffix: string): string => {
    const first = offsets.entries().take(MAX_BLIND_EXAMPLES);
    const named = Array.from(
      first,
      ([device, ticks]) => `${device} (${spanText(msOfTicks(ticks, precision))} ${suffix})`,
    );
    return `${counted(offsets.size, "device")}: ${listOf(named, offsets.size)}`;
  };
  const notes: Note[] = [];
  if (ahead.size > 0)
    notes.push(warningNote(`the newest point is in the future for ${list(ahead, "ahead")}; ${ADVICE.ahead}`));
  if (old.size > 0)
    notes.push(
      plainNote(
        `the newest point is older than OVER for ${list(old, "ago")}; SHOW ALERTS will name those that send late`,
      ),
    );
  return notes;
}

function listOf(named: readonly string[], total: number): string {
  return `${named.join(", ")}${total > named.length ? ` and ${total - named.length} more` : ""}`;
}

function spanText(ms: number): string {
  return ms < 2 * DAY_MS ? durationText(ms) : counted(Math.round(ms / DAY_MS), "day");
}
