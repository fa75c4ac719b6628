/* Finds the rows of a deletion by value, with ordinary queries. */

import { counted, hasCode, RingtideError, withoutNeedlessQuotes } from "@ringtide/common";
import { rowChecksum, type TimeRange } from "@ringtide/engine";
import {
  closestName,
  earlier,
  findNamedSeries,
  later,
  type MatchedSeries,
  type Note,
  plainNote,
  type QueryResult,
  warningNote,
} from "@ringtide/query";
import {
  callOf,
  type Expression,
  mapSeries,
  NOWHERE,
  PLAIN_SELECT,
  type SelectStatement,
  seriesIn,
} from "@ringtide/sql";
import { type Column, isPresent, type TimeVector, timeAt, valueAt } from "@ringtide/tsfile";
import type { WorkingQuery } from "../queries.ts";

/** Each range becomes a deletion record, which replicas keep in memory until a compaction. */
export const MAX_RANGES = 10_000;
/** Limits the sum of the ranges of all series, because each record lists its series. */
export const MAX_SERIES_RANGES = 250_000;
/** The coordinator holds the time of each row, and the leaders read the rows again within the write timeout. */
export const MAX_ROWS = 1_000_000;

const DEVICES_PER_QUERY = 1000;
/** A series may be dropped after it was listed. */
const KEEPS_MISSING = { keepsMissing: true };

/** The matching rows of a device, in time order. */
interface MatchedRows {
  readonly kind: DeviceKind;
  readonly times: bigint[];
  readonly checksums: number[];
}

/** One row, or consecutive rows. See `TestedValues` for the checksum. */
interface MatchedRange extends TimeRange {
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
  /** By device. */
  readonly matches = new Map<string, MatchedRows>();
  /** The series that have a point in those rows. */
  readonly series = new Set<string>();
  readonly measurements = new Set<string>();
  readonly notes: Note[] = [];
  readonly tested: readonly string[];
  rows = 0;
  points = 0;
  readonly #query: WorkingQuery;
  readonly #condition: Expression;
  readonly #matched: readonly MatchedSeries[];
  readonly #mayJoin: boolean;
  /** By device. Set only if there are too many rows for a range each. */
  #runs: Map<string, MatchedRange[]> | undefined;
  #ranges = 0;
  #seriesRanges = 0;

