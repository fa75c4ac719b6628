import { seeded } from "../data-kinds.ts";
import type { TimeRange } from "../peers/peer.ts";
import { FIELDS, type Fleet } from "./data.ts";
import { HOUR_MS, MINUTE_MS, STEP_MS } from "./times.ts";

export const LANGUAGES = ["sql", "influxql"] as const;
export type Language = (typeof LANGUAGES)[number];

/** high-cpu selects the rows whose first field exceeds this. */
export const HIGH = 90;

/** A query of TSBS. Each system translates it. */
export interface FleetQuery {
  readonly name: string;
  /** The language in which Ringtide is asked. Raw rows have all ten tags in InfluxQL, so QuestDB then returns them too. */
  readonly language: Language;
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
  /** It reads the latest windows of this span, or all rows if there are fewer. */
  readonly spanMs: number;
  readonly windowMs: number;
  /** Returns this many windows, the latest first. */
  readonly limit?: number;
}

export interface Question extends Omit<FleetQuery, "spanMs">, TimeRange {
  /** Undefined means all. */
  readonly hosts: readonly number[] | undefined;
}

export const isRaw = ({ kind }: Pick<FleetQuery, "kind">): boolean => kind === "high" || kind === "last";

export function queriesOf(fleet: Fleet, language: Language): FleetQuery[] {
  const query = (
    name: string,
    kind: FleetQuery["kind"],
    fields: number,
    hostCount: number | undefined,
    spanMs: number,
    windowMs: number = HOUR_MS,
  ): FleetQuery => ({ name, language, kind, fields: fleet.fields.slice(0, fields), hostCount, spanMs, windowMs });
  const single = (fields: number, hosts: number, hours: number) =>
    query(`single-groupby-${fields}-${hosts}-${hours}`, "max", fields, hosts, hours * HOUR_MS, MINUTE_MS);
  const all = FIELDS.length;
  return [
    ...[1, 5].flatMap((fields) => [
      single(fields, 1, 1),
      // With an hour of rows or less, this would repeat the previous query.
      ...(fleet.endMs - fleet.regularFromMs > HOUR_MS ? [single(fields, 1, 12)] : []),
      single(fields, 8, 1),
    ]),
    query("cpu-max-all-1", "max", all, 1, 8 * HOUR_MS),
    query("cpu-max-all-8", "max", all, 8, 8 * HOUR_MS),
    query("double-groupby-1", "avg", 1, undefined, 12 * HOUR_MS),
    query("double-groupby-5", "avg", 5, undefined, 12 * HOUR_MS),
    query("double-groupby-all", "avg", all, undefined, 12 * HOUR_MS),
    query("high-cpu-all", "high", fleet.fields.length, undefined, 12 * HOUR_MS),
    query("high-cpu-1", "high", fleet.fields.length, 1, 12 * HOUR_MS),
    query("lastpoint", "last", fleet.fields.length, undefined, Number.POSITIVE_INFINITY),
    { ...query("groupby-orderby-limit", "max", 1, undefined, 5 * MINUTE_MS, MINUTE_MS), limit: 5 },
  ];
}

/** Ends with the window of the newest row. Windows of a minute cover only the regular rows, so that none is empty. */
function rangeOf(fleet: Fleet, { spanMs, windowMs }: FleetQuery): TimeRange {
  const toMs = Math.ceil((fleet.lastMs + STEP_MS) / windowMs) * windowMs;
  return { fromMs: Math.max(windowMs === MINUTE_MS ? fleet.regularFromMs : fleet.firstMs, toMs - spanMs), toMs };
}

/** Returns a source of questions with random hosts. Each source of one query gives the same sequence. */
export function questionsOf(fleet: Fleet, query: FleetQuery): () => Question {
  // Queries have different seeds, so that one does not find the hosts of another in a cache.
  const random = seeded([...query.name].reduce((seed, letter) => Math.imul(seed, 31) + letter.charCodeAt(0), 0));
  return () => {
    const range = rangeOf(fleet, query);
    if (query.hostCount === undefined) return { ...query, ...range, hosts: undefined };
    const hosts = new Set<number>();
    while (hosts.size < Math.min(query.hostCount, fleet.hosts)) hosts.add(Math.floor(random() * fleet.hosts));
    return { ...query, ...range, hosts: [...hosts] };
  };
}
