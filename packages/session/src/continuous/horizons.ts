/* A horizon is the time before which a device may have lost rows by age. Results that depend on such rows are final. */

import {
  Deadline,
  FOREVER_MS,
  nearestTtl,
  PathPattern,
  RingtideError,
  splitSeries,
  supports,
  ticksOf,
} from "@ringtide/common";
import type { Horizon } from "@ringtide/engine";
import { earlier, firstKeysOf, later, type SourcedColumn } from "@ringtide/query";
import {
  type Call,
  expressionsOf,
  hasKeyedTargets,
  hasPlainSets,
  rowKeysOf,
  type SelectStatement,
  seriesIn,
} from "@ringtide/sql";
import { MIN_TIME } from "@ringtide/tsfile";
import type { Pattern } from "../into/paths.ts";
import type { SessionServiceOptions } from "../options.ts";
import { type Definition, firstNewTime } from "./definition.ts";
import { callsIn, readsOtherDevices } from "./dependences.ts";
import { expiredBefore, shortestTtl } from "./source-ttl.ts";

/** The horizons of some sources. Undefined means that no row was ever removed. */
export interface Horizons {
  /** The latest horizon of any source, including removed devices. */
  readonly highest: bigint | undefined;
  /** Undefined if the horizons come from TTLs. */
  readonly listed: readonly Horizon[] | undefined;
  of(device: string): bigint | undefined;
  /** Call it after reading rows, and before storing their results. Throws if a horizon has moved meanwhile. */
  confirm(): Promise<void>;
}

export const NO_HORIZONS: Horizons = {
  highest: undefined,
  listed: [],
  of: () => undefined,
  confirm: () => Promise.resolve(),
};

/** Before cluster version 7, expiry does not wait, and advances while a run reads. */
const EXPIRY_MARGIN_MS = 1000;

/** Returns patterns for all series of the devices, because a query may name a series by its alias. */
export function patternsOfDevices(reads: readonly Pattern[]): readonly PathPattern[] {
  const texts = new Set(reads.map((nodes) => `${nodes.with(-1, "*").join(".")}!`));
  return Array.from(texts, (text) => new PathPattern(text));
}

/** With `concerns`, only the horizons that pass it count. */
export async function readHorizons(
  options: SessionServiceOptions,
  reads: readonly Pattern[],
  signal: AbortSignal,
  concerns: (horizon: Horizon) => boolean = () => true,
): Promise<Horizons> {
  const { cluster, clock, queryTimeoutMs } = options;
  if (!supports(cluster.metaState, "repairedQueries")) return horizonsOfTtls(options, reads);
  const patterns = patternsOfDevices(reads);
  const read = async () => {
    const all = await cluster.changes.horizons(patterns, { deadline: new Deadline(clock, queryTimeoutMs), signal });
    return all.filter(concerns);
  };
  const ofDevices = new Map<string, bigint>();
  const ofDatabases = new Map<string, bigint>();
  let highest: bigint | undefined;
  const listed = await read();
  for (const { path, time, isDatabase } of listed) {
    const horizons = isDatabase ? ofDatabases : ofDevices;
    horizons.set(path, later(time, horizons.get(path) ?? time));
    highest = later(time, highest ?? time);
  }
  const of = (device: string): bigint | undefined => {
    const inherited = ofDatabases.entries().find(([path]) => device.startsWith(`${path}.`))?.[1];
    return laterOf(ofDevices.get(device), inherited);
  };
  const confirm = async (): Promise<void> => {
    for (const { path, time, isDatabase } of await read())
      if (time > ((isDatabase ? ofDatabases : ofDevices).get(path) ?? time - 1n)) throw horizonsMoved();
  };
  return { highest, listed, of, confirm };
}

/**
 * Returns the end of the first window that a query may compute. Rows that had expired before its creation may never have
 * been in this cluster, while their results were imported, so no horizon tells of them.
 */
