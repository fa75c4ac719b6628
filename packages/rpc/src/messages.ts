import type { Http2Stream } from "node:http2";
import { asRingtideError, RingtideError } from "@ringtide/common";
import { TRAILERS_FLAG } from "./kept-stream.ts";

/**
 * The length of a gRPC message header: a flag (1 if compressed) and the big-endian length (gRPC over HTTP/2,
 * "Length-Prefixed-Message").
 */
const HEAD_BYTES = 5;

/** Up to this size, copying the message next to its header is cheaper than a second write. */
const COPIED_BYTES = 16 * 1024;

/** Memory for longer messages grows with the data that arrives, because any peer can announce a long message. */
const TRUSTED_BYTES = 320 * 1024;

/** Trailers are shorter; see status.ts. */
const MAX_TRAILERS_BYTES = 16 * 1024;

/** Messages of at least this size get memory of their own. Smaller ones share memory, and are not kept for long. */
const OWN_MEMORY_BYTES = 4096;

/** Wraps the bytes in a Buffer without copying, for Node's APIs. */
function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

const EMPTY = Buffer.alloc(0);

function writeHead(into: Buffer, messageBytes: number, flag = 0): void {
  into[0] = flag;
  into.writeUInt32BE(messageBytes, 1);
}

/** Returns a copy of the message, prefixed with its header. */
function withHead(message: Uint8Array, flag = 0): Buffer {
  const whole = Buffer.allocUnsafe(HEAD_BYTES + message.length);
  writeHead(whole, message.length, flag);
  whole.set(message, HEAD_BYTES);
  return whole;
}

/** Writes one message, and calls `sent` once it is flushed. Returns false if the peer reads too slowly. */
export function writeMessage(call: Http2Stream, message: Uint8Array, sent?: () => void): boolean {
  if (message.length <= COPIED_BYTES) return call.write(withHead(message), sent);
  const head = Buffer.allocUnsafe(HEAD_BYTES);
  writeHead(head, message.length);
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

/** Reassembles messages from incoming chunks. Chunks share memory, so messages are copied out of them. */
export class MessageReader {
  readonly #maxMessageBytes: number;
  readonly #onMessage: ((message: Uint8Array) => void) | undefined;
  readonly #onTrailers: ((lines: Uint8Array) => void) | undefined;
  #isTrailers = false;
  readonly #head = new DataView(new ArrayBuffer(HEAD_BYTES));
  #headBytes = 0;
  #lengthBytes = 0;
  #message = EMPTY;
  #messageBytes = 0;

  /**
   * Without `onMessage`, the reader only tracks message boundaries. `onTrailers` receives the messages that carry
   * trailers; without it, they count as malformed.
   */
  constructor(
    maxMessageBytes: number,
    onMessage?: (message: Uint8Array) => void,
    onTrailers?: (lines: Uint8Array) => void,
  ) {
    this.#maxMessageBytes = maxMessageBytes;
    this.#onMessage = onMessage;
    this.#onTrailers = onTrailers;
  }

  /** True when the data so far ends in the middle of a message. */
  get isInsideMessage(): boolean {
    return this.#headBytes > 0;
  }

  /**
   * Consumes received bytes and calls `onMessage` for each complete message. Throws FRAME_MALFORMED, TABLET_TOO_LARGE
   * or the error of `onMessage`. Do not call it again after it has thrown.
   */
  push(piece: Uint8Array): void {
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
      if (this.#messageBytes === this.#lengthBytes) this.#end();
    }
  }

  #begin(): void {
    const flag = this.#head.getUint8(0);
    if (flag === 1)
      throw new RingtideError(
        "UNSUPPORTED",
        "compressed messages are not supported: send them uncompressed (grpc-encoding identity)",
      );
    this.#isTrailers = flag === TRAILERS_FLAG && this.#onTrailers !== undefined;
    if (flag !== 0 && !this.#isTrailers)
      throw new RingtideError("FRAME_MALFORMED", `a message with the unknown flag ${flag}`);
    this.#lengthBytes = this.#head.getUint32(1);
    const maxBytes = this.#isTrailers ? MAX_TRAILERS_BYTES : this.#maxMessageBytes;
    if (this.#lengthBytes > maxBytes)
      throw new RingtideError(
        "TABLET_TOO_LARGE",
        `a message of ${this.#lengthBytes} bytes exceeds the limit of ${maxBytes}: send less at a time`,
      );
    if (this.#onMessage !== undefined) this.#message = memoryFor(Math.min(this.#lengthBytes, TRUSTED_BYTES));
  }

  #append(piece: Uint8Array): void {
    const filledBytes = this.#messageBytes + piece.length;
    if (this.#onMessage === undefined) {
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

  #end(): void {
    const message = this.#message;
    this.#message = EMPTY;
    this.#messageBytes = 0;
    this.#headBytes = 0;
    if (this.#isTrailers) this.#onTrailers?.(message);
    else this.#onMessage?.(message);
  }
}

/** Reads the messages of a call from now on. An error of the reader ends the reading and is passed to `failed`. */
export function readMessages(call: Http2Stream, reader: MessageReader, failed: (error: Error) => void): void {
  let hasFailed = false;
  call.on("data", (piece: Uint8Array) => {
    if (hasFailed) return;
    try {
      reader.push(piece);
    } catch (error) {
      hasFailed = true;
      failed(asRingtideError(error));
    }
  });
}
