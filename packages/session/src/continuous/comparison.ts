import { RingtideError, splitPath } from "@ringtide/common";
import { encodeRanges } from "@ringtide/engine";
import {
  callsIn,
  expressionsOf,
  type FunctionName,
  hasKeyedTargets,
  hasPlaceholder,
  levelsOf,
  type SelectIntoStatement,
} from "@ringtide/sql";
import { timeAt, type Value, valueAt } from "@ringtide/tsfile";
import { blockWithPoints, type TargetBlock } from "../into/blocks.ts";
import type { Pattern } from "../into/paths.ts";
import type { Computed } from "../into/select-into.ts";
import type { Target } from "../into/targets.ts";
import type { WorkingQuery } from "../queries.ts";
import type { Finality, FinalityOf } from "./finality.ts";
import { hullOf } from "./pending-changes.ts";
import type { Protection } from "./protection.ts";
import type { RunRange } from "./schedule.ts";
import { openAll, readByDevice, selectOf } from "./source-reads.ts";
import { targetDevicesOf, type Unit } from "./units.ts";

/** The times at which there is a result, by series. */
export type ResultTimes = ReadonlyMap<string, ReadonlySet<bigint>>;

/** What a repeated run tells the earlier ones. */
export interface RunResults {
  readonly times: ResultTimes;
  /** True if a stored result is neither its own nor that of a later run. */
  readonly leavesStored: boolean;
}

interface ComparedSlice {
  /** The times of the results. */
  readonly rows: RunRange;
  /** Earlier results are never removed, because an earlier run may have written them. */
  readonly removableFrom: bigint;
  /** Set for a repeated run. It leaves these results alone, and all that are outside `rows`. */
  readonly ofLaterRuns?: ResultTimes;
  /** Undefined means all. */
  readonly units: readonly Unit[] | undefined;
  /** True if the windows get their first results, even from a part of their rows. */
  readonly isMissed: boolean;
  /** Differences in earlier final windows are not caused by the change. */
  readonly changedFrom: bigint;
  readonly protection: Protection | undefined;
}

/** Stored results that the query no longer returns: for each measurement and device, their times in ascending order. */
export type StaleResults = ReadonlyMap<string, readonly { readonly device: string; readonly ranges: string }[]>;

interface StoredSeries {
  readonly device: string;
  readonly measurement: string;
  readonly values: Map<bigint, Value>;
}

/** A slice with more results is divided. */
const MAX_POINTS = 500_000;
/** Sums in another order differ by less. */
const ROUNDING = 1e-9;
/** A recomputed sum that differs by less is not written: some dozen units in its last place. */
const LAST_DIGITS = 1e-14;
/** Their last digits depend on the order of the additions, which changes with flushes and compactions. */
const SUMMING: ReadonlySet<FunctionName> = new Set<FunctionName>([
  "sum",
  "avg",
  "stddev",
  "stddev_pop",
  "stddev_samp",
  "variance",
  "var_pop",
  "var_samp",
  "corr",
  "integral",
  "time_weighted_avg",
  "increase",
  "rate",
  "consumption",
]);

/** Compares the results of one slice of a repair with the target. InfluxQL has several statements for a slice. */
export class Comparison {
  /** The computed and stored points so far. */
  points = 0;
  /** The final results that a change would have replaced or removed. */
  kept: RunRange | undefined;
  /** The other results that differ, and stay because of the slice's protection. */
  spared: RunRange | undefined;
  readonly #slice: ComparedSlice;
  /** The times at which some statement has a result, by series. */
  readonly #computed = new Map<string, Set<bigint>>();
  /** The stored points that must have a result, by series. */
  readonly #owned = new Map<string, StoredSeries & { readonly finality: Finality }>();
  #leavesStored = false;

  constructor(slice: ComparedSlice) {
    this.#slice = slice;
  }

