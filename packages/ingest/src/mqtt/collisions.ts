import { ByteCache, crc32c, type Precision, TICKS_PER_MS } from "@ringtide/common";
import type { Layout, ParsedRows } from "../rows/parsed-rows.ts";
import type { Reading } from "./gathering.ts";
import { RecentValues, type Rows } from "./recent-values.ts";
import { separatingSettings } from "./suggestions.ts";
import type { JsonObject } from "./values.ts";

const SECONDS_BYTES = 16 * 1024 * 1024;
/** At any precision, a row that is shifted by this many ticks stays within its second. */
const MAX_SHIFT = 999;
/** Bounds the time that one message spends on searching for earlier rows. */
const MAX_COMPARISONS = 500_000;
/** The readings of one second follow each other. A sender that returns from a time this far away corrects a value. */
const CORRECTION_STEP_MS = 60_000;
/** They also arrive together, even in a backlog. A sender that repeats a time after this pause corrects a value. */
const CORRECTION_PAUSE_MS = 5000;

/** A second in which a path had several rows, and the message that added the last of them. */
interface BusySecond {
  readonly lastShift: number;
  readonly checksum: number;
  readonly serial: number;
}

/** An object and the rows with its values, which share their time. */
interface AddedObject extends Rows {
  readonly json: JsonObject;
  readonly path: string;
  readonly isArrival: boolean;
}

/** Handles values that have the series and time of an earlier, different value. */
export class Collisions {
  readonly #recent = new RecentValues();
  readonly #seconds = new ByteCache<BusySecond>(SECONDS_BYTES);
  readonly #ticksPerMs: number;
  readonly #ticksPerSecond: bigint;

  constructor(precision: Precision) {
    this.#ticksPerMs = Number(TICKS_PER_MS[precision]);
    this.#ticksPerSecond = 1000n * TICKS_PER_MS[precision];
  }

