/*
 * A sender whose clock has stepped back looks dead, because its newest timestamp no longer changes. Unlike a dead one,
 * it keeps adding points before that timestamp. This file counts those points after a regular sender has stopped.
 */
import { type Precision, ticksOf } from "@ringtide/common";
import { earlier, later } from "@ringtide/query";
import type { SelectStatement } from "@ringtide/sql";
import { countPoints, countSelect } from "../continuous/point-counts.ts";
import type { WorkingQuery } from "../queries.ts";
import { MAX_LISTED_DEVICES, pathOf } from "./newest-points.ts";

const HOUR_MS = 3_600_000;
/** Counting a whole history would delay the rule, so only a wrong time zone and a clock without a battery are covered. */
const MAX_STEP_MS = 15 * HOUR_MS;
const UNSET_CLOCK_BEFORE_MS = Date.UTC(2001, 0, 1);
const MAX_PAUSE_MS = HOUR_MS / 4;
const MAX_GROUPS = 8;
const MAX_COUNTED_GROUPS = 2;

interface StalledDevice {
  readonly newest: bigint;
  points: number;
  hasGrown: boolean;
}

/** Devices that are counted together, for an hour. */
interface Group {
  readonly devices: Map<string, StalledDevice>;
  /** The range is fixed, so that counts can be compared. */
  readonly start: bigint;
  readonly end: bigint;
  readonly foundAt: bigint;
  dueAt: bigint;
}

export class StalledSeries {
  readonly #select: SelectStatement;
  readonly #precision: Precision;
  #groups: Group[] = [];

  constructor(select: SelectStatement, precision: Precision) {
    this.#select = select;
    this.#precision = precision;
  }

  /** How many devices `add` accepts. */
  get room(): number {
    return this.#groups.length < MAX_GROUPS ? MAX_LISTED_DEVICES : 0;
  }

  /** Starts to watch devices, given with their newest timestamps. */
  async add(query: WorkingQuery, newestTimes: ReadonlyMap<string, bigint>, now: bigint): Promise<void> {
    if (newestTimes.size === 0) return;
    const start = newestTimes.values().reduce(earlier) - this.#ticks(MAX_STEP_MS);
    const end = newestTimes.values().reduce(later) + 1n;
    const counts = await this.#count(query, [...newestTimes.keys()], start, end);
    const devices = new Map<string, StalledDevice>();
    for (const [device, newest] of newestTimes)
      devices.set(device, { newest, points: counts.get(device) ?? 0, hasGrown: false });
    this.#groups.push({ devices, start, end, foundAt: now, dueAt: now });
  }

  /**
   * Counts each group whenever its age has doubled. Returns the devices that keep gaining points, with the timestamps
   * at which they stalled. The caller must then rule out that they have simply resumed.
   */
  async findGrown(
    query: WorkingQuery,
    now: bigint,
    newestOf: (device: string) => bigint | undefined,
  ): Promise<ReadonlyMap<string, bigint>> {
    for (const { devices } of this.#groups)
      for (const [device, { newest }] of devices) if (newestOf(device) !== newest) devices.delete(device);
    this.#groups = this.#groups.filter(({ devices, foundAt }) => devices.size > 0 && foundAt <= now);
    const grown = new Map<string, bigint>();
    for (const group of this.#groups.filter(({ dueAt }) => dueAt < now).slice(0, MAX_COUNTED_GROUPS)) {
      const { devices, start, end, foundAt } = group;
      group.dueAt = now + earlier(now - foundAt, this.#ticks(MAX_PAUSE_MS));
      for (const [device, points] of await this.#count(query, [...devices.keys()], start, end)) {
        const stalled = devices.get(device);
        if (stalled === undefined) continue;
        // Growth in a single count is probably an import or an undo.
        if (points > stalled.points && stalled.hasGrown) grown.set(device, stalled.newest);
        stalled.hasGrown ||= points > stalled.points;
        stalled.points = points;
      }
      if (now - foundAt < this.#ticks(HOUR_MS)) continue;
      const active = [...devices].filter(([, { hasGrown }]) => hasGrown);
      devices.clear();
      await this.add(query, new Map(active.map(([device, { newest }]) => [device, newest])), now);
    }
    return grown;
  }

  async #count(
    query: WorkingQuery,
    devices: readonly string[],
    start: bigint,
    end: bigint,
  ): Promise<ReadonlyMap<string, number>> {
    const select = { ...this.#select, from: devices.map(pathOf) };
    const counts = await countPoints(query, countSelect(select, { start, end }));
    const unsetEnd = earlier(start, this.#ticks(UNSET_CLOCK_BEFORE_MS));
    for (const [device, points] of await countPoints(query, countSelect(select, { end: unsetEnd })))
      counts.set(device, points + (counts.get(device) ?? 0));
    return counts;
  }

  #ticks(ms: number): bigint {
    return ticksOf(ms, this.#precision);
  }
}
