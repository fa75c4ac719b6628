import { asRingtideError, type Deferred, deferred, type RingtideError } from "@ringtide/common";
import { guardedSeriesOf } from "@ringtide/engine";
import type { SyncRefused } from "@ringtide/proto";
import type { Notices } from "./conflicts.ts";
import type { IncomingRange, Piece } from "./incoming-range.ts";
import { MAX_DECODED_BYTES } from "./limits.ts";

/** What became of a part that was sent. */
export interface Outcome extends Partial<Notices> {
  readonly error?: RingtideError;
  /** Rows, series and deleted points that were new. */
  readonly affected: number;
  /** The new rows that were already older than their TTL here. */
  readonly expired?: number;
  readonly refused: readonly SyncRefused[];
}

/** A piece on its way into the log. */
export interface WaitingPiece extends Piece {
  /** Told once the piece is in the log, or cannot get there. */
  readonly done: (outcome: Outcome) => void;
}

/** A part that names a range has no size, and takes memory all the same. */
const MAX_WAITING_PIECES = 256;

type Take = (range: IncomingRange, pieces: readonly Piece[]) => Promise<Outcome>;

/** Such a piece is an entry of its own; see `IncomingRange.piecesOf`. */
function isGuarded({ items: [first] }: Piece): boolean {
  return first !== undefined && guardedSeriesOf(first) > 0;
}

/**
 * The pieces of one sender, in order. One entry is under way at a time: a later one could otherwise be noted while an earlier
 * one is lost, and this would then pass for a repeat. What arrives meanwhile is joined.
 */
export class PieceQueue {
  readonly #maxBytes: number;
  readonly #take: Take;
  readonly #pieces: WaitingPiece[] = [];
  #sizeBytes = 0;
  #isWriting = false;
  #change: Deferred<void> | undefined;

  /** Pieces are joined up to `maxBytes`. */
  constructor(maxBytes: number, take: Take) {
    this.#maxBytes = maxBytes;
    this.#take = take;
  }

  add(piece: WaitingPiece): void {
    this.#pieces.push(piece);
    this.#sizeBytes += piece.sizeBytes;
    // Never fails: `done` gets the errors.
    if (!this.#isWriting) void this.#writeAll();
  }

  /** Resolves when fewer bytes wait than an entry takes, and not too many pieces. */
  async room(): Promise<void> {
    while (this.#sizeBytes >= this.#maxBytes || this.#pieces.length >= MAX_WAITING_PIECES) await this.#changed();
  }

  /** Resolves when nothing waits and nothing is under way. */
  async idle(): Promise<void> {
    while (this.#isWriting) await this.#changed();
  }

  #changed(): Promise<void> {
    this.#change ??= deferred();
    return this.#change.promise;
  }

  async #writeAll(): Promise<void> {
    this.#isWriting = true;
    for (let pieces = this.#next(); pieces.length > 0; pieces = this.#next()) {
      this.#tellChange();
      await this.#write(pieces);
    }
    this.#isWriting = false;
    this.#tellChange();
  }

  #tellChange(): void {
    this.#change?.resolve();
    this.#change = undefined;
  }

  /** The pieces that go into the next entry. */
  #next(): readonly WaitingPiece[] {
    const [first] = this.#pieces;
    let count = 0;
    let sizeBytes = 0;
    let decodedBytes = 0;
    for (const piece of this.#pieces) {
      sizeBytes += piece.sizeBytes;
      decodedBytes += piece.decodedBytes;
      const isAlike = piece.range === first?.range && piece.items[0]?.kind === first.items[0]?.kind;
      const isJoined = isAlike && !isGuarded(piece) && !isGuarded(first);
      if (count > 0 && (!isJoined || sizeBytes > this.#maxBytes || decodedBytes > MAX_DECODED_BYTES)) break;
      count++;
    }
    const pieces = this.#pieces.splice(0, count);
    for (const piece of pieces) this.#sizeBytes -= piece.sizeBytes;
    return pieces;
  }

  async #write(pieces: readonly WaitingPiece[]): Promise<void> {
    const [{ range }] = pieces as readonly [WaitingPiece];
    let outcome: Outcome = { affected: 0, refused: [] };
    try {
      if (range.failure === undefined) outcome = await this.#take(range, pieces);
    } catch (error) {
      range.failure = asRingtideError(error);
    }
    pieces.forEach(({ done }, i) => {
      if (range.failure !== undefined) done({ error: range.failure, affected: 0, refused: [] });
      else done(i === 0 ? outcome : { affected: 0, refused: [] });
    });
  }
}
