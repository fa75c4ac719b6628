/* The arguments of the functions for technical analysis: `name(field, period[, hold[, warmup]])`. */

import { entryOf } from "@ringtide/sql";
import type { Call } from "../ast.ts";
import { invalid } from "./errors.ts";
import { checkCount } from "./values.ts";

const PARAMETERS = entryOf("indicator").parameters;
const MAX_PERIOD = PARAMETERS?.["points"]?.most ?? 0;

export const INDICATORS: readonly string[] = PARAMETERS?.["name"]?.oneOf ?? [];

/** Returns the parameters of SQL's `indicator`, or undefined for another function. Throws if an argument is invalid. */
export function indicatorParameters(call: Call): Readonly<Record<string, string>> | undefined {
  const { name } = call;
  if (!INDICATORS.includes(name)) return undefined;
  checkCount(call, 2, name.startsWith("kaufmans") ? 3 : 4);
  const [, period, hold, warmup] = call.inputs;
  if (period?.kind !== "integer") invalid(call, `${name} period must be an integer`);
  if (period.value < 1n) invalid(period, `${name} period must be greater than or equal to 1`);
  if (period.value > MAX_PERIOD) invalid(period, `${name} period must be at most ${MAX_PERIOD}`);
  if (hold !== undefined && hold.kind !== "integer") invalid(hold, `${name} hold period must be an integer`);
  const held = hold?.value ?? -1n;
  const minHeld = name === "triple_exponential_derivative" ? 1n : 0n;
  if (held < minHeld && held !== -1n) invalid(call, `${name} hold period must be greater than or equal to ${minHeld}`);
  if (warmup !== undefined && warmup.kind !== "string") invalid(warmup, `${name} warmup type must be a string`);
  const types = [...(name.startsWith("chande") ? ["none"] : []), "exponential", "simple"];
  const type = warmup?.value ?? (types[0] as string);
  if (!types.includes(type)) invalid(call, `${name} warmup type must be one of: '${types.join("' '")}'`);
  return { name, points: String(period.value), hold: String(held), warmup: type };
}