  /** Call it after `findStale`. */
  get results(): RunResults {
    return { times: this.#computed, leavesStored: this.#leavesStored };
  }

  /** Returns the blocks with only the points that differ from the target, and may replace it. */
  async differing(
    statement: SelectIntoStatement,
    writes: readonly Pattern[],
    { blocks: all, targets: listed, query }: Computed,
    finalityOf: FinalityOf,
  ): Promise<readonly TargetBlock[]> {
    const { owners, patterns, owns } = hasKeyedTargets(statement.select)
      ? this.#keyedTargets(statement, writes, listed)
      : this.#listedTargets(listed);
    // The query also sees the devices below those of its units, whose own units it may see only in part.
    const blocks = all.filter(({ targets }) => targets.some(owns));
    const written = blocks.flatMap(({ targets }) => targets.map(({ measurement }) => measurement));
    const names = [...new Set([...patterns.names, ...written])];
    const stored = await this.#readStored(query, patterns.devices, names);
    const pathOfTarget = new Map(blocks.flatMap(({ targets }) => targets.map((one) => [pathOf(one), one] as const)));
    for (const [path, series] of stored) {
      const owner = pathOfTarget.get(path) ?? owners(series, path);
      if (owner !== undefined) this.#owned.set(path, { ...series, finality: finalityOf(owner ?? undefined) });
    }
    const calls = levelsOf(statement.select).flatMap(expressionsOf).flatMap(callsIn);
    const hasSums = calls.some((call) => SUMMING.has(call.function));
    return blocks.flatMap((block) =>
      blockWithPoints(block, (target) => {
        if (!owns(target)) return () => false;
        return this.#testOf(target, stored.get(pathOf(target)), finalityOf(target), hasSums);
      }),
    );
  }

  #testOf(
    target: Target,
    stored: StoredSeries | undefined,
    { horizon, replaceableFrom }: Finality,
    hasSums: boolean,
  ): (time: bigint, value: Value) => boolean {
    const path = pathOf(target);
    const { rows, ofLaterRuns, protection } = this.#slice;
    const replacesFrom = protection?.replacesFrom(target);
    const decided = ofLaterRuns?.get(path);
    const computed = this.#computed.get(path) ?? new Set();
    this.#computed.set(path, computed);
    return (time, value) => {
      this.#count();
      if (ofLaterRuns !== undefined && (time < rows.start || time >= rows.end || decided?.has(time))) return false;
      computed.add(time);
      const known = stored?.values.get(time);
      if (known === undefined) return this.#slice.isMissed || time >= (horizon ?? time);
      // The target may have another numeric type than the column.
      if (String(known) === String(value) || (hasSums && isSameSum(known, value))) return false;
      const isFinal = time < (replaceableFrom ?? time);
      if (!isFinal && time >= (replacesFrom ?? time)) return true;
      if (!(Math.abs(Number(known) - Number(value)) <= ROUNDING * Math.abs(Number(known)))) this.#keep(time, isFinal);
      return false;
    };
  }

  /** Call it after the last statement. */
  findStale(): StaleResults {
    const stale = new Map<string, { readonly device: string; readonly ranges: string }[]>();
    for (const [path, { device, measurement, values, finality }] of this.#owned) {
      const computed = this.#computed.get(path);
      const decided = this.#slice.ofLaterRuns?.get(path);
      const ranges: { readonly from: bigint; to: bigint }[] = [];
      let isAdjacent = false;
      for (const time of values.keys()) {
        const hasResult = computed?.has(time) === true || decided?.has(time) === true;
        const isMissing = !hasResult && time >= this.#slice.removableFrom;
        const isFinal = time < (finality.replaceableFrom ?? time);
        if (!hasResult && !isMissing && !isFinal) this.#leavesStored = true;
        const isRemoved = isMissing && !isFinal && time >= (this.#slice.protection?.removesFrom ?? time);
        if (isMissing && !isRemoved) this.#keep(time, isFinal);
        const last = ranges.at(-1);
        if (isRemoved && isAdjacent && last !== undefined && computed === undefined) last.to = time;
        else if (isRemoved) ranges.push({ from: time, to: time });
        isAdjacent = isRemoved;
      }
      if (ranges.length === 0) continue;
      const devices = stale.get(measurement) ?? [];
      devices.push({ device, ranges: encodeRanges(ranges) });
      stale.set(measurement, devices);
    }
    return stale;
  }

  #keep(time: bigint, isFinal: boolean): void {
    const range = { start: time, end: time + 1n };
    if (!isFinal) this.spared = hullOf(this.spared, range);
    else if (time >= this.#slice.changedFrom) this.kept = hullOf(this.kept, range);
  }

  #count(): void {
    if (++this.points > MAX_POINTS)
      throw new RingtideError("QUERY_TOO_LARGE", `a repair compares at most ${MAX_POINTS} results at a time`);
  }

