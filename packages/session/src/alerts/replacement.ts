/* Compares the rule of CREATE OR REPLACE ALERT with the one that it replaces. */
import {
  type ContinuousDefinition,
  firingOf,
  hasSameDestination,
  isInherited,
  type ReplacedPart,
  type StoredRule,
  startsOf,
} from "@ringtide/cluster";
import { counted, type Precision, RingtideError } from "@ringtide/common";
import { type Note, plainNote, warningNote } from "@ringtide/query";
import type { CreateAlertStatement } from "@ringtide/sql";
import type { EditedAlert } from "../requests.ts";
import { upgradedDefinition } from "../stored-texts.ts";
import type { StoredRules } from "./stored-rules.ts";

const MAX_FORMER_PATHS_LENGTH = 4096;

interface Replacement {
  /** Identifies the former definition. */
  readonly created: string;
  readonly part: ReplacedPart;
  readonly firstRun: string;
  readonly notes: readonly Note[];
}

/**
 * Throws unless `former`, the current rule called `name`, is the one that the user has edited. The meta group then
 * refuses the command if that rule changes before it is applied.
 */
export function requireAsEdited(
  edited: EditedAlert,
  name: string,
  former: StoredRule | undefined,
  zone: string,
  precision: Precision,
): void {
  const expected = name === edited.name ? edited.statement : undefined;
  if (former === undefined) {
    if (expected === undefined) return;
    throw new RingtideError("ALERT_NOT_FOUND", `not saved: alert ${name} was dropped in the meantime`);
  }
  const { order } = former;
  if (expected === undefined)
    throw new RingtideError("ALERT_EXISTS", `not saved: another alert is called ${name}. Choose a different name`);
  if (upgradedDefinition(order, true, precision).sql !== expected || order.zone !== zone)
    throw new RingtideError(
      "ALERT_CONFLICT",
      `not saved: alert ${name} was changed in the meantime. The last change is by ${order.user}`,
    );
}

export function replacementOf(
  rules: StoredRules,
  former: StoredRule,
  order: ContinuousDefinition,
  statement: CreateAlertStatement,
  time: (ticks: bigint) => string,
): Replacement {
  const { rule, schedule } = rules.of(former.order);
  let part: ReplacedPart = "destination";
  if (rule instanceof RingtideError || JSON.stringify(rule.statement.tagKeys) !== JSON.stringify(statement.tagKeys))
    part = "grouping";
  else if (former.order.zone !== order.zone || conditionOf(rule.statement) !== conditionOf(statement))
    part = "condition";

  const { alert } = former;
  const firing = [...firingOf(alert).values()];
  const instances = counted(firing.length, "firing instance");
  const pauses = alert.pauses ?? [];
  const notes: Note[] = [];
  if (part === "grouping") {
    const ended = counted(pauses.filter(({ instance }) => instance !== undefined).length, "instance pause");
    notes.push(plainNote(`the alert was replaced with another BY TAGS, which ends ${instances} and ${ended}`));
  } else {
    notes.push(plainNote(`the alert was replaced, and keeps ${instances} and ${counted(pauses.length, "pause")}`));
    if (!hasSameDestination(alert, statement) && firing.some(({ isMuted }) => isMuted !== true))
      notes.push(
        plainNote(
          `LABELS or NOTIFY changed, so the former alerts resolve at ${alert.receiver} with the reason replaced`,
        ),
      );
  }
  if (part !== "destination" && alert.pending !== undefined)
    notes.push(plainNote(`FOR starts again for ${counted(alert.pending.length, "pending instance")}`));
  const next = BigInt(former.progress.next ?? schedule.first);
  const overdue = schedule.runsBetween(next, schedule.after(BigInt(order.created)));
  // The rule's node may have made some of these runs without reporting them yet.
  if (part !== "destination" && overdue > 0)
    notes.push(
      warningNote(
        `the new condition does not apply to the past, so the alert skips up to ${counted(overdue, "overdue run")}, from ${time(next)} on: check that period with SELECT`,
      ),
    );
  const { examples = [] } = former.progress.blindSpots ?? {};
  if (examples.some(({ cause }) => cause === "behind" || cause === "late"))
    notes.push(
      warningNote(
        "some devices send late, and their points that are older than this replacement will not fire: check that period with SELECT",
      ),
    );
  if (former.order.user !== order.user)
    notes.push(
      warningNote(`the alert now belongs to ${order.user} instead of ${former.order.user}, and runs as that user`),
    );
  if (former.order.zone !== order.zone)
    notes.push(plainNote(`the alert now uses the time zone ${order.zone} instead of ${former.order.zone}`));
  return { created: former.order.created, part, firstRun: String(schedule.first), notes };
}

/** Returns the paths besides `paths` that a user must be able to read to see what a rule inherits from this one. */
export function formerPathsOf(
  rules: StoredRules,
  { order, alert }: StoredRule,
  paths: readonly string[],
): readonly string[] {
  const { rule } = rules.of(order);
  if (rule instanceof RingtideError) return ["root"];
  const earlier = startsOf(alert).some((start) => isInherited(order, start)) ? (order.formerPaths ?? []) : [];
  const former = [...new Set([...earlier, ...rule.readPaths])].filter((path) => !paths.includes(path));
  return former.join().length > MAX_FORMER_PATHS_LENGTH ? ["root"] : former;
}

/** Returns everything that decides when instances fire, regardless of its position in the text. */
function conditionOf(statement: CreateAlertStatement): string {
  const { labels: _labels, receiver: _receiver, orReplace: _orReplace, ...condition } = statement;
  return JSON.stringify(condition, (key, value: unknown) => {
    if (key === "place") return undefined;
    return typeof value === "bigint" ? String(value) : value;
  });
}
