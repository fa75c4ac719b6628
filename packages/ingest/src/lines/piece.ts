import type { Adjustment } from "@ringtide/session";
import type { ParsedRows } from "../rows/parsed-rows.ts";
import type { ExportFile } from "./export-file.ts";
import type { NameCache } from "./name-cache.ts";
import { LineParser, type LineRefusal, type ParserOptions } from "./parser.ts";
import { isFinerThan } from "./times.ts";

/** What all pieces of a body have in common. */
export type BodySettings = Pick<ParserOptions, "unit" | "precision" | "salt"> & { readonly now: bigint };

/** A part of a body. It begins with a line, and may end anywhere, also at a line break within a string. */
export interface Piece {
  readonly settings: BodySettings;
  /** The number of its first line. */
  readonly line: number;
  readonly file: ExportFile;
  readonly bytes: Uint8Array;
  readonly isLast: boolean;
}

/** `line` and `file` are those of the next piece. */
export interface ParsedPiece extends Pick<Piece, "line" | "file"> {
  /** The bytes of the complete lines. */
  readonly parsedBytes: number;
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
  const parser = new LineParser(cache, {
    unit: settings.unit,
    precision: settings.precision,
    salt: settings.salt,
    now: settings.now,
    database: file.path,
    file,
    refuse: (refusal) => refusals.push(refusal),
    timed: isFinerThan(settings.unit, settings.precision) ? timed : undefined,
  });
  parser.line = piece.line;
  const parsedBytes = piece.isLast ? bytes.length : parser.parse(batch, bytes);
  if (piece.isLast) parser.parseAll(batch, bytes);
  parser.countAdjustments({ adjusted: (_, how, count, example) => adjustments.push([how, count, example]) }, "line");
  return { line: parser.line, file, parsedBytes, refusals, adjustments, timed };
}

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

  get bytes(): Uint8Array {
    return this.#memory.subarray(0, this.#length);
  }

  /** Takes as much as the piece has room for, and returns the number of bytes. */
  fill(chunk: Uint8Array): number {
    const taken = chunk.subarray(0, this.#fullLength - this.#length);
    const length = this.#length + taken.length;
    if (length > this.#memory.length) {
      const memory = new Uint8Array(Math.min(8 * length, this.#fullLength + (this.#fullLength >> 4)));
      memory.set(this.bytes);
      this.#memory = memory;
    }
    this.#memory.set(taken, this.#length);
    this.#length = length;
    return taken.length;
  }

  /** Begins the next piece with the part of this one that was not parsed. */
  restart(parsedBytes: number): void {
    this.#memory.copyWithin(0, parsedBytes, this.#length);
    this.#length -= parsedBytes;
    this.#fullLength = this.#length + this.#pieceBytes;
  }
}
