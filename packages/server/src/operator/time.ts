/* Reports that the cluster does not trust its clocks, and lets the operator confirm them. */
import type { NodeStatus, RunningCluster } from "@ringtide/cluster";
import { counted, durationText, listed, RingtideError } from "@ringtide/common";
import type { ConfirmedTime, Problem, Remark } from "@ringtide/proto";
import { onHost } from "./commands.ts";
import type { Evidence } from "./facts.ts";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
/** The operator's date may be that of any time zone. */
const MAX_ZONE_OFFSET_MS = 14 * HOUR_MS;
/** Less than a mistaken time zone or daylight saving time. */
const SMALL_STEP_MS = 15 * 60_000;
const MAX_LISTED_NODES = 10;

export function timeProblems(evidence: Evidence): readonly Problem[] {
  return findingsOf(evidence, { isHarmless: false });
}

export function timeRemarks(evidence: Evidence): readonly Remark[] {
  const findings = findingsOf(evidence, { isHarmless: true });
  return findings.map(({ problem, text, advice }) => ({ remark: problem, text, advice }));
}

/**
 * A cluster is healthy although it was off for a weekend, or a time server has corrected its clocks by minutes. Such a
 * wait does not change the exit code.
 */
function endsByItself({ mayBeDowntime, aheadMs, remainingMs }: NonNullable<NodeStatus["timeDoubt"]>): boolean {
  return mayBeDowntime || (remainingMs !== undefined && Math.max(Math.abs(aheadMs), remainingMs) < SMALL_STEP_MS);
}

function findingsOf(evidence: Evidence, { isHarmless }: { readonly isHarmless: boolean }): readonly Problem[] {
  const doubts = Array.from(evidence.statuses).flatMap(([node, status]) =>
    status?.timeDoubt && endsByItself(status.timeDoubt) === isHarmless ? [{ node, ...status.timeDoubt }] : [],
  );
  if (doubts[0] === undefined) return [];
  const { node, clocksMs, aheadMs, isImpossible, remainingMs } = doubts[0];
  const gapMs = Math.abs(aheadMs);
  const gap = gapMs < 2 * DAY_MS ? durationText(gapMs) : counted(Math.round(gapMs / DAY_MS), "day");
  const ids = doubts.map((doubt) => String(doubt.node));
  const nodes = `${ids.length === 1 ? "node" : "nodes"} ${listed(ids, MAX_LISTED_NODES)}`;
  const queries = aheadMs < 0 || remainingMs === undefined ? ", and continuous queries may lag" : "";
  const rows = isImpossible ? ". Rows without a timestamp get the trusted time, which lacks the downtime" : "";
  const otherwise = remainingMs === undefined ? "" : `. Otherwise they are trusted in ${durationText(remainingMs)}`;
  return [
    {
      problem: "time-untrusted",
      text: `the clocks show ${new Date(clocksMs).toISOString()}, which is ${gap} ${aheadMs > 0 ? "ahead of" : "behind"} the trusted time of ${nodes}. Expired data is not deleted${queries}${rows}`,
      advice: `if the clocks are wrong, correct them. If they are right, run nodetool confirm-time YYYY-MM-DD with today's date${otherwise}`,
      commands: [onHost(evidence, node, "timedatectl status")],
    },
  ];
}

/** Requires today's date, because confirming a wrong clock by mistake would delete all rows under a TTL. */
export async function confirmTime({ time }: RunningCluster, date: string): Promise<ConfirmedTime> {
  const dateMs = Date.parse(date);
  if (Number.isNaN(dateMs) || new Date(dateMs).toISOString().slice(0, 10) !== date)
    throw new RingtideError("CONFIG_INVALID_VALUE", `invalid date '${date}': expected today's date as YYYY-MM-DD`);
  const timeMs = time.doubt?.clocksMs ?? time.majorityMs;
  if (timeMs === undefined)
    throw new RingtideError("NO_LEADER", "this node has not heard the clocks of a majority of the nodes yet: retry");
  if (timeMs < dateMs - MAX_ZONE_OFFSET_MS || timeMs > dateMs + DAY_MS + MAX_ZONE_OFFSET_MS)
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      `the clocks show ${new Date(timeMs).toISOString()}, not ${date}: correct the clocks of the nodes. Nothing was confirmed`,
    );
  const changed = time.doubt !== undefined;
  await time.confirm();
  return { changed, timeMs };
}
