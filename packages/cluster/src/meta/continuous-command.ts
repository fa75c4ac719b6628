import { MAX_CONTINUOUS_QUERIES, type NodeId } from "@ringtide/common";
import {
  type BlindDevice,
  type BlindSpots,
  MAX_BLIND_EXAMPLES,
  MAX_SAVED_WATERMARKS,
  type ProgressNote,
  type SavedWatermark,
} from "../base/progress.ts";
import { type AlertPause, readPause } from "./alert-pauses.ts";
import { type AlertChange, isTexts, readAlertChange, type StoredAlert } from "./alerts.ts";
import { type CommandFields, isTicks, readEach } from "./part.ts";

/** These limits bound the state that each node holds in memory. */
export const MAX_CONTINUOUS_SQL_LENGTH = 40_960;
export const MAX_CONTINUOUS_ERROR_LENGTH = 500;

/** The definition of a continuous query. Nodes parse `sql` with the settings of its creator's session. */
export interface ContinuousOrder {
  readonly name: string;
  readonly sql: string;
  readonly dialect: string;
  readonly zone: string;
  readonly user: string;
  /** The creation time, in the cluster's timestamp precision. */
  readonly created: string;
  /** Without this, `--`, `&&` and spaces beyond ASCII end every unquoted name in `sql`, as they did up to 0.4.0. */
  readonly hasWholeNames?: true;
  /** Without this, backquotes in `sql` enclose a text wherever one is allowed, as they did up to 0.5.0. */
  readonly resolvesQuotedNames?: true;
  /** Without this, targets that INTO lists by position are not meant for `"d 1"` as a match of `d*`, as up to 0.5.0. */
  readonly ignoresQuotes?: true;
  /** Set if `sql` is InfluxQL: the database to which the query belongs. */
  readonly database?: string;
  /** For an alert rule: the other paths of the definitions whose episodes and pauses it has inherited. */
  readonly formerPaths?: readonly string[];
  /** The latest start among those episodes and pauses. The meta group sets it, and only with `formerPaths`. */
  readonly inheritedUntil?: string;
}

/** Assigns a query to a node, provided that its attempt number is still `before`. */
export interface Assignment {
  readonly place: number;
  readonly before: number;
  readonly node: NodeId;
}

interface AlertDefinition extends Pick<StoredAlert, "receiver" | "labels"> {
  readonly order: ContinuousOrder;
  readonly salt: string;
}

/** Which part of the definition differs. Each value includes the changes of those before it. */
export type ReplacedPart = "destination" | "condition" | "grouping";

export interface ReplaceAlertCommand extends AlertDefinition {
  readonly kind: "replaceAlert";
  readonly created: string;
  readonly part: ReplacedPart;
  /** The first run of the former definition. An unchanged condition continues there if no progress is stored yet. */
  readonly firstRun?: string;
}

export type ContinuousCommand =
  /** `salt` comes from the creator's credential, and distinguishes the creator from a later user with the same name. */
  | { readonly kind: "createContinuousQuery"; readonly order: ContinuousOrder; readonly salt: string }
  /** With `created`, which requires `checkedDrops`, a drop applies only to the query that was created at that time. */
  | { readonly kind: "dropContinuousQuery"; readonly name: string; readonly created?: string }
  | { readonly kind: "assignContinuousQueries"; readonly assignments: readonly Assignment[] }
  /** Gives all of the node's queries a new attempt number, which is returned as the outcome. */
  | { readonly kind: "renewContinuousQueries"; readonly node: NodeId }
  | { readonly kind: "noteContinuousProgress"; readonly notes: readonly ProgressNote[] }
  /** This command and the next two require the feature `alerts`. */
  | ({ readonly kind: "createAlert" } & AlertDefinition)
  | { readonly kind: "dropAlert"; readonly name: string; readonly at: string; readonly created?: string }
  /** Affects 1 rule, or 0 if the attempt or the change is outdated. */
  | { readonly kind: "changeAlert"; readonly place: number; readonly attempt: number; readonly change: AlertChange }
  /**
   * These three, and a rule without a receiver, require the feature `alertManagement`. `created` identifies the
   * definition for which the user's privileges were checked.
   */
  | ReplaceAlertCommand
  | { readonly kind: "pauseAlert"; readonly name: string; readonly created: string; readonly pause: AlertPause }
  /** Ends the pause of one instance, or else all pauses. Affects that many pauses. */
  | { readonly kind: "resumeAlert"; readonly name: string; readonly created: string; readonly key?: string };

const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && Number(value) >= 0;
const isText = (value: unknown, maxLength = MAX_CONTINUOUS_SQL_LENGTH): value is string =>
  typeof value === "string" && value.length <= maxLength;

