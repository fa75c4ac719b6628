/* Turns the fields of the forms into statements on alerts. */

import { sqlText } from "../api/sql.ts";
import { partsOf } from "../explorer/statements.ts";
import { nodesOf } from "../explorer/tree/listings.ts";

export type Condition = "above" | "below" | "equals" | "silent";

export interface Draft {
  readonly name: string;
  /** One of `scopesOf`. */
  readonly scope: string;
  readonly condition: Condition;
  readonly value: string;
  /** When the condition must be true in the window. */
  readonly during: "throughout" | "once";
  readonly window: string;
  /** Whether a value holds until the next one. */
  readonly isHeld: boolean;
  /** Empty for none. */
  readonly receiver: string;
}

const NUMERIC = /^(INT32|INT64|FLOAT|DOUBLE)$/;
const DURATION = /^(\d+(ms|[smhdw]))+$/;
const LOCAL_TIME = /^\d{4}-\d\d-\d\d([ T]\d\d:\d\d(:\d\d)?)?$/;
/** White space or a comment. */
const GAP = String.raw`(?:\s|--[^\r\n]*[\r\n]|/\*(?:[^*]|\*(?!/))*\*/)`;
const CREATE_ALERT = new RegExp(`^(${GAP}*CREATE)(?:${GAP}+OR${GAP}+REPLACE)?(?=${GAP}+ALERT)`, "i");
const OPERATORS = { above: ">", below: "<", equals: "=" };
const AGGREGATES = { above: "max_value", below: "min_value" } as const;

export function conditionsFor(type: string): readonly [Condition, ...Condition[]] {
  if (NUMERIC.test(type)) return ["above", "below", "equals", "silent"];
  return /^(BOOLEAN|TEXT|STRING)$/.test(type) ? ["equals", "silent"] : ["silent"];
}

/** Returns the device of a series, and then a pattern for each of its ancestors below root. */
export function scopesOf(path: string): readonly [string, ...string[]] {
  const { device } = partsOf(path);
  const nodes = nodesOf(device);
  return [device, ...nodes.slice(2).map((_, up) => `${nodes.slice(0, -1 - up).join(".")}.**`)];
}

/** Such as `oven1_temperature_above`. */
export function defaultName(path: string, scope: string, condition: Condition): string {
  const parts = [nodesOf(scope).findLast((node) => node !== "**"), nodesOf(path).at(-1)];
  const words = parts.flatMap((part) => part?.slice(0, 24).match(/[\p{L}\p{N}]+/gu) ?? []);
  return [...words, condition].join("_");
}

/** Always quotes, because the browser does not know the keywords. */
export function sqlName(name: string): string {
  return `"${name.replaceAll(/["\\]/g, "$&$&")}"`;
}

/** Says which field keeps the draft from being a statement. */
export function problemOf({ name, condition, value, window }: Draft, type: string): string | undefined {
  if (condition !== "silent" && NUMERIC.test(type) && !/^-?\d+(\.\d+)?(e[+-]?\d+)?$/i.test(value.trim()))
    return "Enter the value as a number, such as 90 or -0.5.";
  if (condition === "equals" && value === "") return "Enter a value.";
  if (!DURATION.test(window.trim())) return "Enter the window as a duration, such as 30s, 5m or 2h.";
  return name.trim() === "" ? "Enter a name." : undefined;
}

function conditionSql({ condition, value, during, isHeld }: Draft, measurement: string, type: string): string {
  if (condition === "silent") return `SILENT(${measurement})`;
  const literal = NUMERIC.test(type) || type === "BOOLEAN" ? value.trim() : sqlText(value);
  const series = isHeld ? `locf(${measurement})` : measurement;
  // With min_value or max_value, FOR would begin only after a whole window, and the rule would wait twice as long.
  if (during === "throughout") return `last_value(${series}) ${OPERATORS[condition]} ${literal}`;
  if (condition === "equals") return `duration_if(${measurement} = ${literal}) > 0`;
  return `${AGGREGATES[condition]}(${series}) ${OPERATORS[condition]} ${literal}`;
}

export function notifySql(receiver: string): string {
  return receiver === "" ? "" : ` NOTIFY ${sqlName(receiver)}`;
}

/** The draft must have passed `problemOf`. */
export function createAlertSql(draft: Draft, path: string, type: string): string {
  const window = draft.window.trim();
  // A single reading has left the window by the time that FOR has passed.
  const wait = draft.condition !== "silent" && draft.during === "throughout" ? ` FOR ${window}` : "";
  return [
    `CREATE ALERT ${sqlName(draft.name.trim())} ON ${draft.scope}`,
    `WHEN ${conditionSql(draft, partsOf(path).name, type)}`,
    `OVER ${window}${wait}${notifySql(draft.receiver)}`,
  ].join("\n");
}

/** Adds OR REPLACE to a CREATE ALERT that lacks it. Returns undefined for other statements. */
export function replaceSql(statement: string): string | undefined {
  return CREATE_ALERT.test(statement) ? statement.replace(CREATE_ALERT, "$1 OR REPLACE") : undefined;
}

function targetSql(name: string, instance: string | undefined): string {
  return instance === undefined ? sqlName(name) : `${sqlName(name)} INSTANCE ${sqlText(instance)}`;
}

/** Returns undefined if `end` is neither a duration nor a time. */
export function pauseSql(name: string, instance: string | undefined, end: string): string | undefined {
  const pause = `PAUSE ALERT ${targetSql(name, instance)}`;
  if (DURATION.test(end)) return `${pause} FOR ${end}`;
  return LOCAL_TIME.test(end) ? `${pause} UNTIL ${end}` : undefined;
}

export function resumeSql(name: string, instance: string | undefined): string {
  return `RESUME ALERT ${targetSql(name, instance)}`;
}
