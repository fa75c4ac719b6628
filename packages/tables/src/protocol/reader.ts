import { isUtf8 } from "node:buffer";
import { SqlError, SqlState } from "../base/errors.ts";
import type { Format } from "../base/executor.ts";

/** A malformed message, which closes the connection. */
export class ProtocolError extends SqlError {
  constructor(message: string) {
    super(SqlState.protocolViolation, message);
  }
}

/** Reads the fields of a message's body in order. */
export class Reader {
  readonly #body: Buffer;
  #offset = 0;

  constructor(body: Buffer) {
    this.#body = body;
  }

  bytes(length: number): Buffer {
    this.#offset += length;
    if (length < 0 || this.#offset > this.#body.length) throw new ProtocolError("a message ends within a field");
    return this.#body.subarray(this.#offset - length, this.#offset);
  }

  int32(): number {
    return this.bytes(4).readInt32BE();
  }

  string(): string {
    const bytes = this.bytes(this.#body.indexOf(0, this.#offset) - this.#offset);
    this.#offset++;
    return decodeText(bytes);
  }

  list<T>(item: () => T): T[] {
    return Array.from({ length: this.bytes(2).readUInt16BE() }, item);
  }

  values(): (Buffer | null)[] {
    return this.list(() => {
      const length = this.int32();
      return length === -1 ? null : this.bytes(length);
    });
  }

  /** An empty list means that all values are text. */
  formats(): Format[] {
    const codes = this.list(() => this.bytes(2).readUInt16BE());
    if (codes.some((code) => code > 1)) throw new ProtocolError("a format code must be 0 or 1");
    return codes.length === 0 ? ["text"] : codes.map((code) => (code === 0 ? "text" : "binary"));
  }

  end(): void {
    if (this.#offset < this.#body.length) throw new ProtocolError("a message has bytes after its last field");
  }
}

export function decodeText(bytes: Uint8Array): string {
  if (isUtf8(bytes) && !bytes.includes(0)) return Buffer.from(bytes).toString();
  throw new SqlError(SqlState.invalidEncoding, "the text is not valid UTF-8, or contains U+0000");
}