  #listedTargets(listed: readonly Target[]): OwnTargets {
    const sources = this.#slice.units && new Set(this.#slice.units.flatMap(({ devices }) => devices));
    const owns = ({ sourceDevice, column: { series } }: Target): boolean =>
      sources?.has(sourceDevice ?? splitPath(series).slice(0, -1).join(".")) ?? true;
    const targets = new Map(listed.filter(owns).map((target) => [pathOf(target), target]));
    const devices = Array.from(new Set(targets.values().map(({ device }) => device)), splitPath);
    const names = Array.from(targets.values(), ({ measurement }) => measurement);
    return { patterns: { devices, names }, owns, owners: (_, path) => targets.get(path) };
  }

  /** `totals` has an entry for each column. */
  #keyedTargets(statement: SelectIntoStatement, writes: readonly Pattern[], totals: readonly Target[]): OwnTargets {
    const devices = targetDevicesOf(statement, writes, this.#slice.units);
    const names = new Set(totals.map(({ measurement }) => measurement).filter((name) => !hasPlaceholder(name)));
    return {
      patterns: { devices: devices.patterns, names: [...names] },
      owns: ({ device }) => devices.has(device),
      owners: ({ device, measurement }) => (names.has(measurement) && devices.has(device) ? null : undefined),
    };
  }

  /** The owner of a query need not be allowed to read its targets. */
  async #readStored(
    query: WorkingQuery,
    devices: readonly Pattern[],
    names: readonly string[],
  ): Promise<ReadonlyMap<string, StoredSeries>> {
    const stored = new Map<string, StoredSeries>();
    const [device, name] = [devices[0], names[0]];
    if (device === undefined || name === undefined) return stored;
    const patterns = [...devices.map((nodes) => [...nodes, name]), ...names.map((one) => [...device, one])];
    await readByDevice(openAll(query), selectOf(patterns, this.#slice.rows), (path, batch, measurements) => {
      for (const [at, column] of batch.columns.entries()) {
        const measurement = measurements[at] as string;
        const key = `${path}.${measurement}`;
        const series = stored.get(key) ?? { device: path, measurement, values: new Map() };
        for (let row = 0; row < batch.rows && batch.times !== undefined; row++) {
          const value = valueAt(column, row);
          if (value === null) continue;
          this.#count();
          series.values.set(timeAt(batch.times, row), value);
        }
        if (series.values.size > 0) stored.set(key, series);
      }
    });
    return stored;
  }
}

/** The targets of the slice's units in one statement. */
interface OwnTargets {
  readonly patterns: { readonly devices: readonly Pattern[]; readonly names: readonly string[] };
  readonly owns: (target: Target) => boolean;
  /** Returns the target of a stored series, null if only rows could name it, and undefined if it is none of them. */
  readonly owners: (series: StoredSeries, path: string) => Target | null | undefined;
}

/** Sums of whole numbers have no rounding errors, so any difference between them is a change. */
function isSameSum(a: Value, b: Value): boolean {
  if (typeof a !== "number" || typeof b !== "number" || (Number.isSafeInteger(a) && Number.isSafeInteger(b)))
    return false;
  return Math.abs(a - b) < LAST_DIGITS * Math.abs(a);
}

function pathOf({ device, measurement }: Target): string {
  return `${device}.${measurement}`;
}
