import type { Socket } from "node:net";
import { setImmediate } from "node:timers/promises";
import { type SecureContext, TLSSocket } from "node:tls";
import { SqlError, SqlState } from "../base/errors.ts";
import { errorResponse } from "./messages.ts";
import { ProtocolError, Reader } from "./reader.ts";

const MAX_MESSAGE_BYTES = 1024 * 1024;
const OUTPUT_BUFFER_BYTES = 32 * 1024;
/** How long a client may take to read the last messages of a closed connection. */
const LINGER_MS = 2000;

/** A client's socket, as a sequence of messages with backpressure in both directions. One task uses it at a time. */
export class Channel {
  readonly #closed = new AbortController();
  readonly signal: AbortSignal = this.#closed.signal;
  #socket: Socket;
  #input: Buffer = Buffer.alloc(0);
  #output: Uint8Array[] = [];
  #outputBytes = 0;
  #wake: (() => void) | undefined;

  constructor(socket: Socket) {
    this.#socket = socket;
    this.#watch();
  }

  startTls(secureContext: SecureContext): void {
    if (this.#input.length > 0) throw new ProtocolError("unencrypted data follows the request for TLS");
    this.#socket.write("S");
    this.#socket = new TLSSocket(this.#socket, { isServer: true, secureContext });
    this.#watch();
  }

  async readType(): Promise<string> {
    return (await this.#read(1)).toString("latin1");
  }

  async readBody(maxBytes: number = MAX_MESSAGE_BYTES): Promise<Reader> {
    const length = (await this.#read(4)).readUInt32BE();
    if (length < 4 || length > maxBytes) throw new ProtocolError(`a message has ${length} bytes, not 4 to ${maxBytes}`);
    return new Reader(await this.#read(length - 4));
  }

  send(bytes: Uint8Array): void {
    this.#output.push(bytes);
    this.#outputBytes += bytes.length;
  }

  async flush(...last: readonly Uint8Array[]): Promise<void> {
    this.signal.throwIfAborted();
    this.#socket.write(Buffer.concat([...this.#output, ...last]));
    this.#output = [];
    this.#outputBytes = 0;
    while (this.#socket.writableNeedDrain) await this.#nextEvent();
  }

  async flushIfFull(): Promise<void> {
    if (this.#outputBytes < OUTPUT_BUFFER_BYTES) return;
    await this.flush();
    await setImmediate(); // A fast reader must not keep other connections waiting.
  }

  close(error?: SqlError): void {
    if (this.signal.aborted) return;
    this.#closed.abort(error ?? new SqlError(SqlState.queryCanceled, "the client has disconnected"));
    this.#wake?.();
    if (error !== undefined) this.send(errorResponse("FATAL", error));
    // Unread input would reset the connection, and the client could lose the error.
    this.#socket.resume().end(Buffer.concat(this.#output));
    setTimeout(() => this.#socket.destroy(), LINGER_MS).unref();
  }

  /** The socket is also read while a statement runs, so that a disconnect ends the statement. */
  #watch(): void {
    for (const event of ["error", "end", "close"]) this.#socket.on(event, () => this.close());
    this.#socket.on("drain", () => this.#wake?.());
    this.#socket.on("data", (chunk: Buffer) => {
      if (this.signal.aborted) return;
      this.#input = Buffer.concat([this.#input, chunk]);
      if (this.#input.length > MAX_MESSAGE_BYTES) this.#socket.pause();
      this.#wake?.();
    });
  }

  async #read(length: number): Promise<Buffer> {
    while (this.#input.length < length) {
      this.#socket.resume();
      await this.#nextEvent();
    }
    const bytes = this.#input.subarray(0, length);
    this.#input = this.#input.subarray(length);
    return bytes;
  }

  #nextEvent(): Promise<void> {
    this.signal.throwIfAborted();
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }
}
