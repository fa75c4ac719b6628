import type { Adjustment } from "@ringtide/session";
import type { ParsedRows } from "../rows/parsed-rows.ts";
import type { ExportFile } from "./export-file.ts";
import type { NameCache } from "./name-cache.ts";
import { LineParser, type LineRefusal, MAX_LINE_BYTES, type ParserOptions } from "./parser.ts";
import { isFinerThan } from "./times.ts";

/**
 * A line that is too long is skipped, but only if its end comes within this many bytes. Release 0.4.0 checked for 4 MiB
 * after each chunk of up to 256 KiB, so it could skip lines of this length.
 */
export const MAX_OPEN_BYTES = 4 * MAX_LINE_BYTES + 256 * 1024;
/** A refusal or collision takes about this much memory until its batch is written. */
export const REFUSAL_BYTES = 256;

/** What all pieces of a body have in common. */
export type BodySettings = Pick<ParserOptions, "unit" | "isUnitAssumed" | "precision" | "salt"> & {
  readonly now: bigint;
};

/** A part of a body. It begins with a line, and may end anywhere, also at a line break within a string. */
export interface Piece {
  readonly settings: BodySettings;
  /** The number of its first line. */
  readonly line: number;
  readonly file: ExportFile;
  readonly bytes: Uint8Array<ArrayBuffer>;
  readonly isLast: boolean;
  /** Parsing stops early when the batch and the refusals take this much memory. */
  readonly maxBatchBytes: number | undefined;
}

/** `line` and `file` are those of the next piece. */
export interface ParsedPiece extends Pick<Piece, "line" | "file"> {
  /** The bytes of the complete lines. */
  readonly parsedBytes: number;
  /** True if parsing stopped early. Write the batch, and then parse the rest. */
  readonly isCut: boolean;
  readonly refusals: readonly LineRefusal[];
  readonly adjustments: readonly (readonly [how: Adjustment, count: number, example: string])[];
  /** The records for `RecentLines`. */
  readonly timed: ArrayLike<number>;
}

/** Adds the complete lines of a piece to a batch. */
export function parsePiece(cache: NameCache, batch: ParsedRows, piece: Piece): ParsedPiece {
  const { settings, bytes, file } = piece;
  const refusals: LineRefusal[] = [];
  const adjustments: [Adjustment, number, string][] = [];
  const timed: number[] = [];
  const { maxBatchBytes } = piece;
  const isFull =
    maxBatchBytes === undefined ? undefined : () => batch.sizeBytes + REFUSAL_BYTES * refusals.length >= maxBatchBytes;
  const parser = new LineParser(cache, {
    unit: settings.unit,
    isUnitAssumed: settings.isUnitAssumed,
    precision: settings.precision,
    salt: settings.salt,
    now: settings.now,
    database: file.path,
    file,
    isFull,
    refuse: (refusal) => refusals.push(refusal),
    timed: isFinerThan(settings.unit, settings.precision) ? timed : undefined,
  });
  parser.line = piece.line;
  const parsedBytes = piece.isLast ? parser.parseAll(batch, bytes) : parser.parse(batch, bytes);
  const isCut = parsedBytes < bytes.length && isFull?.() === true;
  parser.countAdjustments({ adjusted: (_, how, count, example) => adjustments.push([how, count, example]) }, "line");
  return { line: parser.line, file, parsedBytes, isCut, refusals, adjustments, timed };
}

/**
 * The memory of full pieces from bodies that have ended. New memory costs as much as copying a body twice, because the
 * system must map and clear it.
 */
const spareMemory: Uint8Array<ArrayBuffer>[] = [];
const MAX_SPARES = 4;

/** Joins the chunks of a body into pieces. Its memory grows with the input, because most bodies are small. */
export class PieceBuffer {
  readonly #pieceBytes: number;
  #memory = new Uint8Array(0);
  #length = 0;
  #fullLength: number;

  constructor(pieceBytes: number) {
    this.#pieceBytes = pieceBytes;
    this.#fullLength = pieceBytes;
  }

  get isFull(): boolean {
    return this.#length === this.#fullLength;
  }

  get bytes(): Uint8Array<ArrayBuffer> {
    return this.#memory.subarray(0, this.#length);
  }

  /** The memory of a full piece, which begins with the rest of the one before it. */
  get #usualBytes(): number {
    return this.#pieceBytes + (this.#pieceBytes >> 4);
  }

  /** Takes as much as the piece has room for, and returns the number of bytes. The memory grows to `arrivedBytes` at once. */
  fill(chunk: Uint8Array, arrivedBytes = 0): number {
    const taken = chunk.subarray(0, this.#fullLength - this.#length);
    const length = this.#length + taken.length;
    if (length > this.#memory.length) this.#grow(Math.max(8 * length, this.#length + arrivedBytes));
    this.#memory.set(taken, this.#length);
    this.#length = length;
    return taken.length;
  }

  #grow(wantedBytes: number): void {
    const maxBytes =
      this.#fullLength > this.#usualBytes ? this.#fullLength + (this.#fullLength >> 4) : this.#usualBytes;
    const sizeBytes = Math.min(wantedBytes, maxBytes);
    const spare = spareMemory.at(-1)?.length === sizeBytes ? spareMemory.pop() : undefined;
    const memory = spare ?? new Uint8Array(sizeBytes);
    memory.set(this.bytes);
    this.#memory = memory;
  }

  /** Takes back the memory of `bytes` from the thread to which it was moved. */
  restore(memory: ArrayBuffer): void {
    this.#memory = new Uint8Array(memory);
  }

  /** Leaves the memory to another body. Nothing may refer to `bytes` any more. */
  release(): void {
    if (this.#memory.length === this.#usualBytes && spareMemory.push(this.#memory) > MAX_SPARES) spareMemory.shift();
    this.#memory = new Uint8Array(0);
    this.#length = 0;
  }

  /** Begins the next piece with the part of this one that was not parsed. */
  restart(parsedBytes: number): void {
    this.#memory.copyWithin(0, parsedBytes, this.#length);
    this.#length -= parsedBytes;
    this.#fullLength = Math.min(this.#length + this.#pieceBytes, MAX_OPEN_BYTES + 1);
  }
}
