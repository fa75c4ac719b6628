import { DataType, type LogicalType, type SeriesType, seriesTypeOf } from "@ringtide/tsfile";
import type { TypeOrigin } from "../series.ts";
import { nameBytes, nameWeight } from "./name-sizes.ts";

/** What a series has besides its names and properties. A widened series gets another one. */
export interface Format extends TypeOrigin {
  readonly type: DataType;
  readonly meaning?: LogicalType | undefined;
  readonly encoding: string;
  readonly compression: string;
  readonly template?: string | undefined;
}

export interface SharedFormat extends Format {
  readonly seriesType: SeriesType;
}

/** Up to this many names are searched one by one. */
const FEW_NAMES = 16;
/** Approximate memory of a layout, and of a series in it without the characters of its name. */
const LAYOUT_BYTES = 600;
const COLUMN_BYTES = 108;
/** The pool of formats is cleared at this size. Some are then stored twice. */
const MAX_FORMATS = 1024;

/**
 * The names and formats of a list of series, in creation order. A device has the first n series of a layout. So devices
 * of the same model share one even while they get their series one at a time, and adding a series copies nothing.
 * `Layouts` makes all changes.
 */
export class Layout {
  /** These two lists only grow. They are replaced when the layout shrinks, so a caller may keep them. */
  names: string[] = [];
  formats: SharedFormat[] = [];
  /** The position of the first series that came from a template, or -1. */
  templateAt = -1;
  /** The hash under which `Layouts` finds it. */
  readonly key: number;
  /** For each n: a hash of the first n series, and the number of devices that have exactly these. */
  readonly hashes: number[] = [0];
  readonly users: number[] = [0];
  /** For each n: a number that only these first n series ever have in the schema. */
  readonly kinds: number[] = [0];
  #positions: Map<string, number> | undefined;
  #sorted: readonly number[] | undefined;
  /** For each n: the `nameWeight` of the first n names. Undefined until a name is long. */
  #nameWeights: number[] | undefined;

  constructor(key: number) {
    this.key = key;
  }

  /** Returns -1 if the name is missing. Names usually come in creation order, so position `guess` is tried first. */
  positionOf(name: string, guess = 0): number {
    const { names } = this;
    if (guess < names.length && names[guess] === name) return guess;
    if (names.length <= FEW_NAMES) return names.indexOf(name);
    this.#positions ??= new Map(names.map((one, position) => [one, position]));
    return this.#positions.get(name) ?? -1;
  }

  /** The positions of the first `count` series in the order of their names. */
  sortedPositions(count: number): readonly number[] {
    if (this.#sorted?.length === count) return this.#sorted;
    const { names } = this;
    this.#sorted = Array.from({ length: count }, (_, position) => position).sort((a, b) =>
      (names[a] as string) < (names[b] as string) ? -1 : 1,
    );
    return this.#sorted;
  }

  /** The sum of `nameWeight` over the first `count` names. */
  nameWeightOf(count: number): number {
    return this.#nameWeights?.[count] ?? 0;
  }

  has(position: number, name: string, format: Format): boolean {
    if (position >= this.names.length || this.names[position] !== name) return false;
    return isSameFormat(this.formats[position] as Format, format);
  }

  push(name: string, format: SharedFormat, hash: number, kind: number): void {
    if (format.template !== undefined && this.templateAt < 0) this.templateAt = this.names.length;
    this.#positions?.set(name, this.names.length);
    const weight = nameWeight(name);
    if (weight > 0) this.#nameWeights ??= this.hashes.map(() => 0);
    this.#nameWeights?.push(this.nameWeightOf(this.names.length) + weight);
    this.names.push(name);
    this.formats.push(format);
    this.hashes.push(hash);
    this.users.push(0);
    this.kinds.push(kind);
  }

  addUser(count: number): void {
    this.users[count] = (this.users[count] as number) + 1;
  }

  removeUser(count: number): void {
    this.users[count] = (this.users[count] as number) - 1;
  }

  truncate(count: number): void {
    this.names = this.names.slice(0, count);
    this.formats = this.formats.slice(0, count);
    this.hashes.length = count + 1;
    this.users.length = count + 1;
    this.kinds.length = count + 1;
    this.#nameWeights = this.#nameWeights?.slice(0, count + 1);
    if (this.templateAt >= count) this.templateAt = -1;
    this.#positions = undefined;
    this.#sorted = undefined;
  }
}

/** The layout of a device without series. */
export const NO_SERIES = new Layout(0);

