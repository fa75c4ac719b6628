/* The limits of a panel, and the order that keeps the values beyond them in view. */

import type { Panel } from "@ringtide/proto";
import type { Cell } from "../api/sql.ts";
import { countText } from "../ui/format.ts";
import { isNumeric } from "./curve.ts";

export type Limits = Pick<Panel, "low" | "high">;

/** Says which limit a value violates. A table has room only for the first character. */
export function limitText(cell: Cell, type: string, { low, high }: Limits): string | undefined {
  if (cell === null || (low ?? high) === undefined || !isNumeric(type)) return undefined;
  const value = Number(cell);
  if (high !== undefined && value > high) return `▲ Above ${high}`;
  if (low !== undefined && value < low) return `▼ Below ${low}`;
  return Number.isNaN(value) ? "? Not a number" : undefined;
}

/** Sorts by descending urgency, and otherwise keeps the order. */
export function urgentFirst<Item>(items: readonly Item[], urgencyOf: (item: Item) => number | boolean): Item[] {
  const ranked = items.map((item) => ({ item, urgency: Number(urgencyOf(item)) }));
  return ranked.sort((a, b) => b.urgency - a.urgency).map(({ item }) => item);
}

/** Keeps the most urgent items, in their order. */
export function mostUrgent<Item>(
  items: readonly Item[],
  count: number,
  urgencyOf: (item: Item) => number | boolean,
): Item[] {
  const kept = new Set(urgentFirst(items, urgencyOf).slice(0, count));
  return items.filter((item) => kept.has(item));
}

/** Begins a count of what is not shown, so that a line which is cut off still has it. */
export function hiddenViolationsText(count: number): string {
  return count === 0 ? "" : `${countText(count)} more beyond a limit. `;
}
