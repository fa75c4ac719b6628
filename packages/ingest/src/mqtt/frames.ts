const EMPTY = new Uint8Array(0);
/** The remaining length of a packet has at most four bytes of seven bits each. */
const MAX_LENGTH_BYTES = 4;
/** What is kept of a packet above the limit. The longest topic and the packet identifier fit into it. */
const HEAD_BYTES = 80 * 1024;

/** Reads MQTT's Variable Byte Integer. Returns undefined if it does not end before `limit`, or within four bytes. */
export function variableIntegerAt(
  bytes: Uint8Array,
  start: number,
  limit: number,
): { readonly value: number; readonly end: number } | undefined {
  let value = 0;
  for (let i = 0; i < MAX_LENGTH_BYTES && start + i < limit; i++) {
    const byte = bytes[start + i] as number;
    value |= (byte & 0x7f) << (7 * i);
    if (byte < 0x80) return { value, end: start + i + 1 };
  }
  return undefined;
}

/**
 * Splits the bytes of a connection into packets. The parser of mqtt-packet would buffer a packet of any size, and
 * cannot stop between two packets.
 */
export class Frames {
  #buffer: Uint8Array = EMPTY;
  #start = 0;
  #end = 0;
  /** The start of the next packet, if that is above the limit. `#buffer` then holds what follows the packet. */
  #head: Uint8Array = EMPTY;
  /** The bytes of that packet that are still to come. */
  #skipBytes = 0;

  /** The memory that unread bytes keep alive. */
  get bufferedBytes(): number {
    return this.#head.length + this.#buffer.length;
  }

  get unreadBytes(): number {
    return this.#head.length + this.#end - this.#start;
  }

  /** The first byte of the next packet, which has its type and flags. */
  get firstByte(): number | undefined {
    if (this.#head.length > 0) return this.#head[0];
    return this.#start < this.#end ? this.#buffer[this.#start] : undefined;
  }

  /** The size of the next packet. It is 0 while the header is incomplete, and undefined if the header is invalid. */
  get nextSize(): number | undefined {
    if (this.#head.length > 0) return this.#head.length;
    const length = variableIntegerAt(this.#buffer, this.#start + 1, this.#end);
    if (length !== undefined) return length.end - this.#start + length.value;
    return this.unreadBytes > MAX_LENGTH_BYTES ? undefined : 0;
  }

  add(received: Uint8Array): void {
    const skipped = Math.min(this.#skipBytes, received.length);
    this.#skipBytes -= skipped;
    if (skipped === received.length) return;
    const piece = skipped === 0 ? received : received.subarray(skipped);
    const unreadBytes = this.#end - this.#start;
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

  /** Returns the next packet once all of it has arrived. Of a packet above `maxBytes`, only the start is kept. */
  peek(maxBytes: number): Uint8Array | undefined {
    if (this.#head.length === 0) {
      const size = this.nextSize ?? 0;
      const keptBytes = size <= maxBytes ? size : Math.min(maxBytes, HEAD_BYTES);
      const { unreadBytes } = this;
      if (size === 0 || unreadBytes < keptBytes) return undefined;
      const kept = this.#buffer.subarray(this.#start, this.#start + keptBytes);
      if (size <= maxBytes) return kept;
      this.#head = kept.slice();
      this.#skipBytes = Math.max(0, size - unreadBytes);
      this.#advance(size - this.#skipBytes);
    }
    return this.#skipBytes === 0 ? this.#head : undefined;
  }

  /** Removes the packet that `peek` has returned. */
  remove(packet: Uint8Array): void {
    if (packet === this.#head) this.#head = EMPTY;
    else this.#advance(packet.length);
  }

  #advance(bytes: number): void {
    this.#start += bytes;
    if (this.#start === this.#end) this.#hold(EMPTY, 0);
  }

  clear(): void {
    this.#head = EMPTY;
    this.#skipBytes = 0;
    this.#hold(EMPTY, 0);
  }

  #hold(buffer: Uint8Array, end: number): void {
    this.#buffer = buffer;
    this.#start = 0;
    this.#end = end;
  }
}
