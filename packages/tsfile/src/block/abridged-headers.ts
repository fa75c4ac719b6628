/*
 * The statistics of a TEXT or BLOB column repeat its first and last value, so a header can be twice as large as its
 * block's body. An abridged header omits these texts, and exists only in memory. It keeps their lengths and the original
 * checksum, so the original can be restored from the body and verified.
 */

import { ByteWriter } from "@ringtide/common";
import { Presence } from "../encoding/codes.ts";
import { Sink } from "../encoding/streams.ts";
import { isDataType } from "../series-types.ts";
import { type Column, isBytesType, malformed } from "../types.ts";
import { type BlockHeader, ENTRY_BYTES, FIXED_BYTES } from "./header.ts";
import { IS_OMITTED, PARTIAL_BYTES, VALUE_BYTES, writeStatistics } from "./stored-statistics.ts";

/** The largest directory entry of a numeric column. */
const NUMERIC_ENTRY_BYTES = 72;
/** A header is abridged if it is larger by this much than one of as many numeric columns can be. */
const MAX_EXCESS_BYTES = 8 * 1024;
/** An abridged header keeps texts up to this size. */
const SHORT_TEXT_BYTES = 32;

/** True if a header of this size has so much text that it is abridged. */
export function isLongHeader(sizeBytes: number, columns: number): boolean {
  return sizeBytes > FIXED_BYTES + NUMERIC_ENTRY_BYTES * columns + MAX_EXCESS_BYTES;
}

/** A parser yields how many bytes of its input to append to its output, or the negated number of bytes to skip. */
export type AbridgingSteps = Generator<number, void, undefined>;

/** Feeds a parser with input that arrives in pieces. Skipped bytes are never collected. */
export class Abridger {
  readonly output = new ByteWriter();
  readonly #steps: AbridgingSteps;
  /** What is left of the current step. */
  #left = 0;
  #isSkipping = false;

  constructor(parse: (output: ByteWriter) => AbridgingSteps) {
    this.#steps = parse(this.output);
  }

  /** Throws BLOCK_MALFORMED for input that cannot be parsed. A reader of the output notices if it is truncated. */
  push(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length; ) {
      if (this.#left === 0) {
        const step = this.#steps.next();
        if (step.done) throw malformed("its header has trailing bytes");
        this.#left = Math.abs(step.value);
        this.#isSkipping = step.value < 0;
      }
      const count = Math.min(this.#left, bytes.length - at);
      if (!this.#isSkipping) this.output.raw(bytes.subarray(at, at + count));
      this.#left -= count;
      at += count;
    }
  }
}

/** Parses one header, and abridges it if it is long. */
export function* headerSteps(output: ByteWriter): AbridgingSteps {
  const start = output.length;
  yield FIXED_BYTES;
  const columns = output.memory.getUint16(start + 8, true);
  const directoryBytes = output.memory.getUint32(start + 12, true);
  if (!isLongHeader(FIXED_BYTES + directoryBytes + 4, columns)) {
    yield directoryBytes + 4;
    return;
  }
  const hasRows = output.memory.getUint32(start + 4, true) > 0;
  let omittedBytes = 0;
  for (let column = 0; column < columns; column++) omittedBytes += yield* entrySteps(output, hasRows);
  const keptBytes = output.length - start - FIXED_BYTES;
  if (keptBytes + omittedBytes !== directoryBytes) throw malformed("its directory does not have the stated size");
  output.patchU32(start + 12, keptBytes);
  yield 4;
}

/** Parses one directory entry. Returns the number of bytes that it has omitted. */
function* entrySteps(output: ByteWriter, hasRows: boolean): Generator<number, number, undefined> {
  const start = output.length;
  yield ENTRY_BYTES;
  const type = output.memory.getUint8(start);
  const presence = output.memory.getUint8(start + 2);
  if (!isDataType(type)) throw malformed(`a column has the unknown type ${type}`);
  if (isBytesType(type)) yield 4;
  if (presence === Presence.NONE || !hasRows) return 0;
  yield (presence === Presence.BITS ? PARTIAL_BYTES : 0) + (VALUE_BYTES[type] ?? 0);
  if (!isBytesType(type)) return 0;
  let omittedBytes = 0;
  for (let text = 0; text < 2; text++) {
    yield 4;
    const length = output.memory.getUint32(output.length - 4, true);
    if (length >= IS_OMITTED) throw malformed("statistics end past the directory");
    if (length <= SHORT_TEXT_BYTES) yield length;
    else {
      output.patchU32(output.length - 4, IS_OMITTED + length);
      omittedBytes += length;
      yield -length;
    }
  }
  return omittedBytes;
}

/** Returns a copy of a header, which is abridged if it is long. */
export function abridgedHeader(bytes: Uint8Array): Uint8Array {
  const abridger = new Abridger(headerSteps);
  abridger.push(bytes);
  return abridger.output.finish();
}

/** The original directory entry of a column. `decode` is called only if a text was omitted from it. */
export function restoredEntry(header: BlockHeader, i: number, decode: () => Column): Uint8Array {
  const entry = header.entry(i);
  if (header.omittedBytesOf(i) === 0) return entry;
  const sink = new Sink(entry.length + header.omittedBytesOf(i));
  sink.raw(entry.subarray(0, ENTRY_BYTES + 4 + (header.presence(i) === Presence.BITS ? PARTIAL_BYTES : 0)));
  writeStatistics(sink, decode(), undefined, false);
  return sink.bytes.subarray(0, sink.length);
}
