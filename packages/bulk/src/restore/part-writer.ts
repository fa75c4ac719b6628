import type { PartPiece } from "@ringtide/backup";
import { type Session, sql } from "@ringtide/client";
import {
  asRingtideError,
  assert,
  FOREVER_MS,
  forEachConcurrently,
  hasCode,
  isPrefixPath,
  type Precision,
  splitSeries,
  ttlsFor,
  ttlText,
  ttlTopOf,
  withQuotedEnd,
} from "@ringtide/common";
import { blockBatch, type Column, type ColumnBatch, sliceBatch } from "@ringtide/tsfile";
import { ttlsOf } from "../ttls.ts";
import { hasProperties, type Properties, pairsClause, upsertProperties } from "../writing/properties.ts";
import { batchOf, inPrecision, type Rows, withColumns } from "../writing/rows.ts";
import { Writer } from "../writing/writer.ts";
import { createSeries, lostSettings, type RestoredSeries } from "./create-series.ts";

interface PartWriterOptions {
  readonly session: Session;
  /** The backup's data under `path` is written under `as`. */
  readonly path: string;
  readonly as: string;
  /** The inclusive time range, in ticks of the backup's precision. */
  readonly from: bigint;
  readonly to: bigint;
  readonly precision: Precision;
  readonly say: (line: string) => void;
}

type Of<Kind> = Extract<PartPiece, { readonly kind: Kind }>;

const CREATIONS_AT_ONCE = 32;
const MAX_WAITING_SERIES = 4096;
/** Further skipped series are only counted. */
const MAX_NAMED = 100;

/** Writes part of a backup into a running cluster, as an ordinary client. */
export class PartWriter {
  readonly #options: PartWriterOptions;
  readonly #writer: Writer;
  readonly #leftOut = new Set<string>();
  /** The series that have not been created yet. */
  readonly #waiting: RestoredSeries[] = [];
  readonly #waitingDevices = new Map<string, Properties>();
  #series = 0;

  constructor(options: PartWriterOptions) {
    this.#options = options;
    this.#writer = new Writer(options.session, (path, reason) => this.#leaveOut(path, reason));
  }

  #leaveOut(path: string, reason: string): void {
    if (this.#leftOut.has(path)) return;
    if (this.#leftOut.add(path).size <= MAX_NAMED) this.#options.say(`skipped ${path}: ${reason}`);
  }

  #renamed(path: string): string {
    return `${this.#options.as}${path.slice(this.#options.path.length)}`;
  }

