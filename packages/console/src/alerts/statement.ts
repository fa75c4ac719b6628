/* Turns the fields of the form into CREATE ALERT. */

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
  /** Whether the condition must be true during the whole window, or only once in it. */
  readonly during: "whole" | "once";
  readonly window: string;
  /** Whether a value holds until the next one. */
  readonly isHeld: boolean;
  readonly receiver: string;
}

const NUMERIC = /^(INT32|INT64|FLOAT|DOUBLE)$/;
const COMPARISONS = {
  above: { operator: ">", whole: "min_value", once: "max_value" },
  below: { operator: "<", whole: "max_value", once: "min_value" },
} as const;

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
export function problemOf({ name, condition, value, window, receiver }: Draft, type: string): string | undefined {
  if (condition !== "silent" && NUMERIC.test(type) && !/^-?\d+(\.\d+)?(e[+-]?\d+)?$/i.test(value.trim()))
    return "Enter the value as a number, such as 90 or -0.5.";
  if (condition === "equals" && value === "") return "Enter a value.";
  if (!/^(\d+(ms|[smhdw]))+$/.test(window.trim())) return "Enter the window as a duration, such as 30s, 5m or 2h.";
  if (name.trim() === "") return "Enter a name.";
  return receiver === "" ? "The rule needs a receiver." : undefined;
}

function conditionSql({ condition, value, during, isHeld }: Draft, measurement: string, type: string): string {
  if (condition === "silent") return `SILENT(${measurement})`;
  const literal = NUMERIC.test(type) || type === "BOOLEAN" ? value.trim() : sqlText(value);
  if (condition === "equals")
    return during === "once"
      ? `duration_if(${measurement} = ${literal}) > 0`
      : `duration_if(${measurement} != ${literal}) = 0`;
  const comparison = COMPARISONS[condition];
  return `${comparison[during]}(${isHeld ? `locf(${measurement})` : measurement}) ${comparison.operator} ${literal}`;
}

/** The draft must have passed `problemOf`. */
export function createAlertSql(draft: Draft, path: string, type: string): string {
  return [
    `CREATE ALERT ${sqlName(draft.name.trim())} ON ${draft.scope}`,
    `WHEN ${conditionSql(draft, partsOf(path).name, type)}`,
    `OVER ${draft.window.trim()} NOTIFY ${sqlName(draft.receiver)}`,
  ].join("\n");
}
