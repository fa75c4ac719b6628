import { bytesText, RingtideError } from "@ringtide/common";

const EMPTY = new Uint8Array(0);
/** The remaining length of a packet has at most four bytes of seven bits each. */
const MAX_LENGTH_BYTES = 4;

/**
 * Splits the bytes of a connection into packets. The parser of mqtt-packet would buffer a packet of any size, and
 * cannot stop between two packets.
 */
export class Frames {
  #buffer: Uint8Array = EMPTY;
  #start = 0;
  #end = 0;

  /** The memory that unread bytes keep alive. */
  get heldBytes(): number {
    return this.#buffer.length;
  }

  get unreadBytes(): number {
    return this.#end - this.#start;
  }

  /** The first byte of the next packet, which has its type and flags. */
  get firstByte(): number | undefined {
    return this.#start < this.#end ? this.#buffer[this.#start] : undefined;
  }

  add(piece: Uint8Array): void {
    const { unreadBytes } = this;
    if (unreadBytes === 0) {
      // Views of a plain array are cheaper than those of a Buffer.
      this.#hold(new Uint8Array(piece.buffer, piece.byteOffset, piece.length), piece.length);
      return;
    }
    if (this.#end + piece.length > this.#buffer.length) {
      // Doubling keeps the cost linear for a packet that arrives byte by byte.
      const larger = new Uint8Array(2 * unreadBytes + piece.length);
      larger.set(this.#buffer.subarray(this.#start, this.#end));
      this.#hold(larger, unreadBytes);
    }
    this.#buffer.set(piece, this.#end);
    this.#end += piece.length;
  }

  /** Returns the size of the next packet, or 0 while it is incomplete. Throws as soon as its header exceeds the limit. */
  nextSize(maxBytes: number): number {
    let length = 0;
    for (let i = 1; i <= MAX_LENGTH_BYTES; i++) {
      if (i >= this.unreadBytes) return 0;
      const byte = this.#buffer[this.#start + i] as number;
      length |= (byte & 0x7f) << (7 * (i - 1));
      if (byte >= 0x80) continue;
      const size = 1 + i + length;
      if (size <= maxBytes) return size <= this.unreadBytes ? size : 0;
      throw new RingtideError(
        "TABLET_TOO_LARGE",
        `an MQTT packet has ${size} bytes, but the limit is ${bytesText(maxBytes)}: send smaller messages`,
      );
    }
    throw new RingtideError("FRAME_MALFORMED", "the length of an MQTT packet has more than four bytes");
  }

  take(size: number): Uint8Array {
    const packet = this.#buffer.subarray(this.#start, this.#start + size);
    this.#start += size;
    if (this.#start === this.#end) this.clear();
    return packet;
  }

  clear(): void {
    this.#hold(EMPTY, 0);
  }

  #hold(buffer: Uint8Array, end: number): void {
    this.#buffer = buffer;
    this.#start = 0;
    this.#end = end;
  }
}