/** The layouts of one schema. Each is exactly as long as its longest device, and is freed with its last one. */
export class Layouts {
  /** Each layout, by the hash of its series up to the one for which it was created. A collision only costs a copy. */
  readonly #byKey = new Map<number, Layout>();
  readonly #formats = new Map<string, SharedFormat>();
  #sizeBytes = 0;
  #nameWeight = 0;
  #widenedInt64s = 0;
  #lastKind = 0;

  /** The count depends on how devices share layouts, but whether it is zero depends only on the series. */
  get hasWidenedInt64(): boolean {
    return this.#widenedInt64s > 0;
  }

  get nameWeight(): number {
    return this.#nameWeight;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Moves a device with `count` series of `layout` to a layout that has one more, and returns that. */
  extend(layout: Layout, count: number, name: string, format: Format): Layout {
    const next = layout.has(count, name, format) ? layout : this.#find(layout, count, name, format);
    next.addUser(count + 1);
    this.release(layout, count);
    return next;
  }

  /** Call it when a device no longer has `count` series of the layout. */
  release(layout: Layout, count: number): void {
    if (count === 0) return;
    layout.removeUser(count);
    const { names, formats, users } = layout;
    let length = names.length;
    for (; length > 0 && users[length] === 0; length--)
      this.#count(names[length - 1] as string, formats[length - 1] as Format, -1);
    if (length < names.length) layout.truncate(length);
    if (length > 0) return;
    this.#sizeBytes -= LAYOUT_BYTES;
    if (this.#byKey.get(layout.key) === layout) this.#byKey.delete(layout.key);
  }

  #find(layout: Layout, count: number, name: string, format: Format): Layout {
    const hash = hashOf(layout.hashes[count] as number, name, format);
    const known = this.#byKey.get(hash);
    if (known?.has(count, name, format) && beginAlike(known, layout, count)) return known;
    const next = count > 0 && count === layout.names.length ? layout : this.#copy(layout, count, hash);
    this.#push(next, name, this.#share(format, layout.formats[count - 1]), hash);
    return next;
  }

  #copy({ names, formats, hashes }: Layout, count: number, key: number): Layout {
    const copy = new Layout(key);
    this.#byKey.set(key, copy);
    this.#sizeBytes += LAYOUT_BYTES;
    for (let at = 0; at < count; at++)
      this.#push(copy, names[at] as string, formats[at] as SharedFormat, hashes[at + 1] as number);
    return copy;
  }

  #push(layout: Layout, name: string, format: SharedFormat, hash: number): void {
    layout.push(name, format, hash, ++this.#lastKind);
    this.#count(name, format, 1);
  }

  #count(name: string, { type, widenedFrom }: Format, sign: 1 | -1): void {
    if (type === DataType.INT64 && widenedFrom !== undefined) this.#widenedInt64s += sign;
    this.#sizeBytes += sign * (COLUMN_BYTES + nameBytes(name));
    this.#nameWeight += sign * nameWeight(name);
  }

  #share(format: Format, neighbor: SharedFormat | undefined): SharedFormat {
    if (neighbor !== undefined && isSameFormat(neighbor, format)) return neighbor;
    const { type, meaning, encoding, compression, template, isInferred, widenedFrom } = format;
    const key = JSON.stringify([type, meaning, encoding, compression, template, isInferred, widenedFrom]);
    const known = this.#formats.get(key);
    if (known !== undefined) return known;
    if (this.#formats.size === MAX_FORMATS) this.#formats.clear();
    const shared = {
      type,
      meaning,
      encoding,
      compression,
      template,
      isInferred,
      widenedFrom,
      seriesType: seriesTypeOf(format),
    };
    this.#formats.set(key, shared);
    return shared;
  }
}

function isSameFormat(a: Format, b: Format): boolean {
  if (a.type !== b.type || a.meaning !== b.meaning || a.template !== b.template) return false;
  if (a.isInferred !== b.isInferred || a.widenedFrom !== b.widenedFrom) return false;
  return a.encoding === b.encoding && a.compression === b.compression;
}

function beginAlike(a: Layout, { names, formats }: Layout, count: number): boolean {
  for (let at = 0; at < count; at++) if (!a.has(at, names[at] as string, formats[at] as Format)) return false;
  return true;
}

/** Extends a hash by one series. The result has 30 bits, so that it needs no heap number. */
function hashOf(before: number, name: string, format: Format): number {
  const { type, meaning, encoding, compression, template, isInferred, widenedFrom = 0 } = format;
  const typeBits = type | (widenedFrom << 4) | (isInferred ? 256 : 0);
  const named = mix(mix(before ^ typeBits, name), encoding);
  return mix(mix(mix(named, compression), meaning), template) >>> 2;
}

function mix(before: number, text = ""): number {
  let hash = Math.imul(before ^ text.length, 0x9e3779b1);
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  return hash ^ (hash >>> 15);
}
