import { asRingtideError, type Deferred, deferred, type RingtideError } from "@ringtide/common";
import { guardedSeriesOf } from "@ringtide/engine";
import type { SyncRefused } from "@ringtide/proto";
import type { Notices } from "./conflicts.ts";
import type { IncomingRange, Piece } from "./incoming-range.ts";
import { MAX_DECODED_BYTES } from "./limits.ts";

/** The result of writing one part of a stream. */
export interface Outcome extends Partial<Notices> {
  readonly error?: RingtideError;
  /** The number of new rows, new series and deleted points. */
  readonly affected: number;
  /** The number of new rows that were already past this cluster's TTL. */
  readonly expired?: number;
  readonly refused: readonly SyncRefused[];
}

export interface WaitingPiece extends Piece {
  /** Called when the piece is in the log or has failed. */
  readonly done: (outcome: Outcome) => void;
}

/** A byte limit is not enough, because a part that announces a range has size 0 but still uses memory. */
const MAX_WAITING_PIECES = 256;

type Take = (range: IncomingRange, pieces: readonly Piece[]) => Promise<Outcome>;

/** A guarded piece gets a log entry of its own; see `IncomingRange.piecesOf`. */
function isGuarded({ items: [first] }: Piece): boolean {
  return first !== undefined && guardedSeriesOf(first) > 0;
}

/**
 * Writes the pieces of one sync client in order, batching those that queue up. Only one entry is in flight at a time:
 * otherwise a later entry could be recorded while an earlier one is lost, whose retry would be dropped as a duplicate.
 */
export class PieceQueue {
  readonly #maxBytes: number;
  readonly #take: Take;
  readonly #pieces: WaitingPiece[] = [];
  #sizeBytes = 0;
  #isWriting = false;
  #change: Deferred<void> | undefined;

  /** Pieces are batched up to `maxBytes`. */
  constructor(maxBytes: number, take: Take) {
    this.#maxBytes = maxBytes;
    this.#take = take;
  }

  add(piece: WaitingPiece): void {
    this.#pieces.push(piece);
    this.#sizeBytes += piece.sizeBytes;
    // Never rejects: errors are passed to `done`.
    if (!this.#isWriting) void this.#writeAll();
  }

  /** Resolves when the queue is below both its byte limit and its piece limit. */
  async room(): Promise<void> {
    while (this.#sizeBytes >= this.#maxBytes || this.#pieces.length >= MAX_WAITING_PIECES) await this.#changed();
  }

  /** Resolves when the queue is empty and no write is in flight. */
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

  /** Dequeues the pieces for the next entry. */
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