export function firstUnexpiredTime(options: SessionServiceOptions, definition: Definition, created: string): bigint {
  const { reads, grid, schedule } = definition;
  const ttl = shortestTtl(reads, options.cluster);
  if (ttl === undefined) return MIN_TIME;
  const edge = BigInt(created) - ticksOf(ttl.ttlMs, options.precision);
  return earlier(grid.lastTimeOfFirstFrom(edge), firstNewTime(definition, schedule.first));
}

export function laterOf(a: bigint | undefined, b: bigint | undefined): bigint | undefined {
  return a === undefined || b === undefined ? (a ?? b) : later(a, b);
}

function horizonsMoved(): RingtideError {
  return new RingtideError("OVERLOADED", "old source rows were removed while they were read", {
    details: { horizonsMoved: true },
  });
}

/** True if a computation only has to start again. */
export function isMovedHorizon(error: unknown): boolean {
  return error instanceof RingtideError && error.details?.["horizonsMoved"] === true;
}

function horizonsOfTtls(options: SessionServiceOptions, reads: readonly Pattern[]): Horizons {
  const { cluster } = options;
  const edgeOf = (ttlMs: number | undefined) =>
    expiredBefore(ttlMs === FOREVER_MS ? undefined : ttlMs, options, EXPIRY_MARGIN_MS);
  return {
    get highest() {
      return edgeOf(shortestTtl(reads, cluster)?.ttlMs);
    },
    listed: undefined,
    of: (device) => edgeOf(nearestTtl(cluster.metaState.ttls, device)?.ttlMs),
    confirm: NO_HORIZONS.confirm,
  };
}

/** Tells which horizon applies to a column of a result. */
export class ColumnHorizons {
  /** True if each column depends on only one series, apart from the times of its rows. */
  readonly isPerSeries: boolean;
  /** True if each column depends on only one device. Otherwise the highest horizon applies to all. */
  readonly #isPerDevice: boolean;
  /** A result does not list the devices behind a tag set, an OVER or a reference series. */
  readonly #mixesDevices: boolean;
  /** The number of keys of plain tag sets. Other keyed targets share one scope, as the look-back has other partitions. */
  readonly #setKeys: number;
  readonly horizons: Horizons;

  constructor(select: SelectStatement, horizons: Horizons) {
    const { alignByDevice, groupByLevels, where, having, items } = select;
    // These two functions depend on the rows of all columns.
    const seesOtherRows = ({ function: name, parameters }: Call) =>
      name === "count_time" || (name === "diff" && parameters?.has("ignoreNull") === true);
    const isOfOneSeries = items.every(
      ({ expression }) =>
        new Set(seriesIn(expression).map(({ text }) => text)).size <= 1 && !callsIn(expression).some(seesOtherRows),
    );
    this.#mixesDevices = hasKeyedTargets(select) || readsOtherDevices(expressionsOf(select));
    const joinsNone = groupByLevels === undefined && where === undefined && having === undefined;
    this.isPerSeries = isOfOneSeries && joinsNone && !this.#mixesDevices;
    this.#isPerDevice = !this.#mixesDevices && (alignByDevice || this.isPerSeries);
    this.#setKeys = hasPlainSets(select) ? rowKeysOf(select).length : 0;
    this.horizons = horizons;
  }

  /** Columns with the same scope become final together. `device` is the rows' device or tag set, with ALIGN BY. */
  scopeOf(device: string | undefined, { series }: SourcedColumn): string {
    // The look-back divides tag sets by device.
    if (this.#mixesDevices) return firstKeysOf(device ?? "", this.#setKeys);
    // A column such as `hour(time)` has no series, and depends on the rows of all others.
    if (device === undefined && series === "root") return "";
    return this.#isPerDevice ? (device ?? splitSeries(series).device) : "";
  }

  /** Returns the only device that the columns of a scope depend on, if there is one. */
  deviceOf(scope: string): string | undefined {
    return this.#isPerDevice && scope !== "" ? scope : undefined;
  }

  edgeOf(scope: string): bigint | undefined {
    const device = this.deviceOf(scope);
    return device === undefined ? this.horizons.highest : this.horizons.of(device);
  }
}
