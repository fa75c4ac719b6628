import { ByteWriter, concatBytes, utf8Bytes } from "@ringtide/common";
import { snappyElements, snappyHead } from "@ringtide/common/node";
import { fieldTag } from "@ringtide/proto";
import type { Label, Series } from "./series.ts";

/** The first two fields of a message: results, series, labels and names; samples and the values of labels. */
const FIRST = fieldTag(1, "bytes");
const SECOND = fieldTag(2, "bytes");
/** The fields of a Sample. */
const VALUE = fieldTag(1, "double");
const TIMESTAMP = fieldTag(2, "varint");

/** The bits of the NaN that marks the end of a series, and of any other NaN. */
const STALE_BITS = 0x7ff0000000000002n;
const NAN_BITS = 0x7ff8000000000001n;
/** A sample has a tag and a value, and a tag before its time. */
const SAMPLE_HEAD_BYTES = 10;
const NEGATIVE_VARINT_BYTES = 10;
/** The message is compressed whenever this much of it has been encoded. */
const PART_BYTES = 128 * 1024;

/** Encodes a ReadResponse, and keeps only its compressed form. Its generators yield where they may pause. */
export class ReadResponse {
  /** The memory of the compressed parts. */
  sizeBytes = 0;
  /** The elements of the finished results. */
  #results: Uint8Array[] = [];
  #messageBytes = 0;
  /** The current result: its elements, their decompressed size, and the bytes that follow them. */
  #elements: Uint8Array[] = [];
  #resultBytes = 0;
  #plain = new ByteWriter();

  /** Adds series to the result of the current query. */
  *addAll(all: Iterable<Series>): Generator<void, void> {
    for (const series of all) yield* this.#add(series);
  }

  *#add(series: Series): Generator<void, void> {
    const { timesMs, values, markers } = series;
    const positions = series.positions();
    const labels = encodedLabels(series.labels);
    const sampleBytes = (at: number): number => SAMPLE_HEAD_BYTES + int64Bytes(timesMs[at] as number);
    const length = positions.reduce((sum, at) => sum + 2 + sampleBytes(at), labels.length);
    this.#plain.u8(FIRST).varint(length).raw(labels);
    for (const at of positions) {
      const plain = this.#plain.u8(SECOND).u8(sampleBytes(at)).u8(VALUE);
      const value = values[at] as number;
      if (markers.has(at)) plain.i64(STALE_BITS);
      else if (Number.isNaN(value)) plain.i64(NAN_BITS);
      else plain.f64(value);
      writeInt64(plain.u8(TIMESTAMP), timesMs[at] as number);
      if (plain.length >= PART_BYTES) yield* this.#compress();
    }
  }

  /** Ends the result of a query. Its length precedes it, and is known only now. */
  *endResult(): Generator<void, void> {
    yield* this.#compress();
    const head = new ByteWriter().u8(FIRST).varint(this.#resultBytes).view();
    this.#results = this.#results.concat(yield* snappyElements(head), this.#elements);
    this.#messageBytes += head.length + this.#resultBytes;
    this.#elements = [];
    this.#resultBytes = 0;
  }

  /** Returns the Snappy block. */
  finish(): Uint8Array {
    return concatBytes([snappyHead(this.#messageBytes), ...this.#results]);
  }

  *#compress(): Generator<void, void> {
    const plain = this.#plain.view();
    this.#plain = new ByteWriter();
    this.#resultBytes += plain.length;
    for (const part of yield* snappyElements(plain)) {
      // The encoder returns a view of a larger buffer.
      this.#elements.push(part.slice());
      this.sizeBytes += part.length;
    }
  }
}

function encodedLabels(labels: readonly Label[]): Uint8Array {
  const out = new ByteWriter();
  for (const label of labels) {
    const name = utf8Bytes(label[0]);
    const value = utf8Bytes(label[1]);
    out.u8(FIRST).varint(2 + int64Bytes(name.length) + name.length + int64Bytes(value.length) + value.length);
    out.u8(FIRST).varint(name.length).raw(name);
    out.u8(SECOND).varint(value.length).raw(value);
  }
  return out.view();
}

function int64Bytes(value: number): number {
  if (value < 0) return NEGATIVE_VARINT_BYTES;
  let bytes = 1;
  for (let limit = 128; value >= limit; limit *= 128) bytes++;
  return bytes;
}

function writeInt64(out: ByteWriter, value: number): void {
  if (value >= 0) {
    out.varint(value);
    return;
  }
  let rest = BigInt.asUintN(64, BigInt(value));
  for (; rest > 127n; rest >>= 7n) out.u8(Number(rest & 127n) | 128);
  out.u8(Number(rest));
}
