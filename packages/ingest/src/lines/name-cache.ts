import { assert, type Config, memoryShares } from "@ringtide/common";
import type { EndpointHost } from "@ringtide/session";
import type { KnownPath } from "@ringtide/tsfile";
import type { Layout } from "../rows/parsed-rows.ts";
import { LF } from "./bytes.ts";
import { ThreadPaths } from "./thread-paths.ts";

/** Names that were added one after the other, and are evicted together. */
class Page {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  readonly names: Name[] = [];
  filledBytes = 0;
  /** The memory of the page and its names. */
  sizeBytes = 0;

  constructor(capacityBytes: number) {
    this.bytes = new Uint8Array(capacityBytes);
    this.view = new DataView(this.bytes.buffer);
  }
}

const NO_PAGE = new Page(0);
const NOT_CACHED = 2 ** 30 - 1;
const U16_BYTES = 2;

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
export class Name implements KnownPath {
  scope: string | Name | undefined;
  readonly hash: number;
  /** The page that has its bytes, including the delimiter after them, or the position of each of its parts. */
  page = NO_PAGE;
  offset = 0;
  /** A name that is not in the cache is longer than any input, so it never matches. */
  length = NOT_CACHED;
  /** A device's path, or a field's node. */
  text: string;
  next: Name | undefined = undefined;
  /** For a series key: the first field of its last line. */
  firstField: Name | undefined = undefined;
  /** For a field: the shape of the last line that ended with it. */
  shape: Shape | undefined = undefined;
  /** For a series key: the hash that decides the slot of its device, as a signed integer. */
  slotHash = 0;
  /** For a series key: a second, independent hash of the path. */
  checkHash = 0;
  deviceId = 0;

  constructor(scope: Name["scope"], hash: number, text: string) {
    this.scope = scope;
    this.hash = hash;
    this.text = text;
  }

  /** True if the input has this name at `at`. The name must end before `end`. */
  isAt(input: DataView, at: number, end: number): boolean {
    const { offset, length } = this;
    if (length >= end - at) return false;
    const { view } = this.page;
    if (length < 8) {
      for (let i = 0; i < length; i++) if (input.getUint8(at + i) !== view.getUint8(offset + i)) return false;
      return true;
    }
    // Doubles compare eight bytes at a time. NaN is not valid UTF-8, and could only cause a miss. The two zeros need NUL
    // bytes, which no cached name has.
    const last = length - 8;
    for (let i = 0; i < last; i += 8)
      if (input.getFloat64(at + i, true) !== view.getFloat64(offset + i, true)) return false;
    return input.getFloat64(at + last, true) === view.getFloat64(offset + last, true);
  }

  /** Like `isAt`, for a name from `addParts`. */
  hasPartsAt(input: DataView, from: number, end: number): boolean {
    const to = from + this.length;
    if (to >= end) return false;
    const { view } = this.page;
    for (let at = from, entry = this.offset; at < to; entry += U16_BYTES) {
      const part = view.getUint16(entry, true);
      const length = view.getUint16(part, true);
      if (!hasBytesAt(input, at, view, part + U16_BYTES, length)) return false;
      at += length;
    }
    return true;
  }

  /** Returns the fields of a line that ends with this one. */
  fieldsOfLine(): readonly string[] {
    const names = [this.text];
    for (let field = this.scope; typeof field === "object"; field = field.scope) names.push(field.text);
    return names.reverse();
  }
}

/** True if both views have the same bytes in ranges of this length. Unlike `Name.isAt`, it is exact for any bytes. */
export function hasBytesAt(input: DataView, at: number, own: DataView, offset: number, length: number): boolean {
  if (length < 4) {
    for (let i = 0; i < length; i++) if (input.getUint8(at + i) !== own.getUint8(offset + i)) return false;
    return true;
  }
  const last = length - 4;
  for (let i = 0; i < last; i += 4) if (input.getInt32(at + i, true) !== own.getInt32(offset + i, true)) return false;
  return input.getInt32(at + last, true) === own.getInt32(offset + last, true);
}

/** A piece that many names have, such as a label. A page stores the bytes of each such object once. */
export interface NamePart {
  readonly bytes: Uint8Array;
  /** False if it has only ASCII. */
  readonly isWide: boolean;
}

/** Positions in a page must fit in 16 bits, even if each part has only two bytes. */
export const MAX_PARTS_BYTES = 16 * 1024;

const MAX_BYTES = 48 * 1024 * 1024;
/** The memory of a name apart from its text and bytes. */
const NAME_BYTES = 192;
const MAX_PAGE_BYTES = 16 * 1024;
/** A small cache has smaller pages, so that an eviction takes only a small part of it. */
const MIN_PAGES = 256;
/** A full cache keeps one of this many new pages. */
const ADMISSION_INTERVAL = 8;

/**
 * Maps the bytes of series keys and field keys to their paths. A fleet reports in cycles, so evicting the oldest names
 * would miss every time once the fleet outgrows the cache. A full cache therefore evicts mostly its newest full page, and
 * only sometimes its oldest one, which lets new devices in.
 */
export class NameCache {
  /** The series key of the last line. */
  lastKey: Name | undefined;
  readonly maxBytes: number;
  /** The paths that write threads have sent. Those of each thread may take another `maxBytes`. */
  readonly threadPaths = new ThreadPaths();
  /** A name replaces another with the same hash, so that collisions cannot slow down a lookup. */
  readonly #byHash = new Map<number, Name>();
  /** The oldest page is first. Names are added to the last one. */
  readonly #pages: Page[] = [];
  /** The parts in the last page. Each is its length and its bytes. */
  readonly #partPositions = new Map<NamePart, number>();
  #evictions = 0;
  #usedBytes = 0;

