import { RingtideError } from "@ringtide/common";
import { FRAME_HEAD_BYTES } from "./calls.ts";

/** Reassembles a connection's messages from the chunks in which they arrive. */
export class Frames {
  readonly #maxBytes: number;
  #pieces: Uint8Array[] = [];
  #bufferedBytes = 0;
  /** The length of the current message without its header, or undefined until the header has arrived. */
  #wanted: number | undefined;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  add(piece: Uint8Array): void {
    this.#pieces.push(piece);
    this.#bufferedBytes += piece.length;
  }

  /** The bytes received but not yet returned as a message. */
  get bufferedBytes(): number {
    return this.#bufferedBytes;
  }

  /** Returns the next message, or undefined if it is incomplete. Throws FRAME_MALFORMED if it is too long. */
  next(maxBytes = this.#maxBytes): Uint8Array | undefined {
    if (this.#wanted === undefined) {
      const head = this.#take(FRAME_HEAD_BYTES);
      if (head === undefined) return undefined;
      const wanted = new DataView(head.buffer, head.byteOffset, FRAME_HEAD_BYTES).getUint32(0);
      if (wanted > maxBytes)
        throw new RingtideError("FRAME_MALFORMED", `a message of ${wanted} bytes exceeds the limit of ${maxBytes}`);
      this.#wanted = wanted;
    }
    const message = this.#take(this.#wanted);
    if (message !== undefined) this.#wanted = undefined;
    return message;
  }

  #take(count: number): Uint8Array | undefined {
    if (this.#bufferedBytes < count) return undefined;
    this.#bufferedBytes -= count;
    const [first = new Uint8Array(0)] = this.#pieces;
    if (first.length >= count) {
      this.#keepRest(first, count, 1);
      return first.subarray(0, count);
    }
    const taken = new Uint8Array(count);
    let filled = 0;
    for (let i = 0; ; i++) {
      const piece = this.#pieces[i] as Uint8Array;
      const used = Math.min(piece.length, count - filled);
      taken.set(piece.subarray(0, used), filled);
      filled += used;
      if (filled < count) continue;
      this.#keepRest(piece, used, i + 1);
      return taken;
    }
  }

  /** Drops `count` pieces, but keeps what is left of the last of them. */
  #keepRest(last: Uint8Array, used: number, count: number): void {
    const rest = last.subarray(used);
    this.#pieces.splice(0, count, ...(rest.length > 0 ? [rest] : []));
  }
}
