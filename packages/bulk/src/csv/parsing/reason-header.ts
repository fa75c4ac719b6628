import type { DateOrder } from "../options.ts";
import { DATE_ORDERS } from "../times/dates.ts";
import type { Roles } from "../times/time-columns.ts";

/* The first title of a file of rejected rows. It keeps how their whole file was read: `reason (dates dmy)`. */

export interface Decided {
  readonly dates: DateOrder | undefined;
  readonly decimal: "comma" | undefined;
  /** The zone that the file has named above its rows. */
  readonly zone: string | undefined;
  /** The columns of the time, counted from the column of reasons. */
  readonly roles: Roles | undefined;
}

const TITLE = /^reason(?: \(dates (\w+)\))?( \(decimal comma\))?(?: \(zone (\S+)\))?(?: \(time ([\w= ]+)\))?$/;

export function reasonTitle({ dates, decimal, zone, roles = {} }: Decided): string {
  const time = Object.entries(roles).flatMap(([role, at]) => (at === undefined ? [] : [`${role}=${at}`]));
  const facts = Object.entries({ dates, decimal, zone, time: time.join(" ") || undefined });
  return `reason${facts.map(([name, value]) => (value === undefined ? "" : ` (${name} ${value})`)).join("")}`;
}

/** Undefined unless these are the headers of a file of rejected rows. */
export function decidedIn(names: readonly string[]): Decided | undefined {
  const match = TITLE.exec(names[0]?.trim() ?? "");
  if (match === null) return undefined;
  const [, dates, comma, zone, time] = match;
  const pairs = time?.split(" ").map((pair) => pair.split("="));
  return {
    dates: DATE_ORDERS.find((order) => order === dates),
    decimal: comma === undefined ? undefined : "comma",
    zone,
    roles: pairs && Object.fromEntries(pairs.map(([role = "", at]) => [role, Number(at)])),
  };
}
