import type { Http2Stream } from "node:http2";
import { RingtideError } from "@ringtide/common";
import { TRAILERS_FLAG } from "./kept-stream.ts";

/**
 * The length of a gRPC message header: a flag (1 if compressed) and the big-endian length (gRPC over HTTP/2,
 * "Length-Prefixed-Message").
 */
const HEAD_BYTES = 5;

export const GZIP_FLAG = 1;

/** Up to this size, copying the message next to its header is cheaper than a second write. */
const COPIED_BYTES = 16 * 1024;

/** Memory for longer messages grows with the data that arrives, because any peer can announce a long message. */
const TRUSTED_BYTES = 320 * 1024;

/** Trailers are shorter; see status.ts. */
const MAX_TRAILERS_BYTES = 16 * 1024;

/** Messages of at least this size get memory of their own. Smaller ones share memory, and are not kept for long. */
const OWN_MEMORY_BYTES = 4096;

/** Wraps the bytes in a Buffer without copying, for Node's APIs. */
export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

const EMPTY = Buffer.alloc(0);

function writeHead(into: Buffer, messageBytes: number, flag: number): void {
  into[0] = flag;
  into.writeUInt32BE(messageBytes, 1);
}

/** Returns a copy of the message, prefixed with its header. */
function withHead(message: Uint8Array, flag: number): Buffer {
  const whole = Buffer.allocUnsafe(HEAD_BYTES + message.length);
  writeHead(whole, message.length, flag);
  whole.set(message, HEAD_BYTES);
  return whole;
}

/** Writes one message, and calls `sent` once it is flushed. Returns false if the peer reads too slowly. */
export function writeMessage(call: Http2Stream, message: Uint8Array, sent?: () => void, flag = 0): boolean {
  if (message.length <= COPIED_BYTES) return call.write(withHead(message, flag), sent);
  const head = Buffer.allocUnsafe(HEAD_BYTES);
  writeHead(head, message.length, flag);
  call.cork(); // sends header and message together
  call.write(head);
  const keepsUp = call.write(asBuffer(message), sent);
  call.uncork();
  return keepsUp;
}

/** Writes a message that carries trailers; see kept-stream.ts. */
export function writeTrailers(call: Http2Stream, lines: Uint8Array): void {
  call.write(withHead(lines, TRAILERS_FLAG));
}

function memoryFor(sizeBytes: number): Buffer<ArrayBuffer> {
  return sizeBytes < OWN_MEMORY_BYTES ? Buffer.allocUnsafe(sizeBytes) : Buffer.allocUnsafeSlow(sizeBytes);
}

/** Receives the messages of a stream. */
export interface MessageHandlers {
  /** Without it, the reader only tracks message boundaries. */
  readonly message?: ((message: Uint8Array) => void) | undefined;
  /** Receives the messages that carry trailers. Without it, they count as malformed. */
  readonly trailers?: ((lines: Uint8Array) => void) | undefined;
  /** Receives compressed messages, and returns false to stop reading. Without it, they are refused. */
  readonly compressed?: ((message: Buffer) => boolean) | undefined;
}

/** Reassembles messages from incoming chunks. Chunks share memory, so messages are copied out of them. */
export class MessageReader {
  readonly #maxMessageBytes: number;
  readonly #handlers: MessageHandlers;
  #flag = 0;
  readonly #head = new DataView(new ArrayBuffer(HEAD_BYTES));
  #headBytes = 0;
  #lengthBytes = 0;
  #message = EMPTY;
  #messageBytes = 0;

  constructor(maxMessageBytes: number, handlers: MessageHandlers) {
    this.#maxMessageBytes = maxMessageBytes;
    this.#handlers = handlers;
  }

  /** True when the data so far ends in the middle of a message. */
  get isInsideMessage(): boolean {
    return this.#headBytes > 0;
  }

  /**
   * Consumes received bytes and passes each complete message to its handler. Returns the position after the message
   * whose handler stopped the reading, if one did. Throws FRAME_MALFORMED, TABLET_TOO_LARGE, UNSUPPORTED or the error
   * of a handler. Do not call it again after it has thrown.
   */
  push(piece: Uint8Array): number | undefined {
    let at = 0;
    while (at < piece.length) {
      if (this.#headBytes < HEAD_BYTES) {
        this.#head.setUint8(this.#headBytes++, piece[at++] as number);
        if (this.#headBytes < HEAD_BYTES) continue;
        this.#begin();
      }
      const end = Math.min(piece.length, at + this.#lengthBytes - this.#messageBytes);
      this.#append(piece.subarray(at, end));
      at = end;
      if (this.#messageBytes === this.#lengthBytes && !this.#end()) return at;
    }
    return undefined;
  }

  #begin(): void {
    const flag = this.#head.getUint8(0);
    this.#flag = flag;
    if (flag === GZIP_FLAG && this.#handlers.compressed === undefined && this.#handlers.message !== undefined)
      throw new RingtideError(
        "UNSUPPORTED",
        "a message is compressed, but its grpc-encoding is not gzip: use gzip, or send it uncompressed",
      );
    const isTrailers = flag === TRAILERS_FLAG && this.#handlers.trailers !== undefined;
    if (flag !== 0 && flag !== GZIP_FLAG && !isTrailers)
      throw new RingtideError("FRAME_MALFORMED", `a message with the unknown flag ${flag}`);
    this.#lengthBytes = this.#head.getUint32(1);
    const maxBytes = isTrailers ? MAX_TRAILERS_BYTES : this.#maxMessageBytes;
    if (this.#lengthBytes > maxBytes)
      throw new RingtideError(
        "TABLET_TOO_LARGE",
        `a message of ${this.#lengthBytes} bytes exceeds the limit of ${maxBytes}: send less at a time`,
      );
    if (this.#handlers.message !== undefined) this.#message = memoryFor(Math.min(this.#lengthBytes, TRUSTED_BYTES));
  }

  #append(piece: Uint8Array): void {
    const filledBytes = this.#messageBytes + piece.length;
    if (this.#handlers.message === undefined) {
      this.#messageBytes = filledBytes;
      return;
    }
    if (filledBytes > this.#message.length) {
      const larger = memoryFor(Math.min(this.#lengthBytes, Math.max(filledBytes, 2 * this.#message.length)));
      larger.set(this.#message.subarray(0, this.#messageBytes));
      this.#message = larger;
    }
    this.#message.set(piece, this.#messageBytes);
    this.#messageBytes = filledBytes;
  }

  #end(): boolean {
    const message = this.#message;
    this.#message = EMPTY;
    this.#messageBytes = 0;
    this.#headBytes = 0;
    if (this.#flag === GZIP_FLAG) return this.#handlers.compressed?.(message) ?? true;
    if (this.#flag === TRAILERS_FLAG) this.#handlers.trailers?.(message);
    else this.#handlers.message?.(message);
    return true;
  }
}