  constructor(maxBytes = MAX_BYTES) {
    this.maxBytes = maxBytes;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** Returns the name that probably has this hash. Check it with `isAt`. */
  candidate(scope: Name["scope"], hash: number): Name | undefined {
    const name = this.#byHash.get(hash);
    return name?.scope === scope ? name : undefined;
  }

  /** `bytes` has the name and its delimiter. */
  add(scope: Name["scope"], hash: number, bytes: Uint8Array, text: string): Name {
    let bits = 0;
    let isComparable = true;
    for (let i = 0; i < bytes.length; i++) {
      const byte = bytes[i] as number;
      bits |= byte;
      // A line break needs a scan, which counts it. For NUL, see `isAt`.
      if (byte === LF || byte === 0) isComparable = false;
    }
    const name = new Name(scope, hash, text);
    const page = this.#place(name, bytes.length, bits > 0x7f);
    if (!isComparable) return name;
    name.offset = page.filledBytes;
    name.length = bytes.length;
    page.bytes.set(bytes, page.filledBytes);
    page.filledBytes += bytes.length;
    this.#byHash.set(hash, name);
    return name;
  }

  /** Like `add`, for a name without a delimiter that consists of these parts. They have at most MAX_PARTS_BYTES. */
  addParts(scope: string, hash: number, parts: readonly NamePart[], text: string): Name {
    const length = parts.reduce((sum, { bytes }) => sum + bytes.length, 0);
    assert(length <= MAX_PARTS_BYTES, "the parts of a name fit into a page");
    const name = new Name(scope, hash, text);
    const isWide = parts.some((part) => part.isWide);
    const page = this.#place(name, length + 2 * U16_BYTES * parts.length, isWide);
    const offset = page.filledBytes;
    page.filledBytes += U16_BYTES * parts.length;
    for (let i = 0; i < parts.length; i++) {
      const part = parts[i] as NamePart;
      const position = this.#partPositions.get(part) ?? this.#addPart(page, part);
      page.view.setUint16(offset + U16_BYTES * i, position, true);
    }
    name.offset = offset;
    name.length = length;
    this.#byHash.set(hash, name);
    return name;
  }

  /** Returns its position. */
  #addPart(page: Page, part: NamePart): number {
    const { bytes } = part;
    const position = page.filledBytes;
    page.view.setUint16(position, bytes.length, true);
    page.bytes.set(bytes, position + U16_BYTES);
    page.filledBytes += U16_BYTES + bytes.length;
    this.#partPositions.set(part, position);
    return position;
  }

  /** Puts a name into a page that has room for `pageBytes`, and counts its memory. */
  #place(name: Name, pageBytes: number, isWide: boolean): Page {
    const page = this.#pageFor(pageBytes);
    name.page = page;
    page.names.push(name);
    // A text takes one byte for each character if it is ASCII.
    this.count(page, NAME_BYTES + (isWide ? 2 : 1) * name.text.length);
    return page;
  }

  /** Counts memory that a name of this page refers to. */
  count(page: Page, bytes: number): void {
    page.sizeBytes += bytes;
    this.#usedBytes += bytes;
  }

  /** Enforces the size limit. Call it only between lines, because evicted names lose their texts. */
  trim(): void {
    while (this.#usedBytes > this.maxBytes) {
      const isOldest = ++this.#evictions % ADMISSION_INTERVAL === 0;
      // The last page is still being filled.
      const [page] = this.#pages.splice(isOldest ? 0 : -2, 1);
      this.#evict(page as Page);
    }
  }

  #pageFor(length: number): Page {
    const last = this.#pages.at(-1);
    // A long name that is not comparable leaves a large page empty.
    if (last !== undefined && last.filledBytes + length <= Math.min(last.bytes.length, MAX_PAGE_BYTES)) return last;
    const page = new Page(Math.max(length, Math.min(MAX_PAGE_BYTES, Math.floor(this.maxBytes / MIN_PAGES))));
    this.#pages.push(page);
    if (this.#partPositions.size > 0) this.#partPositions.clear();
    this.count(page, page.bytes.length);
    return page;
  }

  /** Other names may still refer to an evicted one, so it releases what it holds. */
  #evict(page: Page): void {
    this.#usedBytes -= page.sizeBytes;
    for (const name of page.names) {
      if (this.#byHash.get(name.hash) === name) this.#byHash.delete(name.hash);
      name.page = NO_PAGE;
      name.length = NOT_CACHED;
      name.text = "";
      name.scope = undefined;
      name.next = undefined;
      name.firstField = undefined;
      name.shape = undefined;
    }
  }
}

/** Returns the one copy of a text that V8 uses for property names. Two such strings are compared by address. */
export function internalized(text: string): string {
  return Object.keys({ [text]: true })[0] as string;
}

/** Each port has its own host, but the ports of a node have the same configuration object. */
const nodeCaches = new WeakMap<Config, NameCache>();

/** Returns the cache that all ports of a node share. Each write thread has another one of the same size. */
export function nameCacheOf({ config, writeThreads }: EndpointHost): NameCache {
  const cache =
    nodeCaches.get(config) ?? new NameCache(memoryShares(config).nameCacheBytes / (1 + (writeThreads?.count ?? 0)));
  nodeCaches.set(config, cache);
  return cache;
}
