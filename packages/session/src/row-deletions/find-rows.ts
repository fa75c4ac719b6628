/* Finds the rows of a deletion by value, with ordinary queries. */

import { counted, hasCode, RingtideError, withoutNeedlessQuotes } from "@ringtide/common";
import { rowChecksum } from "@ringtide/engine";
import { closestName, findNamedSeries, type MatchedSeries, type QueryResult } from "@ringtide/query";
import { type Expression, mapSeries, type SelectStatement, seriesIn } from "@ringtide/sql";
import { type Column, isPresent, type TimeVector, timeAt, valueAt } from "@ringtide/tsfile";
import type { WorkingQuery } from "../queries.ts";

/** Each range becomes a deletion record, which replicas keep in memory until a compaction. */
export const MAX_RANGES = 10_000;
/** Limits the sum of the ranges of all series, because each record lists its series. */
export const MAX_SERIES_RANGES = 250_000;

const DEVICES_PER_QUERY = 1000;
const NOWHERE = { offset: 0, length: 0 };

interface MatchedRow {
  readonly device: string;
  readonly time: bigint;
  readonly checksum: number;
}

/** Devices with the same series and types. A query over them converts no value and skips no series. */
interface DeviceKind {
  readonly devices: string[];
  readonly deleted: readonly string[];
  /** The tested names that these devices have. */
  readonly tested: readonly string[];
}

export class RowFinder {
  /** The rows of each device are in time order. */
  readonly rows: MatchedRow[] = [];
  /** The series that have a point in those rows. */
  readonly series = new Set<string>();
  readonly measurements = new Set<string>();
  readonly notes: string[] = [];
  readonly tested: readonly string[];
  points = 0;
  readonly #query: WorkingQuery;
  readonly #condition: Expression;
  readonly #matched: readonly MatchedSeries[];
  #seriesRanges = 0;

