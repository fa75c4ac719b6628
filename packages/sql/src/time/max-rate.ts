/* The parameter `maxRate` of the functions for meters. */

import type { ParseOptions, Place } from "../ast/ast.ts";
import { Fault, locate } from "../grammar/tokens.ts";
import { parseDuration } from "./times.ts";

/** Converts an amount per duration, such as `500/h` or `20/15m`, to an amount per tick. */
export function amountPerTick(text: string, place: Place, options: ParseOptions): number {
  const [, amount, count, unit] = /^([\d.e+-]+) ?\/ ?(\d*)(ms|s|m|h|d|w)$/.exec(text) ?? [];
  const { ticks } = locate(place, () => parseDuration(`${count || 1}${unit ?? "s"}`, options));
  const rate = Number(amount) / Number(ticks);
  if (rate > 0 && Number.isFinite(rate)) return rate;
  throw new Fault(
    "SQL_SEMANTIC",
    place,
    "'maxRate' must be a positive amount per duration, such as '500/h' or '20/15m'",
  );
}
