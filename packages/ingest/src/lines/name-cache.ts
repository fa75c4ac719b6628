import type { Layout } from "../rows/row-batch.ts";

/** What the fields of a line become, given their names and types. */
export interface Shape {
  readonly types: Uint8Array;
  /** Undefined if no field is left. */
  readonly layout: Layout | undefined;
  /** The positions of the fields that are written, or undefined for all. */
  readonly kept: readonly number[] | undefined;
  /** The name under which a field called `time` is stored, if the line has one. */
  readonly timeName: string | undefined;
}

/**
 * A series key within its database, or a field key after the keys before it. Senders repeat themselves, so each name
 * remembers what followed it last time. One comparison then replaces scanning, unescaping and sorting.
 */
export class Name {
  readonly scope: string | Name | undefined;
  readonly hash: number;
  /** Where the cache keeps its bytes, including the delimiter after them. */
  readonly offset: number;
  readonly length: number;
  /** A device's path, or a field's node. */
  readonly text: string;
  readonly hasLineBreak: boolean;
  next: Name | undefined = undefined;
  /** For a series key: the first field of its last line. */
  firstField: Name | undefined = undefined;
  /** For a field: the shape of the last line that ended with it. */
  shape: Shape | undefined = undefined;
  /** For a series key: a hash that does not depend on the order of its tags. Computed when it is needed. */
  textHash: number | undefined = undefined;

  constructor(scope: Name["scope"], hash: number, offset: number, bytes: Uint8Array, text: string) {
    this.scope = scope;
    this.hash = hash;
    this.offset = offset;
    this.length = bytes.length;
    this.text = text;
    this.hasLineBreak = bytes.includes(0x0a);
  }

  /** Returns the fields of a line that ends with this one. */
  fieldsOfLine(): readonly string[] {
    const names = [this.text];
    for (let field = this.scope; typeof field === "object"; field = field.scope) names.push(field.text);
    return names.reverse();
  }
}

/** Holds about 100,000 devices with a few tags each. */
const MAX_BYTES = 48 * 1024 * 1024;
/** The memory of a name apart from its text and bytes. */
const NAME_BYTES = 160;
const FIRST_ARENA_BYTES = 4096;

/** Maps the bytes of series keys and field keys to their paths. It is emptied when it reaches its size limit. */
export class NameCache {
  /** The series key of the last line. */
  lastKey: Name | undefined;
  /** Changes when the cache is emptied. */
  generation = 0;
  readonly #maxBytes: number;
  /** A name replaces another with the same hash, so that collisions cannot slow down a lookup. */
  readonly #byHash = new Map<number, Name>();
  #arena = new Uint8Array(FIRST_ARENA_BYTES);
  #view = new DataView(this.#arena.buffer);
  #arenaBytes = 0;
  #usedBytes = 0;

  constructor(maxBytes = MAX_BYTES) {
    this.#maxBytes = maxBytes;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** True if the input has this name at `at`. The name must end before `end`. */
  isAt({ offset, length }: Name, input: DataView, at: number, end: number): boolean {
    if (at + length >= end) return false;
    const own = this.#view;
    if (length < 4)
      return (
        input.getUint16(at, true) === own.getUint16(offset, true) &&
        input.getUint8(at + length - 1) === own.getUint8(offset + length - 1)
      );
    const last = length - 4;
    for (let i = 0; i < last; i += 4) if (input.getInt32(at + i, true) !== own.getInt32(offset + i, true)) return false;
    return input.getInt32(at + last, true) === own.getInt32(offset + last, true);
  }

  /** Like `isAt`, for input that has not been scanned. A line break in a name needs a scan, which counts it. */
  isExpectedAt(name: Name, input: DataView, at: number, end: number): boolean {
    return !name.hasLineBreak && this.isAt(name, input, at, end);
  }

  /** Returns the name that probably has this hash. Check it with `isAt`. */
  candidate(scope: Name["scope"], hash: number): Name | undefined {
    const name = this.#byHash.get(hash);
    return name?.scope === scope ? name : undefined;
  }

  /** `bytes` has the name and its delimiter, so at least two. */
  add(scope: Name["scope"], hash: number, bytes: Uint8Array, text: string): Name {
    const name = new Name(scope, hash, this.#arenaBytes, bytes, text);
    this.#arenaBytes += bytes.length;
    if (this.#arenaBytes > this.#arena.length) {
      const arena = new Uint8Array(2 * this.#arenaBytes);
      arena.set(this.#arena);
      this.#arena = arena;
      this.#view = new DataView(arena.buffer);
    }
    this.#arena.set(bytes, name.offset);
    this.#byHash.set(hash, name);
    this.#usedBytes += NAME_BYTES + 2 * bytes.length + 2 * text.length;
    return name;
  }

  /** Counts memory that a name refers to. */
  count(bytes: number): void {
    this.#usedBytes += bytes;
  }

  /** Enforces the size limit. Call it only between lines, because all names become invalid. */
  trim(): void {
    if (this.#usedBytes <= this.#maxBytes) return;
    this.#byHash.clear();
    this.generation++;
    this.lastKey = undefined;
    this.#arenaBytes = 0;
    this.#usedBytes = 0;
  }
}