  constructor(query: WorkingQuery, condition: Expression, matched: readonly MatchedSeries[]) {
    const stored = new Set(matched.map(({ measurement }) => measurement));
    this.#query = query;
    this.#matched = matched;
    this.#condition = mapSeries(condition, (path) =>
      stored.has(path.text) ? path : { ...path, text: withoutNeedlessQuotes(path.text) },
    );
    this.tested = Array.from(new Set(seriesIn(this.#condition).map(({ text }) => text)));
  }

  /** False if the search has stopped at a limit. */
  get isComplete(): boolean {
    return this.rows.length <= MAX_RANGES && this.#seriesRanges <= MAX_SERIES_RANGES;
  }

  /** `requireRead` must throw for a hidden series. That would look empty, so IS NULL would match every row. */
  async find(requireRead: (paths: readonly string[]) => Promise<void>): Promise<void> {
    if (this.#matched.length === 0) return;
    const failures: RingtideError[] = [];
    const kinds = await this.#kinds(requireRead);
    let skipped = 0;
    for (const kind of kinds)
      for (let at = 0; at < kind.devices.length && this.isComplete; at += DEVICES_PER_QUERY) {
        const devices = kind.devices.slice(at, at + DEVICES_PER_QUERY);
        const names = Array.from(new Set([...kind.deleted, ...kind.tested]));
        const rowsBefore = this.rows.length;
        try {
          await this.#read(await this.#query.open(this.#selectOf(devices, names), {}), { ...kind, devices }, names);
        } catch (error) {
          if (!hasCode(error, "SQL_SEMANTIC", "TYPE_MISMATCH") || this.rows.length > rowsBefore) throw error;
          failures.push(error);
          skipped += devices.length;
        }
      }
    const [failure] = failures;
    if (failure === undefined) return;
    if (skipped === kinds.reduce((sum, { devices }) => sum + devices.length, 0)) throw failure;
    this.notes.push(`warning: skipped ${counted(skipped, "device")} with unsuitable series: ${failure.message}`);
  }

  async #kinds(requireRead: (paths: readonly string[]) => Promise<void>): Promise<readonly DeviceKind[]> {
    const { askVisible, options } = this.#query;
    const byDevice = Map.groupBy(this.#matched, ({ device }) => device);
    if (Math.max(this.#matched.length, byDevice.size * this.tested.length) > MAX_SERIES_RANGES)
      throw new RingtideError(
        "QUERY_TOO_LARGE",
        `a deletion by value can read at most ${MAX_SERIES_RANGES} series: use several statements with narrower paths`,
      );
    const paths = Array.from(byDevice.keys()).flatMap((device) => this.tested.map((name) => `${device}.${name}`));
    await requireRead(paths);
    const existing = await askVisible((cluster) => findNamedSeries(paths, cluster, options));
    const kinds = new Map<string, DeviceKind>();
    const untested: string[] = [];
    for (const [device, series] of byDevice) {
      const tested = this.tested.filter((name) => existing.has(`${device}.${name}`));
      if (tested.length === 0 && this.tested.length > 0) {
        untested.push(device);
        continue;
      }
      const key = JSON.stringify([
        series.map(({ measurement, type }) => `${measurement} ${type}`).sort(),
        tested.map((name) => ({ ...existing.get(`${device}.${name}`), path: name })),
      ]);
      const kind: DeviceKind = kinds.get(key) ?? {
        devices: [],
        deleted: series.map(({ measurement }) => measurement),
        tested,
      };
      kind.devices.push(device);
      kinds.set(key, kind);
    }
    const unknown = this.tested.find((name) => kinds.values().every(({ tested }) => !tested.includes(name)));
    if (unknown !== undefined) throw this.#unknownName(unknown);
    if (untested.length > 0)
      this.notes.push(`skipped ${counted(untested.length, "device")} without a tested series, such as ${untested[0]}`);
    return Array.from(kinds.values());
  }

  #unknownName(name: string): RingtideError {
    const meant = closestName(name, new Set(this.#matched.map(({ measurement }) => measurement)));
    const advice =
      meant === undefined ? `. A condition on a tag is written TAGS(${name}) = 'value'` : `, did you mean ${meant}?`;
    return new RingtideError(
      "SQL_SEMANTIC",
      `the deletion is refused, because no device in the path has the series ${name}${advice}`,
    );
  }

  #selectOf(devices: readonly string[], names: readonly string[]): SelectStatement {
    const seriesOf = (text: string): Expression => ({ kind: "series", path: { text, place: NOWHERE } });
    return {
      kind: "select",
      last: false,
      items: names.map((name) => ({ expression: seriesOf(name), alias: undefined })),
      from: devices.map((text) => ({ text, place: NOWHERE })),
      where: this.#condition,
      keepsMissing: true,
      groupBy: undefined,
      groupByLevels: undefined,
      fill: [],
      alignByDevice: true,
      descending: false,
      limit: undefined,
      offset: 0,
    };
  }

  async #read({ batches }: QueryResult, { devices, deleted }: DeviceKind, names: readonly string[]): Promise<void> {
    const wanted = new Set(devices);
    for await (const { rows, times, columns } of batches) {
      this.#query.check();
      const [deviceColumn, ...values] = columns;
      const tested = this.tested.map((name) => values[names.indexOf(name)]);
      for (let row = 0; row < rows; row++) {
        const device = String(valueAt(deviceColumn as Column, row));
        const present = deleted.filter((_, at) => isPresent(values[at] as Column, row));
        if (present.length === 0 || !wanted.has(device)) continue;
        this.rows.push({ device, time: timeAt(times as TimeVector, row), checksum: rowChecksum(tested, row) });
        for (const name of present) {
          this.series.add(`${device}.${name}`);
          this.measurements.add(name);
        }
        this.points += present.length;
        this.#seriesRanges += deleted.length;
        if (!this.isComplete) return;
      }
    }
  }
}
