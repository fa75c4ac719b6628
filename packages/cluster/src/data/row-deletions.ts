/*
 * The leader's part of a deletion by value. A query has chosen the rows some time ago, and a writer may have corrected
 * one of them since. Such a row must stay, and so must a range of consecutive rows that has gained one.
 */

import { type Deadline, Pacer, RingtideError, splitPath } from "@ringtide/common";
import {
  decodeCommand,
  decodeRanges,
  encodeCommand,
  encodeRanges,
  isInRuns,
  type ReplicaStorage,
  rowChecksum,
  type ScannedSeries,
  type Series,
  type TimeRange,
} from "@ringtide/engine";
import { isPresent, lowerBound, seriesTypeOf, timeAt } from "@ringtide/tsfile";
import type { Applied } from "../base/request.ts";
import { type LeaderLog, patternsOf } from "./log-watch.ts";

interface RowDeletionHost {
  readonly storage: () => ReplicaStorage;
  readonly log: LeaderLog;
  readonly deadline: Deadline;
  /** Appends the deletion to the given log, possibly after reads of its own. */
  readonly propose: (payload: Uint8Array, log: LeaderLog) => Promise<Applied>;
}

const NEVER = new AbortController().signal;

/** Proposes a deletion without the rows whose tested values have changed, or may change before it is applied. */
export async function deleteUnchangedRows(payload: Uint8Array, host: RowDeletionHost): Promise<Applied> {
  const { log, deadline, propose } = host;
  const { request, epoch, command } = decodeCommand(payload);
  if (command.kind !== "deleteData" || command.times?.kind !== "rows" || command.tested === undefined)
    return await propose(payload, log);
  const { measurements, checksums } = command.tested;
  const expected = checksums.values();
  const rows = new Map(
    command.times.devices.map(({ device, ranges }) => [
      device,
      decodeRanges(ranges).map((range) => ({ ...range, checksum: expected.next().value, rows: 1, isChanged: false })),
    ]),
  );
  let isStale = false;
  const stopWatching = log.watch((spans) => {
    for (const { device, from, to } of spans)
      for (const row of rows.get(device) ?? []) {
        if (row.from > to || row.to < from || row.isChanged) continue;
        row.isChanged = true;
        isStale = true;
      }
  });
  const stale = new RingtideError("OVERLOADED", "other statements keep changing the rows to delete");
  const guarded: LeaderLog = { ...log, append: (...entry) => (isStale ? Promise.reject(stale) : log.append(...entry)) };
  try {
    await log.drain(deadline);
    const reader = new ChecksumReader(host.storage(), measurements, deadline);
    const patterns = patternsOf(command);
    const isDeleted = ({ id, device, measurement }: Series): boolean =>
      (command.chosen === undefined || isInRuns(command.chosen, id)) &&
      patterns.some((pattern) => pattern.matchesPrefixOf([...splitPath(device), measurement]));
    for (const [device, own] of rows) {
      const single = own.filter(({ from, to }) => from === to);
      const current = await reader.read(device, single);
      for (const [at, row] of single.entries()) row.isChanged ||= row.checksum !== current[at];
      for (const run of own.filter(({ from, to }) => from < to)) {
        const found = await reader.readRun(device, run, isDeleted);
        run.rows = found.rows;
        run.isChanged ||= run.checksum !== found.checksum;
      }
    }
    for (;;) {
      isStale = false;
      const devices = Array.from(rows, ([device, own]) => {
        const unchanged = own.filter(({ isChanged }) => !isChanged);
        const count = unchanged.reduce((sum, range) => sum + range.rows, 0);
        return { device, ranges: encodeRanges(unchanged), ...(count > unchanged.length && { rows: count }) };
      });
      const times = { kind: "rows", devices: devices.filter(({ ranges }) => ranges !== "") } as const;
      try {
        return await propose(encodeCommand(request, { ...command, times, tested: undefined }, epoch), guarded);
      } catch (error) {
        if (error !== stale || deadline.isOver) throw error;
      }
    }
  } finally {
    stopWatching();
  }
}

class ChecksumReader {
  readonly #storage: ReplicaStorage;
  readonly #measurements: readonly string[];
  readonly #deadline: Deadline;
  readonly #pacer: Pacer;