  constructor(query: WorkingQuery, condition: Expression, matched: readonly MatchedSeries[], mayJoin: boolean) {
    const stored = new Set(matched.map(({ measurement }) => measurement));
    this.#query = query;
    this.#matched = matched;
    this.#condition = mapSeries(condition, (path) =>
      stored.has(path.text) ? path : { ...path, text: withoutNeedlessQuotes(path.text) },
    );
    this.tested = Array.from(new Set(seriesIn(this.#condition).map(({ text }) => text)));
    // Without tested series, the leaders do not check the rows again, and would miss a new one within a range.
    this.#mayJoin = mayJoin && this.tested.length > 0;
  }

  /** False if the search has stopped at a limit. */
  get isComplete(): boolean {
    return this.rows <= MAX_ROWS && this.#ranges <= MAX_RANGES && this.#seriesRanges <= MAX_SERIES_RANGES;
  }

  get hasRuns(): boolean {
    return this.#runs !== undefined;
  }

  /** Returns the ranges to delete from one of the devices in `matches`. */
  rangesOf(device: string): readonly MatchedRange[] {
    if (this.#runs !== undefined) return this.#runs.get(device) ?? [];
    const { times, checksums } = this.matches.get(device) as MatchedRows;
    return times.map((time, row) => ({ from: time, to: time, checksum: checksums[row] as number }));
  }

  get #takesMore(): boolean {
    return this.#mayJoin ? this.rows <= MAX_ROWS : this.isComplete;
  }

  /** `requireRead` must throw for a hidden series. That would look empty, so IS NULL would match every row. */
  async find(requireRead: (paths: readonly string[]) => Promise<void>): Promise<void> {
    if (this.#matched.length === 0) return;
    const failures: RingtideError[] = [];
    const kinds = await this.#kinds(requireRead);
    let skipped = 0;
    for (const kind of kinds)
      for (let at = 0; at < kind.devices.length && this.#takesMore; at += DEVICES_PER_QUERY) {
        const devices = kind.devices.slice(at, at + DEVICES_PER_QUERY);
        const names = Array.from(new Set([...kind.deleted, ...kind.tested]));
        const rowsBefore = this.rows;
        try {
          const result = await this.#query.open(this.#selectOf(devices, names, this.#condition), KEEPS_MISSING);
          await this.#read(result, { ...kind, devices }, names);
        } catch (error) {
          if (!hasCode(error, "SQL_SEMANTIC", "TYPE_MISMATCH") || this.rows > rowsBefore) throw error;
          failures.push(error);
          skipped += devices.length;
        }
      }
    if (!this.isComplete && this.#takesMore) await this.#joinRows();
    const [failure] = failures;
    if (failure === undefined) return;
    if (skipped === kinds.reduce((sum, { devices }) => sum + devices.length, 0)) throw failure;
    this.notes.push(warningNote(`skipped ${counted(skipped, "device")} with unsuitable series: ${failure.message}`));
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
      this.notes.push(
        plainNote(`skipped ${counted(untested.length, "device")} without a tested series, such as ${untested[0]}`),
      );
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

  #selectOf(devices: readonly string[], names: readonly string[], where: Expression): SelectStatement {
    const seriesOf = (text: string): Expression => ({ kind: "series", path: { text, place: NOWHERE } });
    return {
      ...PLAIN_SELECT,
      items: names.map((name) => ({ expression: seriesOf(name), alias: undefined })),
      from: devices.map((text) => ({ text, place: NOWHERE })),
      where,
      alignByDevice: true,
    };
  }

  async #read({ batches }: QueryResult, kind: DeviceKind, names: readonly string[]): Promise<void> {
    const { devices, deleted } = kind;
    const wanted = new Set(devices);
    for await (const { rows, times, columns } of batches) {
      this.#query.check();
      const [deviceColumn, ...values] = columns;
      const tested = this.tested.map((name) => values[names.indexOf(name)]);
      for (let row = 0; row < rows; row++) {
        const device = String(valueAt(deviceColumn as Column, row));
        const present = deleted.filter((_, at) => isPresent(values[at] as Column, row));
        if (present.length === 0 || !wanted.has(device)) continue;
        const own = this.matches.get(device) ?? { kind, times: [], checksums: [] };
        own.times.push(timeAt(times as TimeVector, row));
        own.checksums.push(rowChecksum(tested, row));
        this.matches.set(device, own);
        this.rows++;
        for (const name of present) {
          this.series.add(`${device}.${name}`);
          this.measurements.add(name);
        }
        this.points += present.length;
        this.#countRange(kind);
        if (!this.#takesMore) return;
      }
    }
  }

  #countRange({ deleted }: DeviceKind): void {
    this.#ranges++;
    this.#seriesRanges += deleted.length;
  }

  /** Reads all rows of the deleted series between the matches, and joins the matches that have no other row in between. */
  async #joinRows(): Promise<void> {
    const runs = new Map<string, MatchedRange[]>();
    this.#runs = runs;
    this.#ranges = 0;
    this.#seriesRanges = 0;
    for (const [kind, entries] of Map.groupBy(this.matches, ([, { kind }]) => kind)) {
      const joiners = new Map(entries.map(([device, rows]) => [device, new RowJoiner(rows)]));
      const from = entries.map(([, { times }]) => times[0] as bigint).reduce(earlier);
      const to = entries.map(([, { times }]) => times.at(-1) as bigint).reduce(later);
      const select = this.#selectOf(Array.from(joiners.keys()), kind.deleted, timeCondition({ from, to }));
      for await (const { rows, times, columns } of (await this.#query.open(select, KEEPS_MISSING)).batches) {
        this.#query.check();
        for (let row = 0; row < rows; row++)
          joiners.get(String(valueAt(columns[0] as Column, row)))?.add(timeAt(times as TimeVector, row));
      }
      for (const [device, joiner] of joiners) {
        const ranges: MatchedRange[] = [];
        runs.set(device, ranges);
        for (const range of joiner.ranges()) {
          ranges.push(range);
          this.#countRange(kind);
          if (!this.isComplete) return;
        }
      }
    }
  }
}

/** Finds the runs of consecutive matches among the rows of a device. */
class RowJoiner {
  readonly #matches: MatchedRows;
  /** 1 for each match that follows a row that does not match. */
  readonly #followsOther: Uint8Array;
  #next = 0;

  constructor(matches: MatchedRows) {
    this.#matches = matches;
    this.#followsOther = new Uint8Array(matches.times.length);
  }

  /** Takes the time of each row, in ascending order. */
  add(time: bigint): void {
    const { times } = this.#matches;
    while (this.#next < times.length && (times[this.#next] as bigint) < time) this.#next++;
    if (this.#next < times.length && times[this.#next] !== time) this.#followsOther[this.#next] = 1;
  }

  *ranges(): Generator<MatchedRange> {
    const { times, checksums } = this.#matches;
    let first = 0;
    let checksum = 0;
    for (const [row, time] of times.entries()) {
      checksum = (checksum + (checksums[row] as number)) >>> 0;
      if (this.#followsOther[row + 1] === 0) continue;
      yield { from: times[first] as bigint, to: time, checksum };
      first = row + 1;
      checksum = 0;
    }
  }
}

function timeCondition({ from, to }: TimeRange): Expression {
  const limit = (comparison: ">=" | "<=", value: bigint): Expression =>
    callOf(comparison, [{ kind: "time" }, { kind: "constant", value: { kind: "ticks", value } }]);
  return callOf("and", [limit(">=", from), limit("<=", to)]);
}