export function readContinuousCommand(fields: CommandFields): ContinuousCommand | undefined {
  const { kind, name, node, salt, created, part, key, at, place, attempt } = fields;
  switch (kind) {
    case "createContinuousQuery": {
      const order = readOrder(Object(fields["order"]));
      return order && isText(salt) ? { kind, order, salt } : undefined;
    }
    case "dropContinuousQuery":
      return isText(name) ? { kind, name, ...(isTicks(created) && { created }) } : undefined;
    case "assignContinuousQueries": {
      const assignments = readEach(fields["assignments"], readAssignment, MAX_CONTINUOUS_QUERIES);
      return assignments && { kind, assignments };
    }
    case "renewContinuousQueries":
      return isCount(node) ? { kind, node } : undefined;
    case "noteContinuousProgress": {
      const notes = readEach(fields["notes"], readNote, MAX_CONTINUOUS_QUERIES);
      return notes && { kind, notes };
    }
    case "createAlert": {
      const definition = readAlertDefinition(fields);
      return definition && { kind, ...definition };
    }
    case "replaceAlert": {
      const definition = readAlertDefinition(fields);
      const { firstRun } = fields;
      const isPart = part === "destination" || part === "condition" || part === "grouping";
      return definition && isTicks(created) && isPart
        ? { kind, ...definition, created, part, ...(isTicks(firstRun) && { firstRun }) }
        : undefined;
    }
    case "pauseAlert": {
      const pause = readPause(Object(fields["pause"]));
      return pause && isText(name) && isTicks(created) ? { kind, name, created, pause } : undefined;
    }
    case "resumeAlert":
      return isText(name) && isTicks(created)
        ? { kind, name, created, ...(typeof key === "string" && { key }) }
        : undefined;
    case "dropAlert":
      return isText(name) && isTicks(at) ? { kind, name, at, ...(isTicks(created) && { created }) } : undefined;
    case "changeAlert": {
      const change = readAlertChange(Object(fields["change"]));
      return change && isCount(place) && isCount(attempt) ? { kind, place, attempt, change } : undefined;
    }
    default:
      return undefined;
  }
}

function readAlertDefinition(fields: CommandFields): AlertDefinition | undefined {
  const { salt, receiver, labels } = fields;
  const order = readOrder(Object(fields["order"]));
  return order && isText(salt) && (receiver === undefined || isText(receiver)) && isTexts(labels)
    ? { order, salt, receiver, labels }
    : undefined;
}

function readOrder({
  name,
  sql,
  dialect,
  zone,
  user,
  created,
  hasWholeNames,
  resolvesQuotedNames,
  ignoresQuotes,
  database,
  formerPaths,
}: CommandFields): ContinuousOrder | undefined {
  const isOrder = isText(name) && isText(sql) && isText(dialect) && isText(zone) && isText(user) && isTicks(created);
  return isOrder
    ? {
        name,
        sql,
        dialect,
        zone,
        user,
        created,
        ...(hasWholeNames === true && { hasWholeNames }),
        ...(resolvesQuotedNames === true && { resolvesQuotedNames }),
        ...(ignoresQuotes === true && { ignoresQuotes }),
        ...(isText(database) && { database }),
        ...(Array.isArray(formerPaths) && formerPaths.every((path) => isText(path)) && { formerPaths }),
      }
    : undefined;
}

function readAssignment({ place, before, node }: CommandFields): Assignment | undefined {
  return isCount(place) && isCount(before) && isCount(node) ? { place, before, node } : undefined;
}

function readNote({ place, attempt, serial, progress }: CommandFields): ProgressNote | undefined {
  const { next, last, skipped, output, error, omission, trouble, silentFrom, deliveryError }: CommandFields =
    Object(progress);
  const { firstDoubtful, sourceTtlMs, finalBefore, blindSpots: spots }: CommandFields = Object(progress);
  const blindSpots = readBlindSpots(Object(spots));
  const { text, until, isRemark }: CommandFields = Object(omission);
  const { points, targets, emptyRuns }: CommandFields = Object(output);
  if (!isCount(place) || !isCount(attempt) || !isCount(serial) || !isCount(skipped)) return undefined;
  return {
    ...{ place, attempt, serial },
    progress: {
      ...(isTicks(next) && { next }),
      ...(isTicks(last) && { last }),
      skipped,
      ...(isCount(points) && isCount(targets) && isCount(emptyRuns) && { output: { points, targets, emptyRuns } }),
      ...(isText(error, MAX_CONTINUOUS_ERROR_LENGTH) && { error }),
      ...(isText(text, MAX_CONTINUOUS_ERROR_LENGTH) &&
        isTicks(until) && { omission: { text, until, ...(isRemark === true && { isRemark }) } }),
      ...((trouble === "passing" || trouble === "lasting") && { trouble }),
      ...(isTicks(firstDoubtful) && { firstDoubtful }),
      ...(isCount(sourceTtlMs) && { sourceTtlMs }),
      ...(isTicks(finalBefore) && { finalBefore }),
      ...(isTicks(silentFrom) && { silentFrom }),
      ...(isText(deliveryError, MAX_CONTINUOUS_ERROR_LENGTH) && { deliveryError }),
      ...(blindSpots && { blindSpots }),
    },
  };
}

function readBlindSpots(fields: CommandFields): BlindSpots | undefined {
  const { since, devices, missed, error, checkedRun } = fields;
  const watermarks = readEach(fields["watermarks"], readWatermark, MAX_SAVED_WATERMARKS);
  const examples = readEach(fields["examples"], readBlindDevice, MAX_BLIND_EXAMPLES);
  if (!isCount(devices) || !isCount(missed) || examples === undefined) return undefined;
  return {
    ...(isTicks(since) && { since }),
    devices,
    missed,
    examples,
    ...(isText(error, MAX_CONTINUOUS_ERROR_LENGTH) && { error }),
    ...(isTicks(checkedRun) && watermarks && { checkedRun, watermarks }),
  };
}

function readWatermark({ device, measurement, time }: CommandFields): SavedWatermark | undefined {
  const isValid = isText(device, MAX_CONTINUOUS_ERROR_LENGTH) && isCount(measurement) && isTicks(time);
  return isValid ? { device, measurement, time } : undefined;
}

function readBlindDevice({ device, cause, offsetMs, at, isEvaluated }: CommandFields): BlindDevice | undefined {
  if (cause !== "ahead" && cause !== "behind" && cause !== "late") return undefined;
  // With timestamps of the wrong precision, the offset is no safe integer.
  if (!isText(device, MAX_CONTINUOUS_ERROR_LENGTH) || typeof offsetMs !== "number" || !isTicks(at)) return undefined;
  return { device, cause, offsetMs, at, ...(isEvaluated === true && { isEvaluated }) };
}
