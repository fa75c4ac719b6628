import { TICKS_PER_MS } from "@ringtide/common";
import type { Duration, GroupByClock, ParseOptions, Place } from "../ast/ast.ts";
import { refuse } from "../grammar/tokens.ts";

/** Windows are counted from Monday, January 1, 2018, like those of a continuous query without BOUNDARY. */
const ORIGIN_MS = BigInt(Date.UTC(2018, 0, 1));
const ORIGIN_MONTHS = (2018 - 1970) * 12;

/** Builds GROUP BY time(interval[, offset]). The offset may be negative. */
export function clockOf(
  interval: Duration,
  offset: Duration | undefined,
  place: Place,
  { precision }: Pick<ParseOptions, "precision">,
): GroupByClock {
  const { months = 0, ticks = 0n } = offset ?? {};
  if (interval.months > 0) return { interval, offset: ticks, offsetMonths: (ORIGIN_MONTHS + months) % interval.months };
  if (interval.ticks === 0n) refuse(place, "the interval of GROUP BY is zero");
  if (months !== 0) refuse(place, "an offset in months needs an interval in months or years, such as time(1y, 3mo)");
  return { interval, offset: (ORIGIN_MS * TICKS_PER_MS[precision] + ticks) % interval.ticks };
}
