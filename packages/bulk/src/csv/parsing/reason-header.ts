import type { DateOrder } from "../options.ts";
import { DATE_ORDERS } from "../times/dates.ts";
import type { Roles } from "../times/time-columns.ts";

/*
 * The first column header of a rejected-rows file, such as `reason (dates dmy)`, records the formats detected in the
 * original file, and its flags. Do not change its syntax: an import reads the files that any release wrote.
 */

export interface Decided {
  readonly dates: DateOrder | undefined;
  readonly decimal: "comma" | undefined;
  /** The time zone named in the original header. */
  readonly zone: string | undefined;
  /** The indexes of the time columns, where the reason column is 0. */
  readonly roles: Roles | undefined;
  /** The result of `flagsToRecord`. */
  readonly flags?: string | undefined;
}

const TITLE =
  /^reason(?: \(dates (\w+)\))?( \(decimal comma\))?(?: \(zone (\S+)\))?(?: \(time ([\w= ]+)\))?(?: \(flags [^)]*\))?$/;
const FLAGS = /^"?reason(?: \([^)]*\))* \(flags ([^)]*)\)/;

export function reasonTitle({ dates, decimal, zone, roles = {}, flags }: Decided): string {
  const time = Object.entries(roles).flatMap(([role, at]) => (at === undefined ? [] : [`${role}=${at}`]));
  const facts = Object.entries({ dates, decimal, zone, time: time.join(" ") || undefined, flags });
  return `reason${facts.map(([name, value]) => (value === undefined ? "" : ` (${name} ${value})`)).join("")}`;
}

/** `start` is the start of a file, whose dialect is not known yet. */
export function recordedFlagsIn(start: string): string | undefined {
  return FLAGS.exec(start)?.[1];
}

/** Returns undefined unless this is the header of a rejected-rows file. */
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
