import { DATE_ORDERS } from "./dates.ts";
import type { Layout } from "./layout.ts";
import type { DateOrder } from "./options.ts";

/* The first title of a file of rejected rows. It keeps how their whole file was read: `reason (dates dmy)`. */

export interface Decided {
  readonly dates: DateOrder | undefined;
  readonly decimal: "comma" | undefined;
}

const TITLE = /^reason(?: \(dates (\w+)\))?( \(decimal comma\))?$/;

export function reasonTitle({ dates, decimal }: Decided): string {
  return `reason${dates === undefined ? "" : ` (dates ${dates})`}${decimal === undefined ? "" : " (decimal comma)"}`;
}

function matchIn({ titles, timeAt }: Layout): RegExpExecArray | null {
  return timeAt > 0 ? TITLE.exec(titles.fields[0]?.trim() ?? "") : null;
}

/** True for a file of rejected rows. */
export function hasReasons(layout: Layout): boolean {
  return matchIn(layout) !== null;
}

export function decidedIn(layout: Layout): Decided {
  const [, dates, comma] = matchIn(layout) ?? [];
  return { dates: DATE_ORDERS.find((order) => order === dates), decimal: comma === undefined ? undefined : "comma" };
}
