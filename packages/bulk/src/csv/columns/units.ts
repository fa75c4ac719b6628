import type { Layout } from "../parsing/layout.ts";
import { isUnit } from "./numbers.ts";

/* Finds the unit of a column in its header or in a row of units. A wrong unit is worse than none. */

/** The header of a column that holds the unit of the column before it. */
export const UNIT_COLUMN = /^(?:units?|uom|unit of measure(?:ment)?|einheit|eenheid|unité|unidad)(?:_\d+)?$/i;
const BRACKETED = /(?:\(([^()]{1,16})\)|\[([^[\]]{1,16})\])\s*$/;
/** Units that are recognized without brackets, because no word or abbreviation has their spelling. */
const UNMISTAKABLE = /^(?:[°º][CF]|℃|%|[kMG]W|[kMG]?(?:Wh|VAh?|varh)|[hk]Pa|Hz|ppm|m³|m\/s|km\/h)$/;
/** The words that say how a logger has computed a value. */
const STATISTIC =
  /^(?:avg|ave|average|mean|median|min(?:imum)?|max(?:imum)?|sum|tot(?:al)?|smp|sample|std|stdd?ev|inst|first|last)\.?$/i;
/** Symbols that also name a phase, a channel, a minimum or a direction. They count only beside their quantity. */
const QUANTITIES = new Map(
  Object.entries({
    A: /curr|strom|courant|corrente|amp|^I(?![a-z])/i,
    C: /temp|dew|^T(?![a-z])/i,
    F: /temp|dew|^T(?![a-z])/i,
    K: /temp|^T(?![a-z])/i,
    B: /size|byte|memory/i,
    N: /force|thrust/i,
    S: /conduct/i,
    L: /vol|water|fuel/i,
    in: /rain|precip|snow|depth|level/i,
    min: /time|duration/i,
  }),
);

/** Returns the unit in a header such as `Power (kW)`, `Flow [l/s]` or `Energy Wh (A)`. */
export function unitInHeader(header: string): string | undefined {
  const text = header.slice(0, 200);
  const [, round, square] = BRACKETED.exec(text) ?? [];
  const last = (round ?? square ?? "").trim();
  const name = text.replaceAll(/\([^()]*\)|\[[^[\]]*\]/g, " ");
  if (isUnit(last) && (QUANTITIES.get(last)?.test(name) ?? true)) return last;
  const words = name.split(/[\s,_]+/).filter((word) => UNMISTAKABLE.test(word));
  return words.length === 1 && !/\bper\b|_per_|\/|cost|price/i.test(name.replace(words[0] ?? "", ""))
    ? words[0]
    : undefined;
}

/** Returns the units of the value columns, by their index, from the row below the header that has the most. */
export function unitsInRow({ unitRows }: Layout, columns: readonly number[]): ReadonlyMap<number, string> {
  let best = new Map<number, string>();
  for (const { fields } of unitRows) {
    const cells = columns.map((at) => [at, (fields[at] ?? "").trim().replace(/^[[(]\s*(.*?)\s*[\])]$/, "$1")] as const);
    const words = cells.filter(([, text]) => /^(?!-+$).{1,32}$/.test(text));
    // Beside `avg` or `max`, `min` is a minimum.
    const hasStatistics = words.some(([, text]) => STATISTIC.test(text) && !isUnit(text));
    const filled = words.filter(([, text]) => !(hasStatistics && STATISTIC.test(text)));
    const known = filled.filter(([, text]) => isUnit(text));
    // In a row that has mostly known units, the other words are units too.
    const units = known.length * 2 >= filled.length ? filled : known;
    if (units.length > best.size) best = new Map(units);
  }
  return best;
}
