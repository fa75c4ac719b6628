/*
 * The leader's part of a deletion by value. A query has chosen the rows some time ago, and a writer may have corrected
 * one of them since. Such a row must stay.
 */

import { type Deadline, Pacer, RingtideError } from "@ringtide/common";
import {
  decodeCommand,
  decodeRanges,
  encodeCommand,
  encodeRanges,
  type ReplicaStorage,
  rowChecksum,
  type TimeRange,
} from "@ringtide/engine";
import { lowerBound, seriesTypeOf, timeAt } from "@ringtide/tsfile";
import type { Applied } from "../base/request.ts";
import type { LeaderLog } from "./log-watch.ts";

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
      decodeRanges(ranges).map((range) => ({ ...range, checksum: expected.next().value, isChanged: false })),
    ]),
  );
  let isStale = false;
  const stopWatching = log.watch((spans) => {
    for (const { device, from, to } of spans)
      for (const row of rows.get(device) ?? []) {
        if (row.from > to || row.from < from || row.isChanged) continue;
        row.isChanged = true;
        isStale = true;
      }
  });
  const stale = new RingtideError("OVERLOADED", "other statements keep changing the rows to delete");
  const guarded: LeaderLog = { ...log, append: (...entry) => (isStale ? Promise.reject(stale) : log.append(...entry)) };
  try {
    await log.drain(deadline);
    const reader = new ChecksumReader(host.storage(), measurements, deadline);
    for (const [device, own] of rows) {
      const current = await reader.read(device, own);
      for (const [at, row] of own.entries()) row.isChanged ||= row.checksum !== current[at];
    }
    for (;;) {
      isStale = false;
      const devices = Array.from(rows, ([device, own]) => ({
        device,
        ranges: encodeRanges(own.filter(({ isChanged }) => !isChanged)),
      }));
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
    const { schema } = this.#storage;
    const all = this.#measurements.map((name) => schema.find(device, name) ?? schema.findByAlias(device, name));
    const scanned = all.flatMap((one) => (one ? [{ measurement: one.measurement, type: seriesTypeOf(one) }] : []));
    if (scanned.length === 0) return [];
    const positions = all.map((one) => scanned.findIndex(({ measurement }) => measurement === one?.measurement));
    const withoutValues = rowChecksum(
      all.map(() => undefined),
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

  async #pace(): Promise<void> {
    if (this.#deadline.isOver)
      throw new RingtideError(
        "OVERLOADED",
        "the rows to delete were not read in time: narrow the path or the time range",
      );
    if (this.#pacer.isDue) await this.#pacer.pace();
  }
}