  async take(piece: Exclude<PartPiece, { kind: "loss" }>): Promise<void> {
    if (piece.kind === "storageGroup") return this.#createStorageGroup(piece);
    if (piece.kind === "ttl") return this.#tellOfTtl(piece);
    if (piece.kind === "series")
      for (const one of piece.series)
        this.#waiting.push({
          ...one,
          path: this.#renamed(`${one.device}.${one.measurement}`),
          isAligned: piece.isAligned,
        });
    if (piece.kind === "series" && piece.series[0] !== undefined && piece.ofDevice !== undefined)
      this.#waitingDevices.set(this.#renamed(piece.series[0].device), piece.ofDevice);
    if (piece.kind === "rows" || this.#waiting.length >= MAX_WAITING_SERIES) await this.#createWaiting();
    if (piece.kind === "rows") await this.#write(piece);
  }

  async end(): Promise<{
    readonly points: number;
    readonly expiredRows: number;
    readonly series: number;
    readonly leftOut: number;
  }> {
    await this.#createWaiting();
    await this.#writer.drain();
    const { points, expiredRows } = this.#writer;
    return { points, expiredRows, series: this.#series, leftOut: this.#leftOut.size };
  }

  /** Reports a TTL without setting it, because the restored rows might expire immediately. */
  #tellOfTtl({ path, ttlMs }: Of<"ttl">): void {
    const { say, as, path: top } = this.#options;
    const target = isPrefixPath(top, ttlTopOf(path))
      ? this.#renamed(path)
      : isPrefixPath(ttlTopOf(path), as)
        ? path
        : as;
    const value = ttlMs === FOREVER_MS ? "INF" : `${ttlMs}ms`;
    const set = `SET TTL TO ${withQuotedEnd(target.replace(/!$/, ""))} ${value}`;
    say(`${path} had a TTL of ${ttlText(ttlMs)}, which is not restored. To set it, run: ${set}`);
  }

  async #createStorageGroup({ path }: Of<"storageGroup">): Promise<void> {
    const { session, say, as } = this.#options;
    // If part of a storage group is restored elsewhere, the cluster chooses its storage group.
    const target = isPrefixPath(this.#options.path, path)
      ? this.#renamed(path)
      : isPrefixPath(path, as)
        ? path
        : undefined;
    if (target !== undefined)
      await session.execute(sql`SET STORAGE GROUP TO ${sql.path(target)}`).catch((error: unknown) => {
        if (hasCode(error, "NO_PERMISSION")) say(`could not create database ${target}: ${error.message}`);
        else if (!hasCode(error, "STORAGE_GROUP_EXISTS")) throw error;
      });
    await this.#warnOfTtl(target ?? as);
  }

  async #warnOfTtl(target: string): Promise<void> {
    const { session, say } = this.#options;
    try {
      for (const { path, ttlMs } of ttlsFor(await ttlsOf(session), target))
        say(`${path} has a TTL of ${ttlText(ttlMs)} in the cluster: older rows will be hidden`);
    } catch (error) {
      if (!hasCode(error, "NO_PERMISSION")) throw error;
      say(`could not check whether ${target} has a TTL: ${error.message}`);
    }
  }

  async #createWaiting(): Promise<void> {
    this.#series += this.#waiting.length;
    await forEachConcurrently(this.#waiting.splice(0), CREATIONS_AT_ONCE, (series) => this.#create(series));
    await forEachConcurrently(this.#waitingDevices, CREATIONS_AT_ONCE, ([device, tags]) =>
      this.#tagDevice(device, tags),
    );
    this.#waitingDevices.clear();
  }

  /** The restored series have their tags already, and some may differ from those of the device. */
  async #tagDevice(device: string, properties: Properties): Promise<void> {
    const { text, parameters } = pairsClause(properties);
    try {
      await this.#options.session.execute(`ALTER DEVICE ? UPSERT ${text} WITHOUT TIMESERIES`, {
        parameters: [sql.path(device), ...parameters],
      });
    } catch (error) {
      const { code, message, spec } = asRingtideError(error);
      if (spec.judges === undefined && code !== "NO_PERMISSION" && code !== "UNSUPPORTED") throw error;
      this.#leaveOut(`the tags of ${device} for its later series`, `${code}: ${message}`);
    }
  }

  /** Creates a series explicitly, so that it keeps its encoding and properties, and exists even without rows. */
  async #create(series: RestoredSeries): Promise<void> {
    const { session } = this.#options;
    const { path } = series;
    let what = path;
    try {
      await createSeries(session, series).then(
        () => this.#nameLostSettings(series),
        (error: unknown) => {
          if (!hasCode(error, "SERIES_EXISTS") || !hasProperties(series)) throw error;
          // Inserts may have recreated the series since the backup.
          what = `the properties of ${path}`;
          return upsertProperties(session, path, series);
        },
      );
    } catch (thrown) {
      // Some names are valid only in tablets, not in SQL. Their rows create these series, as they did originally.
      if (hasCode(thrown, "SERIES_EXISTS", "PATH_INVALID")) return;
      const { code, message, spec } = asRingtideError(thrown);
      if (spec.judges === undefined && (code !== "NO_PERMISSION" || what === path)) throw thrown;
      this.#leaveOut(code === "ALIAS_EXISTS" ? `the alias of ${path}` : what, `${code}: ${message}`);
      if (code === "ALIAS_EXISTS" && series.alias !== undefined) await this.#create({ ...series, alias: undefined });
    }
  }

  #nameLostSettings(series: RestoredSeries): void {
    const keys = lostSettings(series);
    if (keys.length > 0)
      this.#leaveOut(`some properties of ${series.path}`, `SQL cannot express ${JSON.stringify(keys)}`);
  }

  async #write({ device, measurements, block, meanings: meant }: Of<"rows">): Promise<void> {
    const { path, precision, session } = this.#options;
    const all = { device, measurements, batch: this.#inTime(blockBatch(block)) };
    if (all.batch.rows === 0) return;
    // `path` may name a single series.
    const taken = measurements.flatMap((name, i) => (isPrefixPath(path, `${device}.${name}`) ? [i] : []));
    const paths = taken.map((i) => splitSeries(this.#renamed(`${device}.${measurements[i]}`)));
    if (paths[0] === undefined) return;
    const names = paths.map(({ measurement }) => measurement);
    const columns = taken.map((i) => all.batch.columns[i + 1] as Column);
    const meanings = new Map(taken.map((i, at) => [names[at] ?? "", meant?.[i]]));
    const rows: Rows = { ...withColumns(all, names, columns), device: paths[0].device, meanings };
    const { fitting, incomplete } = inPrecision(rows, precision, session.cluster.precision as Precision);
    for (const name of incomplete)
      this.#leaveOut(`${rows.device}.${name}`, "some of its timestamps do not fit the cluster's precision");
    if (fitting.batch.rows > 0) await this.#writer.add(fitting);
  }

  /** Returns the rows in the requested time range, with their timestamps as the first column. */
  #inTime({ times, columns }: ColumnBatch): ColumnBatch {
    const { from, to } = this.#options;
    assert(times !== undefined, "a data file block has timestamps");
    const ticks = BigInt64Array.from(times.offsets, (offset) => times.base + BigInt(offset));
    const [first, end] = [ticks.findIndex((time) => time >= from), ticks.findLastIndex((time) => time <= to) + 1];
    return sliceBatch(batchOf(ticks, columns), first < 0 ? end : Math.min(first, end), end);
  }
}
