/* The state of alert rules, for SHOW, `nodetool doctor` and metrics. */
import {
  type AlertPause,
  type BlindSpots,
  type ContinuousProgress,
  type Episode,
  FAILING_INSTANCE,
  firingOf,
  isOwnInstance,
  isUndelivered,
  type PendingInstance,
  type StoredRule,
} from "@ringtide/cluster";
import { msOfTicks, type NodeId } from "@ringtide/common";
import { earlier, later, plainNote, type ResultSet } from "@ringtide/query";
import { DataType, type Value } from "@ringtide/tsfile";
import { LATE_MS } from "../continuous/states.ts";
import type { SessionServiceOptions } from "../options.ts";
import { showRows } from "../show-rows.ts";
import { upgradedDefinition } from "../stored-texts.ts";
import { type BlindReport, blindReportOf, NO_MATCH } from "./blind-texts.ts";
import { overflowOf } from "./changes.ts";
import { instanceText, pairsText } from "./instances.ts";
import type { StoredRules } from "./stored-rules.ts";

const { TEXT, INT32, INT64 } = DataType;
/** The console matches this text. */
const HIDDEN_STATEMENT = "(hidden)";
const HIDDEN_TEXT = "(for details, run SHOW ALERTS as a user who may read the alert's paths)";

export interface AlertState {
  readonly name: string;
  readonly user: string;
  readonly sql: string;
  readonly zone: string;
  readonly receiver: string | undefined;
  readonly pauses: readonly AlertPause[];
  /** 0 if the rule is not assigned yet. */
  readonly node: NodeId;
  /** These values are a public interface. */
  readonly state: "active" | "behind" | "retrying" | "failing" | "paused";
  readonly lastRun: bigint | undefined;
  /** How long the next run has been due. */
  readonly lagMs: number;
  /** The devices or tag sets that are firing, including `overflow`. */
  readonly firing: number;
  /** The rows of SHOW PENDING ALERTS. */
  readonly pending: number;
  /** The instances that are only counted, because they exceed the limits. */
  readonly overflow: number;
  /** The number of episodes with an undelivered message, and the age of the oldest such message. */
  readonly undelivered: number;
  readonly undeliveredMs: number;
  readonly skippedEpisodes: number;
  /** Why its runs are failing. */
  readonly error: string | undefined;
  readonly deliveryError: string | undefined;
  /** What the last run could not watch, or what a recent run has noted about meters. */
  readonly warning: string | undefined;
  /** The number of instances in the last run. */
  readonly matched: number | undefined;
  /** Names devices regardless of privileges, so show `blindReport` instead. */
  readonly blindSpots: BlindSpots | undefined;
  readonly blindReport: BlindReport | undefined;
  /** A dropped rule only delivers its last messages. Another rule may have its name. */
  readonly isDropped: boolean;
}

export function stateOf(
  { cluster, precision }: SessionServiceOptions,
  rules: StoredRules,
  { order, node, alert }: StoredRule,
  progress: ContinuousProgress,
  mayRead: boolean,
): AlertState {
  const now = cluster.time.nowTicks();
  const msSince = (time: bigint): number => Math.max(0, msOfTicks(now - time, precision));
  const isDropped = alert.droppedAt !== undefined;
  const lagMs = isDropped ? 0 : msSince(BigInt(progress.next ?? rules.of(order).schedule.first));
  const trouble = isDropped ? undefined : progress.trouble;
  const firing = firingOf(alert);
  const failing = firing.get(FAILING_INSTANCE);
  const undelivered = alert.episodes.filter(isUndelivered);
  const changeTimes = undelivered.map(({ isAnnounced, startsAt, end }) =>
    BigInt(isAnnounced && end ? end.at : startsAt),
  );
  const matched = isDropped ? undefined : progress.output?.targets;
  const blindSpots = isDropped ? undefined : progress.blindSpots;
  let state: AlertState["state"] = lagMs > LATE_MS ? "behind" : "active";
  const { pauses = [] } = alert;
  if (state === "active" && pauses.some(isOfRule)) state = "paused";
  if (trouble === "passing") state = "retrying";
  if (trouble === "lasting" || failing !== undefined) state = "failing";
  return {
    name: order.name,
    user: order.user,
    sql: upgradedDefinition(order, true, precision).sql,
    zone: order.zone,
    receiver: alert.receiver,
    pauses,
    node,
    state,
    lastRun: progress.last === undefined ? undefined : BigInt(progress.last),
    lagMs,
    firing: [...firing.keys()].filter((key) => !isOwnInstance(key)).length + overflowOf(firing),
    pending: alert.pending?.length ?? 0,
    overflow: overflowOf(firing),
    undelivered: undelivered.length,
    undeliveredMs: msSince(changeTimes.reduce(earlier, now)),
    skippedEpisodes: alert.skipped,
    error: trouble === undefined ? failing?.values["error"] : progress.error,
    deliveryError: progress.deliveryError,
    warning: isDropped ? undefined : progress.omission?.text,
    matched,
    blindSpots,
    blindReport: (blindSpots && blindReportOf(blindSpots, mayRead, msSince)) ?? (matched === 0 ? NO_MATCH : undefined),
    isDropped,
  };
}

