/* An alert rule, as SHOW ALERTS lists it. */

import type { TextRow } from "../api/sql.ts";
import { compareNames } from "../ui/format.ts";

export interface Pause {
  /** Absent if the whole rule is paused. */
  readonly instance?: string;
  readonly until: string;
}

/** A text is empty where its column is null. */
export interface Rule {
  readonly name: string;
  readonly statement: string;
  /** The user may not read its data, and so sees only its name and health. */
  readonly isHidden: boolean;
  /** The time zone of its conditions on hours and weekdays. */
  readonly zone: string;
  readonly user: string;
  readonly receiver: string;
  readonly state: string;
  readonly lastRun: string;
  readonly error: string;
  readonly firing: number;
  readonly pending: number;
  readonly undelivered: number;
  readonly skipped: number;
  readonly matchesNothing: boolean;
  /** The number of devices whose points are late, in the future or too sparse. `blindSpots` names some, and gives advice. */
  readonly blind: number;
  readonly blindSpots: string;
  readonly pauses: readonly Pause[];
}

function pausesOf(row: TextRow): readonly Pause[] {
  const instances = JSON.parse(row("paused instances") || "{}") as Record<string, string>;
  const pauses = Object.entries(instances).map(([instance, until]) => ({ instance, until }));
  pauses.sort((a, b) => compareNames(a.instance, b.instance));
  return row("paused until") === "" ? pauses : [{ until: row("paused until") }, ...pauses];
}

export function ruleOf(row: TextRow): Rule {
  return {
    name: row("name"),
    statement: row("statement"),
    isHidden: row("statement") === "(hidden)",
    zone: row("zone"),
    user: row("user"),
    receiver: row("receiver"),
    state: row("state"),
    lastRun: row("last run"),
    error: row("last error"),
    firing: Number(row("firing")),
    pending: Number(row("pending")),
    undelivered: Number(row("undelivered")),
    skipped: Number(row("skipped episodes")),
    matchesNothing: row("matched") === "0",
    blind: Number(row("blind")),
    blindSpots: row("blind spots"),
    pauses: pausesOf(row),
  };
}