  constructor(storage: ReplicaStorage, measurements: readonly string[], deadline: Deadline) {
    this.#storage = storage;
    this.#measurements = measurements;
    this.#deadline = deadline;
    this.#pacer = new Pacer(deadline.clock);
  }

  /** Returns the current checksum of each row, or none for a device of another group. */
  async read(device: string, rows: readonly TimeRange[]): Promise<readonly number[]> {
    const { scanned, positions } = this.#columnsOf(device, []);
    if (scanned.length === 0) return [];
    const withoutValues = rowChecksum(
      positions.map(() => undefined),
      0,
    );
    const checksums = rows.map(() => withoutValues);
    const release = this.#storage.hold();
    try {
      for (let next = 0; next < rows.length; ) {
        const range = { from: (rows[next] as TimeRange).from, to: (rows.at(-1) as TimeRange).to };
        let isInGap = false;
        for await (const batch of this.#storage.scan({
          devices: [device],
          seriesOf: () => scanned,
          range,
          signal: NEVER,
        })) {
          await this.#pace();
          if (batch.kind !== "rows") continue;
          const { times, runs } = batch;
          const columns = positions.map((position) => batch.columns[position]);
          for (let run = 0; run < runs.count; run++) {
            const first = runs.from[run] as number;
            const offsets = times.offsets.subarray(first, runs.to[run]);
            if (offsets.length === 0) continue;
            const lastTime = timeAt(times, first + offsets.length - 1);
            isInGap = true;
            for (let wanted = rows[next]; wanted !== undefined && wanted.from <= lastTime; wanted = rows[++next]) {
              const row = first + lowerBound(offsets, Number(wanted.from - times.base));
              if (timeAt(times, row) === wanted.from) checksums[next] = rowChecksum(columns, row);
              isInGap = false;
            }
          }
          // The next row may be years later, so a new scan starts there.
          if (isInGap) break;
        }
        if (!isInGap) break;
      }
    } finally {
      release();
    }
    return checksums;
  }

  /** Counts the rows in which a deleted series has a point, and adds up their checksums. */
  async readRun(
    device: string,
    range: TimeRange,
    isDeleted: (series: Series) => boolean,
  ): Promise<{ readonly rows: number; readonly checksum: number }> {
    const deleted = this.#storage.schema.ofDevice(device).filter(isDeleted);
    const { scanned, positions } = this.#columnsOf(device, deleted);
    const found = { rows: 0, checksum: 0 };
    if (deleted.length === 0) return found;
    const release = this.#storage.hold();
    try {
      const request = { devices: [device], seriesOf: () => scanned, range, signal: NEVER };
      for await (const batch of this.#storage.scan(request)) {
        await this.#pace();
        if (batch.kind !== "rows") continue;
        const { runs, columns } = batch;
        const tested = positions.map((position) => columns[position]);
        const own = columns.slice(0, deleted.length);
        for (let run = 0; run < runs.count; run++)
          for (let row = runs.from[run] as number; row < (runs.to[run] as number); row++) {
            if (!own.some((column) => isPresent(column, row))) continue;
            found.rows++;
            found.checksum = (found.checksum + rowChecksum(tested, row)) >>> 0;
          }
      }
    } finally {
      release();
    }
    return found;
  }

  /** Returns the series to scan, beginning with `first`, and the position of each tested one, or -1. */
  #columnsOf(
    device: string,
    first: readonly Series[],
  ): { readonly scanned: readonly ScannedSeries[]; readonly positions: readonly number[] } {
    const { schema } = this.#storage;
    const tested = this.#measurements.map((name) => schema.find(device, name) ?? schema.findByAlias(device, name));
    const all = [...first, ...tested.filter((one) => one !== undefined)];
    const byName = new Map(all.map((one) => [one.measurement, seriesTypeOf(one)]));
    const scanned = Array.from(byName, ([measurement, type]) => ({ measurement, type }));
    const positions = tested.map((one) => scanned.findIndex(({ measurement }) => measurement === one?.measurement));
    return { scanned, positions };
  }

  async #pace(): Promise<void> {
    if (this.#deadline.isOver)
      throw new RingtideError(
        "OVERLOADED",
        "the rows to delete were not read in time: narrow the path or the time range",
      );
    if (this.#pacer.isDue) await this.#pacer.pace();
  }
}
