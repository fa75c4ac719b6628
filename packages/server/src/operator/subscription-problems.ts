import { durationText } from "@ringtide/common";
import type { Problem, Remark, SubscriptionReport } from "@ringtide/proto";
import type { Evidence } from "./facts.ts";

const HOUR_MS = 3_600_000;
/** A consumer that runs once a day is no problem. */
const PROBLEM_LAG_MS = 26 * HOUR_MS;
const REMARK_LAG_MS = HOUR_MS / 6;
const GAP_REPORTED_MS = 7 * 24 * HOUR_MS;
const SHOW_SUBSCRIPTIONS = ["SHOW SUBSCRIPTIONS"];
const LAG_ADVICE =
  "start or speed up its consumer, or use DROP SUBSCRIPTION; expiry waits for it for up to 7 days (docs/subscriptions.md)";

export function subscriptionProblems({ subscriptions = [] }: Evidence): readonly Problem[] {
  return subscriptions.flatMap((subscription): Problem[] => {
    const { name, user, pattern, state, lagMs } = subscription;
    if (state === "denied") {
      const text = `subscription ${name} cannot be read, because its owner ${user} lacks READ_TIMESERIES on ${pattern}`;
      const advice = "grant the privilege, or use REASSIGN OWNED or DROP SUBSCRIPTION";
      return [{ problem: "subscription-denied", text, advice, commands: SHOW_SUBSCRIPTIONS }];
    }
    if (lagMs < PROBLEM_LAG_MS) return [];
    return [
      { problem: "subscription-behind", text: lagText(subscription), advice: LAG_ADVICE, commands: SHOW_SUBSCRIPTIONS },
    ];
  });
}

export function subscriptionRemarks({ subscriptions = [], nowMs }: Evidence): readonly Remark[] {
  const late = subscriptions.filter(
    ({ state, lagMs }) => state !== "denied" && lagMs >= REMARK_LAG_MS && lagMs < PROBLEM_LAG_MS,
  );
  const gaps = subscriptions.flatMap(({ name, lastGapMs }): Remark[] => {
    if (lastGapMs === undefined || nowMs - lastGapMs >= GAP_REPORTED_MS) return [];
    const text = `the consumer of subscription ${name} was told of a gap ${durationText(Math.max(0, nowMs - lastGapMs))} ago`;
    const advice = "check that it has read the range of the gap again with SELECT (docs/subscriptions.md)";
    return [{ remark: "subscription-gap", text, advice }];
  });
  return [...late.map((one) => ({ remark: "subscription-behind", text: lagText(one), advice: LAG_ADVICE })), ...gaps];
}

function lagText({ name, state, lagMs }: SubscriptionReport): string {
  return `subscription ${name} is ${durationText(lagMs)} behind${state === "new" ? ", and has never been read" : ""}`;
}