  /** Counts what the rows from `fromRow` on overwrite. In line protocol and IoTDB's JSON, that is how to correct a value. */
  count(fromRow: number, reading: Reading): void {
    const { batch, undecided } = reading.into;
    for (let row = fromRow; row < batch.rows; row++) {
      const rows = { batch, fromRow: row, toRow: row + 1, undecided };
      const time = batch.timeOf(row);
      if (!this.#recent.recordIfLatest(rows, time)) this.#record(rows, time, undefined, reading);
    }
  }

  /** A clock with whole seconds, or that of a rule with `events`, gives different readings one time, so those get the next free tick. */
  resolve(added: AddedObject, reading: Reading): void {
    const { batch, fromRow, toRow, isArrival } = added;
    const { state } = reading;
    if (fromRow === toRow) return;
    const recent = this.#recent;
    let time = batch.timeOf(fromRow);
    const ms = Number(time) / this.#ticksPerMs;
    const stepMs = Math.abs(ms - (state.previousMs ?? ms));
    const isAfterPause = ms === state.previousMs && reading.nowMs - state.previousArrivalMs >= CORRECTION_PAUSE_MS;
    if (!isArrival) {
      state.latestMs = Math.max(state.latestMs, ms);
      state.previousMs = ms;
      state.previousArrivalMs = reading.nowMs;
    }
    if (recent.recordIfLatest(added, time)) return;
    const { overwrites, keepsEvents } = state.rule;
    const mayShift = !isArrival && !overwrites && (keepsEvents || time % this.#ticksPerSecond === 0n);
    if (mayShift && recent.compare(added, time) !== "unknown") {
      // Local times repeat when clocks go back, and a lost connection delays the message that is sent again.
      const mayCorrect = (stepMs >= CORRECTION_STEP_MS && !reading.hasLocalTime) || (isAfterPause && !reading.isResent);
      if (mayCorrect && !keepsEvents && this.#isCorrection(added, time, reading)) {
        this.count(fromRow, reading);
        return;
      }
      time += BigInt(this.#shiftOf(added, time, reading));
      for (let row = fromRow; row < toRow; row++) batch.setTime(row, time);
    }
    this.#record(added, time, added.json, reading);
  }

  /** An undecided row overwrites a value only once it is kept. Otherwise it is counted as skipped. */
  #record(rows: Rows, time: bigint, json: JsonObject | undefined, reading: Reading): void {
    if (this.#recent.record(rows, time) === "different") this.#reportOverwritten(rows.fromRow, json, reading);
    for (let row = rows.fromRow; row < rows.toRow; row++) {
      const draft = reading.into.undecided.get(row);
      draft?.effects.push(() => this.#record({ ...rows, fromRow: row, toRow: row + 1 }, time, json, reading));
    }
  }

  /** Call after `compare`. Rules out the other reasons for which a topic returns to an earlier second. */
  #isCorrection({ json, path, batch, fromRow }: AddedObject, time: bigint, reading: Reading): boolean {
    // The sensors of one topic may have different clocks.
    if (path !== reading.state.path) return false;
    if (this.#seconds.get(`${time} ${path}`) !== undefined) return false;
    return separatingSettings(json, this.#differingSeries(batch, fromRow), reading) === undefined;
  }

  /** Returns the shift of the row that this one repeats, or else the next free one. */
  #shiftOf(added: AddedObject, time: bigint, reading: Reading): number {
    const { into, state, serial } = reading;
    const key = `${time} ${added.path}`;
    const second = this.#seconds.get(key);
    const lastShift = second?.lastShift ?? 0;
    reading.checksum ??= crc32c(reading.payload);
    const isOld = added.path === state.path && state.latestMs > Number(time) / this.#ticksPerMs;
    // ON, OFF, ON are three readings, so only a message that is sent again can repeat another row than the last.
    const mayBeResent =
      second?.serial !== serial && (reading.isResent || isOld || second?.checksum === reading.checksum);
    // A sender with a finer clock may have used the next tick itself.
    const isFull = lastShift === MAX_SHIFT || this.#recent.compare(added, time + BigInt(lastShift + 1)) === "different";
    let isLatest = true;
    for (let shift = lastShift; shift >= 0 && (isLatest || mayBeResent); shift--) {
      reading.comparisons += added.toRow - added.fromRow;
      if (shift < lastShift && reading.comparisons > MAX_COMPARISONS) break;
      const comparison = this.#recent.compare(added, time + BigInt(shift));
      if (comparison === "same" && !isLatest)
        into.adjusted("repeatSkipped", 1, `${added.path}: a row equals an earlier one of the same second`);
      if (comparison === "same") return shift;
      isLatest &&= comparison === "unknown";
    }
    if (isFull) return lastShift;
    this.#seconds.put(key, { lastShift: lastShift + 1, checksum: reading.checksum, serial }, 64);
    this.#reportShifted(added, reading);
    return lastShift + 1;
  }

  #reportShifted({ json, path, fromRow }: AddedObject, reading: Reading): void {
    const { into } = reading;
    const settings = separatingSettings(json, this.#differingSeries(into.batch, fromRow), reading);
    if (settings === undefined) into.adjusted("timeShifted", 1, `${path}: different values have the same time`);
    else into.adjusted("rowsMixed", 1, `${path} gets the values of several sensors with the same time`, settings);
  }

  #reportOverwritten(fromRow: number, json: JsonObject | undefined, reading: Reading): void {
    const { into, state } = reading;
    const paths = this.#differingSeries(into.batch, fromRow);
    const example = `${paths[0]} got a second value for the time ${into.batch.timeOf(fromRow)}, which replaced the first`;
    const origin = into.batch.origins[fromRow];
    if (state.rule.overwrites) {
      into.adjusted("skippedByRule", paths.length, example, undefined, origin);
      return;
    }
    const settings = json === undefined ? ["overwrite"] : separatingSettings(json, paths, reading);
    into.adjusted("valueOverwritten", paths.length, example, settings ?? ["time=arrival"], origin);
  }

  #differingSeries(batch: ParsedRows, fromRow: number): readonly string[] {
    const namesOf = (row: number): readonly string[] => (batch.layouts[row] as Layout).measurements;
    let row = fromRow;
    let before = 0;
    return this.#recent.differing.map((position) => {
      while (position >= before + namesOf(row).length) before += namesOf(row++).length;
      return `${batch.devices[row]}.${namesOf(row)[position - before]}`;
    });
  }
}
