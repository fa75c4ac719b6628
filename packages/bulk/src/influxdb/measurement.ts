import { counted, type Precision } from "@ringtide/common";
import { explain, type Measurement, type Period } from "./fields.ts";
import { toLines } from "./lines.ts";
import { rangeText, splitRange, whereClause } from "./ranges.ts";
import type { ImportOptions, PolicyCounts, Report } from "./report.ts";
import { identifier, refusalOf, type Series, type Server } from "./server.ts";

/** A period with more points is split, so that an interruption loses little work. */
const PERIOD_POINTS = 1_000_000;
/** The same for a period that Ringtide has most of, so that a few late points cause a small copy. */
const REPAIR_POINTS = 20_000;
/** InfluxDB decodes a block of each series for each query, so a period must not get too short for its series. */
const MIN_ROWS_PER_SERIES = 200;
const MAX_PARTS = 16;
const MAX_FAILURES = 10;
const CHUNK_POINTS = 20_000;
const CHUNK_STRINGS = 500;
const BATCH_LENGTH = 1024 * 1024;
const SAMPLE_ROWS = 20;
/** Points that expire this soon are left out, because they could disappear between two counts. */
const EXPIRY_MARGIN_SECONDS = 60;
/** The two databases add floats in different orders. */
const SUM_TOLERANCE = 1e-11;
const MAX_INCOMPLETE_PERIODS = 100_000;
const EXCEEDED_LIMIT = /max-select-point|timeout|size limit/i;
const ZEROS: Readonly<Record<Precision, string>> = { ms: "000000", us: "000", ns: "" };

/** A count or a sum for each field, by its name in Ringtide. */
type Totals = ReadonlyMap<string, number>;

/** `survey` only reads. `verify` is a second `copy`, whose counts are reported. */
export type Pass = "survey" | "copy" | "verify";

interface CopyParts {
  readonly options: ImportOptions;
  readonly report: Report;
  readonly precision: Precision;
  readonly pass: Pass;
  readonly measurement: Measurement;
  readonly durationSeconds: number;
  readonly existsInTarget: boolean;
  readonly counts: PolicyCounts;
  /** The periods that still lacked points after a copy. Copying them again is useless until a count changes. */
  readonly incomplete: Set<string>;
  /** Takes the points of the current period that were sent, and are not yet in `counts.sourcePoints`. */
  readonly onProgress: (pendingPoints: number) => void;
}

/** One pass over one measurement. It compares the two databases period by period, and copies the periods that differ. */
export class MeasurementCopy {
  readonly #parts: CopyParts;
  #failures = 0;

  constructor(parts: CopyParts) {
    this.#parts = parts;
  }

  async run(periods: readonly Period[]): Promise<void> {
    const { options, pass, counts } = this.#parts;
    for (const period of periods) {
      const to = Math.min(period.to, this.#unexpired(period).from);
      if (pass === "survey" && period.from < to)
        await this.#withinLimits({ ...period, to }, async (part) => {
          counts.expiredPoints += sumOf(await this.#totals(options.source, "count", part));
        });
      await this.#visit(period);
    }
  }

  #unexpired(period: Period): Period {
    const first = Math.ceil(Date.now() / 1000 - this.#parts.durationSeconds) + EXPIRY_MARGIN_SECONDS;
    return { ...period, from: Math.max(period.from, first) };
  }

  /** Halves the period for as long as a server refuses a query as too large. */
  async #withinLimits(period: Period, work: (part: Period) => Promise<void>): Promise<void> {
    const { report, measurement, pass, options } = this.#parts;
    if (this.#failures >= MAX_FAILURES) return;
    try {
      await work(period);
    } catch (error) {
      const reason = refusalOf(error);
      if (EXCEEDED_LIMIT.test(reason) && period.to - period.from > 1) {
        for (const half of splitRange(period, 2)) await this.#withinLimits({ ...period, ...half }, work);
        return;
      }
      const rest = ++this.#failures < MAX_FAILURES ? "" : "; the rest of the measurement is skipped";
      // Otherwise a later pass tries again.
      if (pass === "verify" || options.isDryRun || options.copiesAll)
        report.fail(`${measurement.label}, ${rangeText(period)}: ${reason}${rest}`);
    }
  }

