import { ByteReader, ByteWriter, type Pacer } from "@ringtide/common";

/*
 * Serializes syntax trees to pass them between threads. A structured clone would copy all objects in one blocking step,
 * and a long statement has a million of them. Bytes can be decoded in slices.
 */

const UNDEFINED = 0;
const NULL = 1;
const FALSE = 2;
const TRUE = 3;
const NUMBER = 4;
/** An unsigned 32-bit integer. Source positions and most other numbers are of this kind. */
const WHOLE_NUMBER = 5;
const BIGINT = 6;
const TEXT = 7;
/** A reference to an earlier string. Keywords, names and kinds repeat often. */
const SAME_TEXT = 8;
const ARRAY = 9;
const OBJECT = 10;
const MAP = 11;

/** Longer strings are values, which rarely repeat. */
const LONGEST_NAME = 32;

/** Serializes a tree of plain objects, arrays, maps and primitives. */
export function bytesOfTree(tree: unknown): Uint8Array {
  const out = new ByteWriter(65_536);
  writeValue(tree, out, new Map());
  return out.finish();
}

function writeValue(value: unknown, out: ByteWriter, texts: Map<string, number>): void {
  switch (typeof value) {
    case "undefined":
      out.u8(UNDEFINED);
      break;
    case "boolean":
      out.u8(value ? TRUE : FALSE);
      break;
    case "number":
      if (value >>> 0 === value && !Object.is(value, -0)) out.u8(WHOLE_NUMBER).u32(value);
      else out.u8(NUMBER).f64(value);
      break;
    case "bigint":
      out.u8(BIGINT).i64(value);
      break;
    case "string":
      writeText(value, out, texts);
      break;
    case "object":
      if (value === null) out.u8(NULL);
      else if (Array.isArray(value)) writeParts(ARRAY, value, out, texts);
      else if (value instanceof Map) writeParts(MAP, Array.from(value).flat(), out, texts);
      else writeParts(OBJECT, Object.entries(value).flat(), out, texts);
      break;
    default:
      throw new TypeError(`a syntax tree cannot contain a ${typeof value}`);
  }
}

function writeText(text: string, out: ByteWriter, texts: Map<string, number>): void {
  const known = texts.get(text);
  if (known !== undefined) {
    out.u8(SAME_TEXT).u32(known);
    return;
  }
  if (text.length <= LONGEST_NAME) texts.set(text, texts.size);
  out.u8(TEXT).text(text);
}

/** The byte length comes first, so that the reader can tell whether to decode the value in slices. */
function writeParts(kind: number, parts: readonly unknown[], out: ByteWriter, texts: Map<string, number>): void {
  out.u8(kind);
  const start = out.length;
  out.u32(0).u32(parts.length);
  for (const part of parts) writeValue(part, out, texts);
  out.patchU32(start, out.length - start);
}

/** Larger values are decoded in slices. */
const LONG_BYTES = 16_384;

/** Deserializes a tree, yielding to the event loop between slices. */
export function treeOfBytes(bytes: Uint8Array, pacer: Pacer): Promise<unknown> {
  return new TreeReader(bytes, pacer).inSlices();
}

class TreeReader {
  readonly #in: ByteReader;
  readonly #view: DataView;
  readonly #pacer: Pacer;
  readonly #texts: string[] = [];

  constructor(bytes: Uint8Array, pacer: Pacer) {
    this.#in = new ByteReader(bytes, "a parsed statement");
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.#pacer = pacer;
  }

  async inSlices(): Promise<unknown> {
    if (!this.#isLong()) return this.#value();
    const kind = this.#in.u8();
    this.#in.u32();
    const parts: unknown[] = [];
    for (let left = this.#in.u32(); left > 0; left--) {
      if (this.#pacer.isDue) await this.#pacer.pace();
      parts.push(this.#isLong() ? await this.inSlices() : this.#value());
    }
    if (kind === ARRAY) return parts;
    return kind === MAP ? new Map(pairsOf(parts)) : Object.fromEntries(pairsOf(parts));
  }

  /** True if the next value is a large array, map or object. */
  #isLong(): boolean {
    const at = this.#in.offset;
    return this.#view.getUint8(at) >= ARRAY && this.#view.getUint32(at + 1, true) > LONG_BYTES;
  }

  #value(): unknown {
    const kind = this.#in.u8();
    switch (kind) {
      case UNDEFINED:
        return undefined;
      case NULL:
        return null;
      case FALSE:
      case TRUE:
        return kind === TRUE;
      case NUMBER:
        return this.#in.f64();
      case WHOLE_NUMBER:
        return this.#in.u32();
      case BIGINT:
        return this.#in.i64();
      case TEXT: {
        const text = this.#in.text();
        if (text.length <= LONGEST_NAME) this.#texts.push(text);
        return text;
      }
      case SAME_TEXT:
        return this.#texts[this.#in.u32()];
      default:
        this.#in.u32();
        return this.#parts(kind, this.#in.u32());
    }
  }

  /** Builds objects directly, without temporary arrays. */
  #parts(kind: number, count: number): unknown {
    if (kind === OBJECT) {
      const object: Record<string, unknown> = {};
      for (let left = count; left > 0; left -= 2) object[String(this.#value())] = this.#value();
      return object;
    }
    const parts: unknown[] = [];
    for (let left = count; left > 0; left--) parts.push(this.#value());
    return kind === ARRAY ? parts : new Map(pairsOf(parts));
  }
}

function pairsOf(parts: readonly unknown[]): [string, unknown][] {
  const pairs: [string, unknown][] = [];
  for (let at = 0; at < parts.length; at += 2) pairs.push([String(parts[at]), parts[at + 1]]);
  return pairs;
}
