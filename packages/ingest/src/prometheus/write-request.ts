import { type Precision, TICKS_PER_MS } from "@ringtide/common";
import { FieldReader, fieldTag } from "@ringtide/proto";
import { DataType, type KnownPath, MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import { Name, type NameCache } from "../lines/name-cache.ts";
import type { Reason } from "../rows/device-values.ts";
import { layoutFor, ParsedRows } from "../rows/parsed-rows.ts";
import { readLabel } from "./label.ts";
import { LABEL, LabelPaths, MAX_LABELS_BYTES } from "./label-paths.ts";

/** The fields of a WriteRequest. Field 2 is reserved. */
const SERIES = fieldTag(1, "bytes");
const METADATA = fieldTag(3, "bytes");
/** The fields of a TimeSeries, after its labels. */
const SAMPLE = fieldTag(2, "bytes");
const EXEMPLAR = fieldTag(3, "bytes");
const HISTOGRAM = fieldTag(4, "bytes");
/** The fields of a Sample. */
const VALUE = fieldTag(1, "double");
const TIMESTAMP = fieldTag(2, "varint");

/** The halves of the NaN with which Prometheus marks the end of a series. */
const STALE_HIGH = 0x7ff00000;
const STALE_LOW = 2;
/** A sample takes at most 20 bytes. The limit leaves room for later fields, and bounds the work for one sample. */
const MAX_SAMPLE_BYTES = 256;
/** Reading pauses after this many fields. */
const STEP_FIELDS = 4096;

const LABELS_TOO_LONG: Reason = {
  code: "PATH_INVALID",
  message: `the labels of a series take more than ${MAX_LABELS_BYTES} bytes: use fewer or shorter labels`,
};

/** The parts of a message that no series can hold. */
export type Skipped = "metadataSkipped" | "exemplarSkipped" | "histogramSkipped";

interface WriteTarget {
  readonly cache: NameCache;
  /** The path of the database, such as `root.prometheus`. */
  readonly database: string;
  /** The salt of the cluster's slot strategy. */
  readonly salt: number;
  readonly precision: Precision;
  /** Gets each sample that can never be written. */
  readonly refuse: (reason: Reason) => void;
}

/** Reads a WriteRequest of remote write 1.0 into rows. The origin of a row is the number of its series. */
export class WriteRequestReader {
  /** The rows so far. It may be replaced at any pause. */
  batch = new ParsedRows();
  /** The samples so far, including the refused ones. */
  samples = 0;
  readonly skipped: Record<Skipped, number> = { metadataSkipped: 0, exemplarSkipped: 0, histogramSkipped: 0 };
  readonly #reader: FieldReader;
  readonly #view: DataView;
  readonly #target: WriteTarget | undefined;
  readonly #paths: LabelPaths | undefined;
  readonly #ticksPerMs: number;
  readonly #valueLayout = layoutFor(["value"], [DataType.DOUBLE]);
  /** Files store all NaNs alike, and a NaN would spoil aggregates, so a stale marker has a field of its own. */
  readonly #staleLayout = layoutFor(["stale"], [DataType.BOOLEAN]);
  #fieldsLeft = STEP_FIELDS;
  #series = 0;
  /** The range from the first to the last label of the current series, and how much of it is labels. */
  #labelsFrom = 0;
  #labelsTo = 0;
  #labelBytes = 0;
  #hasSamples = false;
  /** A cached name loses its text when it is evicted, which another request may cause during a pause. */
  #device: string | Reason = "";
  #known: KnownPath | undefined;

  /** Without a `target`, it only checks the encoding. */
  constructor(message: Uint8Array, target?: WriteTarget) {
    this.#reader = new FieldReader(message);
    this.#view = new DataView(message.buffer, message.byteOffset, message.length);
    this.#target = target;
    this.#paths = target && new LabelPaths(target.cache, this.#view, target.database, target.salt);
    this.#ticksPerMs = Number(TICKS_PER_MS[target?.precision ?? "ms"]);
  }

  /** Reads the whole message, and yields where it may pause. Throws REQUEST_INVALID if the encoding is invalid. */
  *steps(): Generator<void, void> {
    const reader = this.#reader;
    try {
      while (reader.hasMore) {
        if (this.#isPauseDue()) yield;
        const tag = reader.tag();
        if (tag !== SERIES) {
          if (tag === METADATA) this.skipped.metadataSkipped++;
          reader.skipField(tag, 1);
          continue;
        }
        const outer = reader.enter();
        const start = reader.pos;
        const expected = this.#beginSeries();
        // The fields of a message may have any order, so all labels must be known before the first sample.
        while (!this.#findLabels()) yield;
        if (this.#hasSamples) {
          this.#chooseDevice(expected);
          reader.pos = this.#labelBytes === this.#labelsTo - start ? this.#labelsTo : start;
          while (!this.#readSamples()) yield;
        }
        reader.leave(outer);
      }
    } catch (error) {
      throw reader.malformed("prometheus.WriteRequest", error);
    }
  }

  #isPauseDue(): boolean {
    if (--this.#fieldsLeft > 0) return false;
    this.#fieldsLeft = STEP_FIELDS;
    return true;
  }

  /** Skips the labels if they are the expected ones, and returns their name. */
  #beginSeries(): Name | undefined {
    const reader = this.#reader;
    this.#series++;
    this.#hasSamples = false;
    this.#labelsFrom = reader.pos;
    const expected = this.#paths?.expected(reader);
    this.#labelsTo = reader.pos;
    this.#labelBytes = this.#labelsTo - this.#labelsFrom;
    return expected;
  }

  /** Returns true at the end of the series, and false at a pause. */
  #findLabels(): boolean {
    const reader = this.#reader;
    while (reader.hasMore) {
      if (this.#isPauseDue()) return false;
      const from = reader.pos;
      const tag = reader.tag();
      if (tag === LABEL) this.#addLabel(from);
      else if (tag === SAMPLE) {
        this.#hasSamples = true;
        reader.leave(reader.enter());
      } else {
        if (tag === EXEMPLAR) this.skipped.exemplarSkipped++;
        else if (tag === HISTOGRAM) this.skipped.histogramSkipped++;
        reader.skipField(tag, 2);
      }
    }
    return true;
  }

  #addLabel(from: number): void {
    const reader = this.#reader;
    const afterTag = reader.pos;
    reader.leave(reader.enter());
    if (this.#labelBytes === 0) this.#labelsFrom = from;
    this.#labelsTo = reader.pos;
    this.#labelBytes += reader.pos - from;
    // With a target, a label is checked when it is converted, which a cached one has been.
    if (this.#target !== undefined || this.#labelBytes > MAX_LABELS_BYTES) return;
    reader.pos = afterTag;
    readLabel(reader, this.#view, from);
  }

  #chooseDevice(expected: Name | undefined): void {
    const paths = this.#paths;
    if (paths === undefined) return;
    const from = this.#labelsFrom;
    const to = this.#labelsTo;
    let found: Name | Reason | string;
    if (expected?.length === to - from) found = expected;
    else if (to - from > MAX_LABELS_BYTES) found = LABELS_TOO_LONG;
    else if (this.#labelBytes === to - from && to < this.#reader.len) found = paths.find(this.#reader, from, to);
    else found = paths.deviceOf(this.#reader, from, to);
    this.#known = found instanceof Name ? found : undefined;
    this.#device = found instanceof Name ? found.text : found;
  }

  /** Returns true at the end of the series, and false at a pause. */
  #readSamples(): boolean {
    const reader = this.#reader;
    while (reader.hasMore) {
      if (this.#isPauseDue()) return false;
      const tag = reader.tag();
      if (tag === SAMPLE) this.#readSample();
      else reader.skipField(tag, 0);
    }
    return true;
  }

  #readSample(): void {
    const reader = this.#reader;
    const outer = reader.enter();
    if (reader.len - reader.pos > MAX_SAMPLE_BYTES)
      throw new RangeError(`a sample has ${reader.len - reader.pos} bytes`);
    let valueAt = -1;
    let timeMs = 0;
    while (reader.hasMore) {
      const tag = reader.tag();
      if (tag === VALUE) {
        valueAt = reader.pos;
        reader.skip(8);
      } else if (tag === TIMESTAMP) timeMs = reader.int64Number();
      else reader.skipField(tag, 2);
    }
    reader.leave(outer);
    this.samples++;
    const target = this.#target;
    if (target === undefined) return;
    const refusal = this.#addRow(target.precision, valueAt, timeMs);
    if (refusal !== undefined) target.refuse(refusal);
  }

  /** `valueAt` is the position of the value, or -1 for 0, which senders omit. Returns why there is no row, if so. */
  #addRow(precision: Precision, valueAt: number, timeMs: number): Reason | undefined {
    const device = this.#device;
    if (typeof device !== "string") return device;
    const time = ticksAt(timeMs, this.#ticksPerMs);
    if (time === undefined) {
      const message = `${device}: the timestamp ${timeMs} is out of range at the precision ${precision}`;
      return { code: "TIME_OUT_OF_RANGE", message };
    }
    const { batch } = this;
    const view = this.#view;
    // A number need not keep the bits of a NaN.
    const isStale =
      valueAt >= 0 && view.getUint32(valueAt + 4, true) === STALE_HIGH && view.getUint32(valueAt, true) === STALE_LOW;
    if (isStale) batch.addBoolean(true);
    else batch.addDouble(valueAt < 0 ? 0 : view.getFloat64(valueAt, true));
    batch.endRow(device, isStale ? this.#staleLayout : this.#valueLayout, time, this.#series, this.#known);
    return undefined;
  }
}

/** Returns undefined if the cluster cannot represent the time. */
function ticksAt(timeMs: number, ticksPerMs: number): number | bigint | undefined {
  if (Number.isSafeInteger(timeMs * ticksPerMs)) return timeMs * ticksPerMs;
  if (!Number.isSafeInteger(timeMs)) return undefined;
  const ticks = BigInt(timeMs) * BigInt(ticksPerMs);
  return ticks >= MIN_TIME && ticks <= MAX_TIME ? ticks : undefined;
}
