import { type Deadline, hasCode, Pacer, PathPattern, RingtideError, splitSeries } from "@ringtide/common";
import { ALL_TIMES, encodeCommand, type ReplicaStorage, type Series } from "@ringtide/engine";
import {
  alwaysFits,
  columnAt,
  computeStatistics,
  DataType,
  largeIntegerOf,
  seriesTypeOf,
  type TypeChange,
  typeAfter,
  typeChangeFor,
} from "@ringtide/tsfile";
import { type GroupWidening, MAX_WIDENING_PATHS, type WideningReport } from "../base/widening.ts";
import { type LeaderLog, NO_EFFECTS } from "./log-watch.ts";

interface WideningHost {
  readonly storage: () => ReplicaStorage;
  readonly log: LeaderLog;
  readonly maxEntryBytes: number;
  /** Called after each entry that has widened series. */
  readonly onWidened: (count: number, example: string) => void;
}

/** Applying an entry encodes the buffered rows of each device, and does not yield. */
const SERIES_PER_ENTRY = 128;
const NEVER = new AbortController().signal;

/**
 * Widens series on the leader of a data group. It reads their statistics to make sure that no value would be rounded.
 * Writes continue meanwhile, and the command itself examines those.
 */
export class WideningWrite {
  readonly #host: WideningHost;
  readonly #request: GroupWidening;
  readonly #change: TypeChange;
  readonly #deadline: Deadline;
  readonly #pacer: Pacer;
  readonly #report: WideningReport = { doubles: 0, others: 0, refused: 0, refusals: [] };
  #hasWidened = false;

  constructor(host: WideningHost, request: GroupWidening, deadline: Deadline) {
    this.#host = host;
    this.#request = request;
    this.#change = request.change ?? "integerToDouble";
    this.#deadline = deadline;
    this.#pacer = new Pacer(deadline.clock);
  }

  async run(): Promise<WideningReport> {
    const halfTime = this.#deadline.part(this.#deadline.leftMs / 2);
    await this.#host.log.drain(this.#deadline);
    const step: Series[] = [];
    let pathUnits = 0;
    for (const series of this.#matches()) {
      pathUnits += series.device.length;
      // A UTF-16 unit takes up to three bytes.
      if (step.push(series) < SERIES_PER_ENTRY && pathUnits < this.#host.maxEntryBytes / 8) continue;
      await this.#widen(step.splice(0));
      pathUnits = 0;
      if (this.#hasWidened && halfTime.isOver) return { ...this.#report, isUnfinished: true };
    }
    await this.#widen(step);
    return this.#report;
  }

  #matches(): Iterable<Series> {
    const { schema } = this.#host.storage();
    const request = this.#request;
    if ("pattern" in request) return schema.match(new PathPattern(request.pattern), { prefix: true });
    return request.paths.map(splitSeries).flatMap(({ device, measurement }) => schema.find(device, measurement) ?? []);
  }

  /** Each round classifies the series again, so those that an entry has skipped get another attempt or a reason. */
  async #widen(given: readonly Series[]): Promise<void> {
    const { storage, log, onWidened } = this.#host;
    for (let left = given; ; ) {
      const examinedIndex = storage().appliedIndex;
      const series: Series[] = [];
      for (const { device, measurement } of left) {
        if (this.#deadline.isOver)
          throw new RingtideError("OVERLOADED", "the series to widen could not be examined in time");
        const current = storage().schema.find(device, measurement);
        if (current !== undefined && seriesTypeOf(current) === typeAfter(this.#change)) this.#countWide(current);
        else if (current !== undefined && (await this.#mayWiden(current))) series.push(current);
        if (this.#pacer.isDue) await this.#pacer.pace();
      }
      if (series[0] === undefined) return;
      const command = { kind: "widenSeries", change: this.#change, series, examinedIndex } as const;
      const payload = encodeCommand(undefined, command, this.#request.epoch);
      const { affected } = await log.append(payload, NO_EFFECTS, this.#deadline);
      if (affected > 0) {
        this.#hasWidened = true;
        onWidened(affected, `${series[0].device}.${series[0].measurement}`);
      }
      left = series;
    }
  }

  #countWide({ widenedFrom }: Series): void {
    const report = this.#report;
    report.doubles++;
    if (widenedFrom === DataType.FLOAT) report.formerFloats = (report.formerFloats ?? 0) + 1;
  }

  /** Adds the series to the report unless it may be widened. */
  async #mayWiden(series: Series): Promise<boolean> {
    const report = this.#report;
    if (typeChangeFor(seriesTypeOf(series), typeAfter(this.#change)) !== this.#change) {
      report.others++;
      return false;
    }
    const reason = await this.#obstacleOf(series);
    if (reason === undefined) return true;
    if (report.refused++ < MAX_WIDENING_PATHS)
      report.refusals.push({ path: `${series.device}.${series.measurement}`, reason });
    return false;
  }

  async #obstacleOf({ device, measurement, type, isInferred }: Series): Promise<string | undefined> {
    if ("paths" in this.#request && this.#request.onlyInferred && isInferred !== true)
      return `to store fractions, run in SQL: ALTER TIMESERIES ${device}.${measurement} SET DATA TYPE DOUBLE`;
    if (alwaysFits(type, typeAfter(this.#change))) return undefined;
    const storage = this.#host.storage();
    const release = storage.hold();
    try {
      for await (const piece of storage.pieces({
        device,
        measurement,
        range: ALL_TIMES,
        useStatistics: () => true,
        signal: NEVER,
      })) {
        const value = largeIntegerOf(
          piece.kind === "statistics" ? piece.statistics : computeStatistics(columnAt(piece.batch, 0), undefined),
        );
        if (value !== undefined) return `it cannot become DOUBLE, because its value ${value} is beyond ±2^53`;
      }
      return undefined;
    } catch (error) {
      if (!hasCode(error, "DISK_CORRUPT")) throw error;
      // Senders retry this error, so they lose no value while the file is repaired.
      const message = `${device}.${measurement} cannot be widened until a damaged data file is repaired`;
      throw new RingtideError("OVERLOADED", message, { cause: error });
    } finally {
      release();
    }
  }
}