  #visit(period: Period): Promise<void> {
    return this.#withinLimits(period, (part) => this.#reconcile(this.#unexpired(part)));
  }

  /** InfluxDB is counted before the copy and Ringtide after it, so points that arrive meanwhile are not taken as lost. */
  async #reconcile(period: Period): Promise<void> {
    const { options, pass, measurement, incomplete, existsInTarget } = this.#parts;
    const { source, target } = options;
    const expected = await this.#totals(source, "count", period);
    const points = sumOf(expected);
    if (points === 0) return;
    const before: Totals = existsInTarget ? await this.#totals(target, "count", period) : new Map();
    if (pass === "survey") {
      if (!agree(expected, before)) await this.#sampleTimes(period);
      return this.#record(period, expected, before);
    }
    const keyOf = (found: Totals): string =>
      [measurement.database, measurement.from, period.from, period.to, points, sumOf(found)].join();
    const isForced = options.copiesAll && pass === "copy";
    if (!isForced && (incomplete.has(keyOf(before)) || (agree(expected, before) && (await this.#sumsAgree(period)))))
      return this.#record(period, expected, before);

    const parts = await this.#split(period, points, !isForced && sumOf(before) > 0.8 * points);
    if (parts.length > 1) {
      for (const part of parts) await this.#visit(part);
      return;
    }
    await source.withRetries(() => this.#copy(period));
    const rest = this.#unexpired(period);
    const hasExpired = rest.from - period.from > EXPIRY_MARGIN_SECONDS / 2;
    const remaining = hasExpired ? await this.#totals(source, "count", rest) : expected;
    const after = await this.#totals(target, "count", hasExpired ? rest : period);
    const lacksPoints = remaining.entries().some(([field, count]) => count > (after.get(field) ?? 0));
    if (lacksPoints && incomplete.size < MAX_INCOMPLETE_PERIODS) incomplete.add(keyOf(after));
    this.#record(period, remaining, after);
  }

  async #split(period: Period, points: number, isRepair: boolean): Promise<readonly Period[]> {
    const { options, measurement } = this.#parts;
    const maxPoints = isRepair ? REPAIR_POINTS : PERIOD_POINTS;
    if (points <= maxPoints) return [period];
    const { series, shards } = await explain(options.source, measurement, "*", period);
    if (points <= MIN_ROWS_PER_SERIES * (series / shards) * period.fields.size) return [period];
    // The parts do not depend on `isRepair`, so that the second pass finds the periods of the first in `incomplete`.
    const count = Math.min(MAX_PARTS, 3 + Math.ceil(points / PERIOD_POINTS));
    return splitRange(period, count).map((range) => ({ ...period, ...range }));
  }

  async #totals(server: Server, aggregate: "count" | "sum", period: Period): Promise<Totals> {
    const { options, measurement } = this.#parts;
    const totals = new Map<string, number>();
    if (period.from >= period.to) return totals;
    const statement = `SELECT ${aggregate}(*) ${measurement.from} ${whereClause(period)}`;
    const [series] = await server.series(statement, measurement.database);
    for (const [i, column] of series?.columns.entries() ?? []) {
      const field = column.slice(aggregate.length + 1);
      const name = server === options.source ? (period.fields.get(field)?.name ?? field) : field;
      const value = series?.values?.[0]?.[i] ?? null;
      if (i > 0 && value !== null) totals.set(name, Number(value));
    }
    return totals;
  }

  /** Finds overwritten numbers, such as the results of a continuous query in either database. */
  async #sumsAgree(period: Period): Promise<boolean> {
    const { source, target } = this.#parts.options;
    if (period.fields.values().every(({ type }) => type === "string" || type === "boolean")) return true;
    try {
      const expected = await this.#totals(source, "sum", period);
      const found = await this.#totals(target, "sum", period);
      // InfluxDB's sums of integers wrap around, so the larger ones cannot be compared.
      const comparable = [...expected].filter(([name]) => Math.abs(found.get(name) ?? 0) < 2 ** 63);
      return agree(new Map(comparable), found, SUM_TOLERANCE);
    } catch (error) {
      // InfluxDB cannot return an infinite sum. Copying the period is always safe.
      refusalOf(error);
      return false;
    }
  }

  #record(period: Period, expected: Totals, found: Totals): void {
    const { counts, pass, report, measurement, onProgress } = this.#parts;
    counts.sourcePoints += sumOf(expected);
    counts.targetPoints += sumOf(found);
    for (const [field, count] of expected) {
      const missing = Math.max(0, count - (found.get(field) ?? 0));
      counts.missingPoints += missing;
      if (missing > 0 && pass === "verify")
        report.fail(
          `${measurement.label}: Ringtide lacks ${counted(missing, "point")} of the field ${field} from ${rangeText(period)}`,
          `points of ${measurement.label}.${field}`,
        );
    }
    onProgress(0);
  }

  /** Finds most timestamps that are too fine before anything is written. The copy checks all of them. */
  async #sampleTimes(period: Period): Promise<void> {
    const { options, measurement, precision } = this.#parts;
    if (precision === "ns") return;
    const statement = `SELECT *::field ${measurement.from} ${whereClause(period)} GROUP BY * LIMIT ${SAMPLE_ROWS} SLIMIT 10`;
    for (const series of await options.source.series(statement, measurement.database)) this.#checkTimes(series);
  }

  #checkTimes({ values = [] }: Series): void {
    const { report, measurement, precision } = this.#parts;
    const row = values.find(([time]) => time !== 0 && !String(time).endsWith(ZEROS[precision]));
    if (row === undefined) return;
    report.precisionLoss(
      `${measurement.label} has timestamps such as ${String(row[0])}, which the cluster truncates to ${precision}. Points of a series within the same ${precision} become one. A new cluster with timestamp_precision=ns keeps them all`,
      `times of ${measurement.label}`,
    );
  }

  /** Reads the next batch while one is written. Writes do not overlap, so each series arrives in order of time. */
  async #copy(period: Period): Promise<void> {
    const { options, measurement, report, counts, onProgress } = this.#parts;
    const { source } = options;
    const { database, from, label } = measurement;
    const strings = [...period.fields.values()].filter(({ type }) => type === "string").length;
    const chunkRows = Math.ceil(Math.min(CHUNK_POINTS / Math.max(2, period.fields.size), CHUNK_STRINGS / strings));
    const statement = `SELECT *::field ${from} ${whereClause(period)} GROUP BY *`;
    const invalidBefore = source.chunksWithInvalidText;
    let writing = Promise.resolve();
    let batch = "";
    let sentPoints = 0;
    try {
      for await (const series of source.stream(statement, database, chunkRows)) {
        this.#checkTimes(series);
        const { text, points, invalidName } = toLines(series, period);
        if (invalidName !== undefined)
          this.#reportLoss(`line protocol cannot express the name ${identifier(invalidName)}`, "names");
        batch += text;
        sentPoints += points;
        if (batch.length < BATCH_LENGTH) continue;
        await writing;
        writing = this.#write(batch);
        // A failure is thrown by the next await, and must not count as unhandled until then.
        writing.catch(() => undefined);
        batch = "";
        onProgress(sentPoints);
      }
    } finally {
      await writing;
    }
    if (batch !== "") await this.#write(batch);
    counts.copiedPoints += sentPoints;
    if (source.chunksWithInvalidText > invalidBefore)
      report.warn(`${label} has text that is not UTF-8; InfluxDB returns U+FFFD for each invalid byte`);
  }

  async #write(lines: string): Promise<void> {
    const { options, measurement } = this.#parts;
    const { database, policy } = measurement;
    try {
      await options.target.write(database, policy, lines);
    } catch (error) {
      this.#reportLoss(refusalOf(error), "writes");
    }
  }

  /** The second pass may repair a loss. If it cannot, that is an error even if Ringtide's own points make up the counts. */
  #reportLoss(reason: string, kind: string): void {
    const { measurement, report, pass } = this.#parts;
    const { label } = measurement;
    report[pass === "verify" ? "fail" : "warn"](`${label}: ${reason}`, `${kind} of ${label} in ${pass}`);
  }
}

function sumOf(totals: Totals): number {
  return totals.values().reduce((sum, value) => sum + value, 0);
}

function agree(expected: Totals, found: Totals, tolerance = 0): boolean {
  return expected
    .entries()
    .every(([name, value]) => Math.abs(value - (found.get(name) ?? 0)) <= tolerance * Math.abs(value));
}