/** Keeps the health of a rule, and hides the texts that may name its paths, devices or values. */
export function withoutDefinition(state: AlertState): AlertState {
  const { error, warning } = state;
  return {
    ...state,
    sql: HIDDEN_STATEMENT,
    error: error && hiddenError(error),
    warning: warning && `warning ${HIDDEN_TEXT}`,
  };
}

export function withoutErrorText(episode: Episode): Episode {
  const { error } = episode.values;
  return error === undefined ? episode : { ...episode, values: { error: hiddenError(error) } };
}

function hiddenError(error: string): string {
  const [code = "error"] = /^[A-Z_]+:/.exec(error) ?? [];
  return `${code} ${HIDDEN_TEXT}`;
}

type FormatTime = (ticks: bigint) => string;

export function showAlerts(states: readonly AlertState[], time: FormatTime): ResultSet {
  const current = states.filter(({ isDropped }) => !isDropped);
  const column = (name: string, type: DataType, of: (state: AlertState) => Value | undefined) =>
    [name, type, current.map(of)] as const;
  const rows = showRows(
    column("name", TEXT, ({ name }) => name),
    column("statement", TEXT, ({ sql }) => sql),
    column("user", TEXT, ({ user }) => user),
    column("node", INT32, ({ node }) => (node === 0 ? undefined : node)),
    column("state", TEXT, ({ state }) => state),
    column("last run", TEXT, ({ lastRun }) => (lastRun === undefined ? undefined : time(lastRun))),
    column("firing", INT32, ({ firing }) => firing),
    column("undelivered", INT32, ({ undelivered }) => undelivered),
    column("last error", TEXT, ({ error, deliveryError, warning }) => error ?? deliveryError ?? warning),
    column("receiver", TEXT, ({ receiver }) => receiver),
    column("skipped episodes", INT64, ({ skippedEpisodes }) => BigInt(skippedEpisodes)),
    column("paused until", TEXT, ({ pauses }) => endOfPauses(pauses.filter(isOfRule), time)),
    column("paused instances", TEXT, ({ pauses }) => pausedInstances(pauses, time)),
    column("pending", INT32, ({ pending }) => pending),
    column("matched", INT32, ({ matched }) => matched),
    column("blind", INT32, ({ blindSpots }) => blindSpots?.devices),
    column("blind spots", TEXT, ({ blindReport }) => blindReport && `${blindReport.text}; ${blindReport.advice}`),
    column("checked since", TEXT, ({ blindSpots }) => blindSpots?.since && time(BigInt(blindSpots.since))),
    column("zone", TEXT, ({ zone }) => zone),
  );
  const notes = states
    .filter(({ isDropped, deliveryError }) => isDropped && deliveryError !== undefined)
    .map(({ name, deliveryError }) => `the dropped alert ${name} still has undelivered messages: ${deliveryError}`);
  return { ...rows, notes: notes.map(plainNote) };
}

function isOfRule({ instance }: AlertPause): boolean {
  return instance === undefined;
}

function endOfPauses(pauses: readonly AlertPause[], time: FormatTime): string | undefined {
  return pauses.length === 0 ? undefined : time(pauses.map(({ until }) => BigInt(until)).reduce(later));
}

/** Returns JSON, because a name may contain any separator. */
function pausedInstances(pauses: readonly AlertPause[], time: FormatTime): string | undefined {
  const ends = pauses.flatMap(({ instance, until }) => (instance ? [[instance.text, time(BigInt(until))]] : []));
  return ends.length === 0 ? undefined : JSON.stringify(Object.fromEntries(ends));
}

export interface FiringInstance {
  readonly name: string;
  readonly episode: Episode;
  readonly pauses: readonly AlertPause[];
}

export function showFiring(firing: readonly FiringInstance[], time: FormatTime): ResultSet {
  return showRows(
    ["name", TEXT, firing.map(({ name }) => name)],
    ["instance", TEXT, firing.map(({ episode }) => instanceText(episode))],
    ["since", TEXT, firing.map(({ episode }) => time(BigInt(episode.startsAt)))],
    ["values", TEXT, firing.map(({ episode }) => pairsText(episode.values, " = "))],
    ["paused until", TEXT, firing.map(({ pauses }) => endOfPauses(pauses, time))],
  );
}

export function showPending(
  pending: readonly { readonly name: string; readonly instance: PendingInstance }[],
  time: FormatTime,
): ResultSet {
  return showRows(
    ["name", TEXT, pending.map(({ name }) => name)],
    ["instance", TEXT, pending.map(({ instance }) => instanceText(instance))],
    ["since", TEXT, pending.map(({ instance }) => time(BigInt(instance.startsAt)))],
    ["values", TEXT, pending.map(({ instance }) => pairsText(instance.values, " = "))],
    ["due", TEXT, pending.map(({ instance }) => time(BigInt(instance.dueAt)))],
  );
}
