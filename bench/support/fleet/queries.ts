import { seeded } from "../data-kinds.ts";
import type { TimeRange } from "../peers/peer.ts";
import { FIELDS, type Fleet, MINUTE_MS, START_MS } from "./data.ts";

const HOUR_MS = 60 * MINUTE_MS;

/** high-cpu selects the rows whose first field exceeds this. */
export const HIGH = 90;

/** A query of TSBS, independent of any query language. */
export interface FleetQuery extends TimeRange {
  readonly name: string;
  /**
   * - max: the maximum over the hosts, by window
   * - avg: the average, by host and window
   * - high: the rows above HIGH
   * - last: the last row of each host
   */
  readonly kind: "max" | "avg" | "high" | "last";
  readonly fields: readonly string[];
  /** How many hosts it reads. Undefined means all. */
  readonly hostCount: number | undefined;
  readonly windowMs: number;
  /** Returns this many windows, the latest first. */
  readonly limit?: number;
}

export interface Question extends FleetQuery {
  /** Undefined means all. */
  readonly hosts: readonly number[] | undefined;
}

/** Each query reads the latest windows of its span, or all rows if there are fewer. */
export function queriesOf(endMs: number): FleetQuery[] {
  const query = (
    name: string,
    kind: FleetQuery["kind"],
    fields: number,
    hostCount: number | undefined,
    spanMs: number,
    windowMs: number = HOUR_MS,
  ): FleetQuery => {
    const toMs = Math.ceil(endMs / windowMs) * windowMs;
    const fromMs = Math.max(START_MS, toMs - spanMs);
    return { name, kind, fields: FIELDS.slice(0, fields), hostCount, windowMs, fromMs, toMs };
  };
  const single = (fields: number, hosts: number, hours: number) =>
    query(`single-groupby-${fields}-${hosts}-${hours}`, "max", fields, hosts, hours * HOUR_MS, MINUTE_MS);
  const all = FIELDS.length;
  return [
    ...[1, 5].flatMap((fields) => [
      single(fields, 1, 1),
      // With an hour of rows or less, this would repeat the previous query.
      ...(endMs - START_MS > HOUR_MS ? [single(fields, 1, 12)] : []),
      single(fields, 8, 1),
    ]),
    query("cpu-max-all-1", "max", all, 1, 8 * HOUR_MS),
    query("cpu-max-all-8", "max", all, 8, 8 * HOUR_MS),
    query("double-groupby-1", "avg", 1, undefined, 12 * HOUR_MS),
    query("double-groupby-5", "avg", 5, undefined, 12 * HOUR_MS),
    query("double-groupby-all", "avg", all, undefined, 12 * HOUR_MS),
    query("high-cpu-all", "high", all, undefined, 12 * HOUR_MS),
    query("high-cpu-1", "high", all, 1, 12 * HOUR_MS),
    query("lastpoint", "last", all, undefined, Number.POSITIVE_INFINITY),
    { ...query("groupby-orderby-limit", "max", 1, undefined, 5 * MINUTE_MS, MINUTE_MS), limit: 5 },
  ];
}

/** Returns a source of questions with random hosts. Each source of one query gives the same sequence. */
export function questionsOf(fleet: Fleet, query: FleetQuery): () => Question {
  // Queries have different seeds, so that one does not find the hosts of another in a cache.
  const random = seeded([...query.name].reduce((seed, letter) => Math.imul(seed, 31) + letter.charCodeAt(0), 0));
  return () => {
    if (query.hostCount === undefined) return { ...query, hosts: undefined };
    const hosts = new Set<number>();
    while (hosts.size < Math.min(query.hostCount, fleet.hosts)) hosts.add(Math.floor(random() * fleet.hosts));
    return { ...query, hosts: [...hosts] };
  };
}
