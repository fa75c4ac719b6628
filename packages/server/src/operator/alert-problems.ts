import { counted, durationText, listed } from "@ringtide/common";
import type { Problem, Remark } from "@ringtide/proto";
import type { AlertState } from "@ringtide/session";
import type { Evidence } from "./facts.ts";

/** The limit on rules or nodes that a problem names, since one cause often affects many. */
const MAX_NAMED = 5;
/** A shorter delay is normal during a failover. */
const LATE_MS = 60_000;

export function alertProblems(evidence: Evidence): readonly Problem[] {
  return [...ruleProblems(evidence), ...missingReceivers(evidence), ...receiverProblems(evidence)];
}

/**
 * These are notes, which do not change the exit code of `doctor`, because a healthy cluster has them too: forecasts look
 * like a clock that is ahead, an import looks like a late sender, and a rule may be created before its devices.
 */
export function alertRemarks({ alerts = [] }: Evidence): readonly Remark[] {
  return [...Map.groupBy(alerts, remarkOf)].flatMap(([remark, states]) =>
    blindReports(states).map((report) => ({ remark, ...report })),
  );
}

function remarkOf({ blindSpots, matched }: AlertState): string {
  if (blindSpots !== undefined && blindSpots.missed > 0) return "alert-blind";
  return matched === 0 ? "alert-no-match" : "alert-late-points";
}

function blindReports(states: readonly AlertState[]): readonly Pick<Problem, "text" | "advice">[] {
  const reports = states.flatMap(({ name, blindReport }) =>
    blindReport === undefined ? [] : { text: `alert ${name}: ${blindReport.text}`, advice: blindReport.advice },
  );
  const more = reports.splice(MAX_NAMED).length;
  if (more > 0) reports.push({ text: `the same applies to ${counted(more, "more alert")}`, advice: "see SHOW ALERTS" });
  return reports;
}

function ruleProblems({ alerts = [] }: Evidence): readonly Problem[] {
  const find = (problem: string, advice: string, describe: (state: AlertState) => string | false): Problem[] => {
    const texts = alerts.flatMap((state) => {
      const text = describe(state);
      return text === false ? [] : `${state.isDropped ? "dropped " : ""}alert ${state.name} ${text}`;
    });
    const more = texts.splice(MAX_NAMED).length;
    if (more > 0) texts.push(`the same applies to ${counted(more, "more alert")}`);
    return texts.map((text) => ({ problem, text, advice, commands: ["SHOW ALERTS"] }));
  };
  return [
    ...find(
      "alert-failing",
      "nothing fires or resolves meanwhile; fix the cause and the rule resumes automatically (docs/alerts.md)",
      ({ state, error }) => state === "failing" && `cannot be evaluated: ${error}`,
    ),
    ...find(
      "alert-behind",
      "if it does not catch up, create it with a longer EVERY or a shorter OVER",
      ({ state, lagMs }) => state !== "failing" && lagMs > LATE_MS && `is ${durationText(lagMs)} behind`,
    ),
    ...find(
      "alert-undelivered",
      "delivery is retried at least once a minute; check the receiver with TEST ALERT",
      ({ undelivered, undeliveredMs, deliveryError }) =>
        undeliveredMs > LATE_MS &&
        deliveryError !== undefined &&
        `has ${counted(undelivered, "undelivered message")}, the oldest for ${durationText(undeliveredMs)}: ${deliveryError}`,
    ),
    ...find(
      "alert-overflow",
      "they are counted, but not named; narrow the rule's pattern, or group its devices with BY TAGS",
      ({ overflow }) => overflow > 0 && `has ${counted(overflow, "firing instance")} beyond the limit`,
    ),
  ];
}

function missingReceivers({ alerts = [], statuses }: Evidence): readonly Problem[] {
  const current = alerts.filter(({ isDropped }) => !isDropped);
  return [...Map.groupBy(current, ({ receiver }) => receiver)].flatMap(([receiver, rules]) => {
    if (receiver === undefined) return [];
    const lacking = [...statuses].flatMap(([node, status]) =>
      status?.alertReceivers?.names.includes(receiver) === false ? `node ${node} (${status.alertReceivers.file})` : [],
    );
    if (lacking.length === 0) return [];
    const names = rules.map(({ name }) => name);
    return {
      problem: "alert-receiver-missing",
      text: `receiver ${receiver}, used by ${listed(names, MAX_NAMED)}, is missing on ${listed(lacking, MAX_NAMED)}`,
      advice: "a rule can move to any node, so add the receiver to the file of every node (docs/alert-receivers.md)",
    };
  });
}

function receiverProblems({ statuses }: Evidence): readonly Problem[] {
  const problems: Problem[] = [];
  for (const [node, status] of statuses) {
    const { error, failures = [] } = status?.alertReceivers ?? {};
    if (error !== undefined)
      problems.push({
        problem: "alert-receivers-invalid",
        text: `node ${node} cannot load ${error}`,
        advice: "correct the file; the node keeps its previous receivers only until it restarts",
      });
    // This also finds one of several Alertmanagers that is down, which fails no delivery.
    const reasons = failures.map((failure) => `${failure.receiver} (${failure.error})`);
    if (reasons.length > 0)
      problems.push({
        problem: "alert-receiver-failing",
        text: `node ${node} failed to send alerts to ${listed(reasons, MAX_NAMED)}`,
        advice: "check that the receiver is running, and its address, login and proxy in alert_receivers_file",
      });
  }
  return problems;
}
