/* The values of buffered rows. They are stored row by row, so that taking a row in another order touches few cache lines. */

import { copyRange } from "@ringtide/common";
import {
  type Column,
  DataType,
  fullPresence,
  hasBytes,
  isBytesType,
  presenceBytes,
  type SeriesType,
  setBit,
  sharedMemory,
  storedType,
  type TextVector,
  widthOf,
  wordsOf,
} from "@ringtide/tsfile";
import type { Layout, PlannedShape } from "./model.ts";
import { SpareMemory } from "./spare-memory.ts";

const SPARE_WORDS = new SpareMemory();
const SPARE_TEXTS = new SpareMemory();
const NO_MEMORY = new ArrayBuffer(0);
/** The columns are stored or gathered for this many rows at a time, which stay in the cache meanwhile. */
const CACHED_ROWS = 128;

/**
 * How the rows of one shape are stored in 32-bit words: a bit for each output that is null, and then the outputs. A text
 * is its start among the store's texts, and its length. An INT64 of a *narrow* format is only its low word.
 */
export class RowFormat {
  /** Its position among the formats of a buffer. */
  readonly number: number;
  readonly shape: PlannedShape;
  readonly isNarrow: boolean;
  readonly width: number;
  /** The first word of each output, and those of the texts among them. */
  readonly words: readonly number[];
  readonly textWords: readonly number[];
  /** For each output, whether it is null in any row so far. */
  readonly hasNulls: boolean[];

  constructor(number: number, shape: PlannedShape, isNarrow: boolean) {
    const words: number[] = [];
    const textWords: number[] = [];
    let width = (shape.outputs.length + 31) >> 5;
    for (const { column } of shape.outputs) {
      const type = storedType(shape.layout[column] as SeriesType);
      words.push(width);
      if (isBytesType(type)) textWords.push(width);
      width += isBytesType(type) || (widthOf(type) === 8 && !(isNarrow && type === DataType.INT64)) ? 2 : 1;
    }
    this.number = number;
    this.shape = shape;
    this.isNarrow = isNarrow;
    this.width = width;
    this.words = words;
    this.textWords = textWords;
    this.hasNulls = words.map(() => false);
  }
}

/** Stored rows of one format, and the row of a result that each becomes. */
export interface RowSource {
  readonly format: RowFormat;
  readonly places: Uint32Array;
  readonly targets: Uint32Array;
}

/** A row's *place* is its first word. */
export class RowStore {
  /** Upper bounds for all rows so far: the columns of their layout, and the bytes of their texts. */
  maxColumns = 0;
  maxTextBytes = 0;
  #longestText = 0;
  #words = new Int32Array(NO_MEMORY);
  #usedWords = 0;
  #texts = new DataView(NO_MEMORY);
  #usedTextBytes = 0;

  get sizeBytes(): number {
    return 4 * this.#usedWords + this.#usedTextBytes;
  }

  get capacityBytes(): number {
    return this.#words.byteLength + this.#texts.byteLength;
  }

  get nextPlace(): number {
    return this.#usedWords;
  }

  /** Copies these rows of the format's outputs to `nextPlace`. Adds nothing and returns false if the format is too narrow. */
  add(format: RowFormat, columns: readonly Column[], rows: Uint32Array): boolean {
    const { width, textWords, shape } = format;
    const first = this.#usedWords;
    const textBytes = this.#usedTextBytes;
    this.#reserveWords(rows.length * width);
    const values = columns.map((column) =>
      hasBytes(column) || column.type === DataType.BOOLEAN ? undefined : wordsOf(column.values),
    );
    for (let from = 0; from < rows.length; from += CACHED_ROWS) {
      if (this.#addRows(format, columns, values, rows.subarray(from, from + CACHED_ROWS), first + from * width))
        continue;
      this.#usedWords = first;
      this.#usedTextBytes = textBytes;
      return false;
    }
    this.maxColumns = Math.max(this.maxColumns, shape.layout.length);
    this.maxTextBytes = Math.max(this.maxTextBytes, textWords.length * this.#longestText);
    return true;
  }

  /** `values` has the words of the columns of numbers. Returns false if the format is too narrow. */
  #addRows(
    format: RowFormat,
    columns: readonly Column[],
    values: readonly (Int32Array | undefined)[],
    rows: Uint32Array,
    first: number,
  ): boolean {
    const { width, isNarrow } = format;
    const words = this.#words;
    for (let at = 0; at < columns.length; at++) {
      const column = columns[at] as Column;
      const start = first + (format.words[at] as number);
      if (at % 32 === 0) clearWords(words, first + (at >> 5), width, rows.length);
      if (column.present !== undefined && markNulls(column.present, rows, words, first + (at >> 5), width, 1 << at))
        format.hasNulls[at] = true;
      if (hasBytes(column)) this.#addTexts(column.values, rows, start, width);
      else if (column.type === DataType.BOOLEAN) storeBytes(column.values, rows, words, start, width);
      else if (widthOf(column.type) === 4) storeWords(values[at] as Int32Array, rows, words, start, width);
      else if (!isNarrow || column.type !== DataType.INT64)
        storePairs(values[at] as Int32Array, rows, words, start, width);
      else if (!storeLowWords(values[at] as Int32Array, rows, words, start, width)) return false;
    }
    return true;
  }

  textBytesOf({ textWords }: RowFormat, place: number): number {
    let bytes = 0;
    for (let at = 0; at < textWords.length; at++) bytes += this.#words[place + (textWords[at] as number) + 1] as number;
    return bytes;
  }

  /** Returns columns in new memory. A column is null in the rows of a source that lacks it. */
  gather(layout: Layout, sources: readonly RowSource[], rows: number): Column[] {
    const allocate = sharedMemory(layout.map(typeOfWords), rows);
    const gathered = layout.map((type) => allocate(typeOfWords(type), rows).values as GatheredValues);
    const targets = gathered.map((values) => (values instanceof Uint8Array ? values : wordsOf(values)));
    for (const source of sources) this.#gatherValues(source, targets, rows);
    const presence = this.#gatherPresence(layout.length, sources, rows);
    return layout.map((seriesType, at) => {
      const type = storedType(seriesType);
      const values = isBytesType(type) ? this.#textsAt(targets[at] as Int32Array) : gathered[at];
      return { type, values, present: presence[at] } as Column;
    });
  }

  /** Keeps only the rows at these places, which must ascend, and changes the places to the new ones. */
  keep(places: Uint32Array, formatOf: (at: number) => RowFormat): void {
    const words = this.#words;
    const texts = this.#texts;
    const textBytes = this.#usedTextBytes;
    // Texts are stored column by column, so they cannot move in place.
    this.#texts = new DataView(textBytes === 0 ? NO_MEMORY : SPARE_TEXTS.take(textBytes));
    this.#usedTextBytes = 0;
    this.#usedWords = 0;
    for (let at = 0; at < places.length; at++) {
      const { width, textWords } = formatOf(at);
      const place = this.#usedWords;
      for (let word = 0, from = places[at] as number; word < width; word++)
        words[place + word] = words[from + word] as number;
      for (const word of textWords)
        this.#addText(texts, words[place + word] as number, words[place + word + 1] as number, place + word);
      places[at] = place;
      this.#usedWords += width;
    }
    SPARE_TEXTS.giveBack(texts.buffer);
  }

  release(): void {
    SPARE_WORDS.giveBack(this.#words.buffer);
    SPARE_TEXTS.giveBack(this.#texts.buffer);
    this.#words = new Int32Array(NO_MEMORY);
    this.#texts = new DataView(NO_MEMORY);
    this.#usedWords = 0;
    this.#usedTextBytes = 0;
  }

  #reserveWords(count: number): void {
    const before = this.#words;
    if (this.#usedWords + count > before.length) {
      this.#words = new Int32Array(SPARE_WORDS.take(4 * (this.#usedWords + count)));
      this.#words.set(before.subarray(0, this.#usedWords));
      SPARE_WORDS.giveBack(before.buffer);
    }
    this.#usedWords += count;
  }

  #addTexts({ offsets, bytes }: TextVector, rows: Uint32Array, start: number, width: number): void {
    let neededBytes = this.#usedTextBytes;
    for (let at = 0; at < rows.length; at++) {
      const row = rows[at] as number;
      neededBytes += (offsets[row + 1] as number) - (offsets[row] as number);
    }
    const before = this.#texts;
    if (neededBytes > before.byteLength) {
      this.#texts = new DataView(SPARE_TEXTS.take(neededBytes));
      copyRange(before, 0, this.#usedTextBytes, this.#texts, 0);
      SPARE_TEXTS.giveBack(before.buffer);
    }
    const source = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    for (let at = 0; at < rows.length; at++) {
      const row = rows[at] as number;
      const from = offsets[row] as number;
      this.#addText(source, from, (offsets[row + 1] as number) - from, start + at * width);
    }
  }

  #addText(source: DataView, from: number, length: number, word: number): void {
    copyRange(source, from, from + length, this.#texts, this.#usedTextBytes);
    this.#words[word] = this.#usedTextBytes;
    this.#words[word + 1] = length;
    this.#usedTextBytes += length;
    if (length > this.#longestText) this.#longestText = length;
  }

  #gatherValues(
    { format, places, targets }: RowSource,
    columns: readonly (Int32Array | Uint8Array)[],
    rows: number,
  ): void {
    const { outputs, layout } = format.shape;
    const areLow = outputs.map(
      ({ column }) => format.isNarrow && storedType(layout[column] as SeriesType) === DataType.INT64,
    );
    const words = this.#words;
    for (let from = 0; from < places.length; from += CACHED_ROWS) {
      const to = Math.min(places.length, from + CACHED_ROWS);
      for (let at = 0; at < outputs.length; at++) {
        const column = columns[outputs[at]?.column as number] as Int32Array | Uint8Array;
        const word = format.words[at] as number;
        if (column.length === rows) gatherWords(words, word, places, targets, from, to, column);
        else if (areLow[at] === true) gatherLowWords(words, word, places, targets, from, to, column as Int32Array);
        else gatherPairs(words, word, places, targets, from, to, column as Int32Array);
      }
    }
  }

  /** Returns the null map of each column. */
  #gatherPresence(columns: number, sources: readonly RowSource[], rows: number): (Uint8Array | undefined)[] {
    const covered = new Array<number>(columns).fill(0);
    for (const { format, places } of sources)
      for (const { column } of format.shape.outputs) (covered[column] as number) += places.length;
    const none = covered.includes(0) ? new Uint8Array(presenceBytes(rows)) : undefined;
    const maps = covered.map((count): Uint8Array | undefined =>
      count === rows ? undefined : count === 0 ? none : new Uint8Array(presenceBytes(rows)),
    );
    for (const source of sources) {
      for (const { column } of source.format.shape.outputs)
        if (covered[column] !== rows) setBits(maps[column] as Uint8Array, source.targets);
      this.#clearNulls(maps, source, rows);
    }
    return maps;
  }

  /** The rows are scattered, so it reads each word of their null marks only once. */
  #clearNulls(maps: (Uint8Array | undefined)[], { format, places, targets }: RowSource, rows: number): void {
    const words = this.#words;
    let marks: Int32Array | undefined;
    for (const [output, { column }] of format.shape.outputs.entries()) {
      if (output % 32 === 0) marks = undefined;
      if (format.hasNulls[output] !== true) continue;
      if (marks === undefined) {
        marks = new Int32Array(places.length);
        for (let at = 0; at < places.length; at++) marks[at] = words[(places[at] as number) + (output >> 5)] as number;
      }
      const present = maps[column] ?? fullPresence(rows);
      if (clearMarked(marks, output % 32, targets, present)) maps[column] = present;
    }
  }

  /** `ranges` has the start and the length of each text. */
  #textsAt(ranges: Int32Array): TextVector {
    const rows = ranges.length / 2;
    const offsets = new Uint32Array(rows + 1);
    for (let row = 0; row < rows; row++) offsets[row + 1] = (offsets[row] as number) + (ranges[2 * row + 1] as number);
    const bytes = new Uint8Array(offsets[rows] as number);
    const target = new DataView(bytes.buffer);
    for (let row = 0; row < rows; row++) {
      const from = ranges[2 * row] as number;
      copyRange(this.#texts, from, from + (ranges[2 * row + 1] as number), target, offsets[row] as number);
    }
    return { offsets, bytes };
  }
}

type GatheredValues = Exclude<Column["values"], TextVector>;

/** The two words of a text are gathered like an INT64. */
function typeOfWords(type: SeriesType): DataType {
  const stored = storedType(type);
  return isBytesType(stored) ? DataType.INT64 : stored;
}

function setBits(present: Uint8Array, rows: Uint32Array): void {
  for (let at = 0; at < rows.length; at++) setBit(present, rows[at] as number);
}

function clearWords(words: Int32Array, start: number, width: number, rows: number): void {
  for (let at = 0, word = start; at < rows; at++, word += width) words[word] = 0;
}

/** Returns true if one of the rows is null. */
function markNulls(
  present: Uint8Array,
  rows: Uint32Array,
  words: Int32Array,
  start: number,
  width: number,
  bit: number,
): boolean {
  let nulls = 0;
  // It has no branch on the null map, which the processor could not predict.
  for (let at = 0, word = start; at < rows.length; at++, word += width) {
    const row = rows[at] as number;
    const mark = ((((present[row >>> 3] as number) >>> (row & 7)) & 1) - 1) & bit;
    (words[word] as number) |= mark;
    nulls |= mark;
  }
  return nulls !== 0;
}

/** Clears the bits of the targets that have this mark. Returns true if there is one. */
function clearMarked(marks: Int32Array, mark: number, targets: Uint32Array, present: Uint8Array): boolean {
  let nulls = 0;
  for (let at = 0; at < marks.length; at++) {
    const target = targets[at] as number;
    const isNull = ((marks[at] as number) >>> mark) & 1;
    (present[target >>> 3] as number) &= ~(isNull << (target & 7));
    nulls |= isNull;
  }
  return nulls !== 0;
}

function storeBytes(values: Uint8Array, rows: Uint32Array, words: Int32Array, start: number, width: number): void {
  for (let at = 0, word = start; at < rows.length; at++, word += width)
    words[word] = values[rows[at] as number] as number;
}

function storeWords(values: Int32Array, rows: Uint32Array, words: Int32Array, start: number, width: number): void {
  for (let at = 0, word = start; at < rows.length; at++, word += width)
    words[word] = values[rows[at] as number] as number;
}

function storePairs(values: Int32Array, rows: Uint32Array, words: Int32Array, start: number, width: number): void {
  for (let at = 0, word = start | 0; at < rows.length; at++, word += width) {
    const from = (rows[at] as number) << 1;
    words[word] = values[from] as number;
    words[word + 1] = values[from + 1] as number;
  }
}

/** Returns false if a value needs its high word. */
function storeLowWords(
  values: Int32Array,
  rows: Uint32Array,
  words: Int32Array,
  start: number,
  width: number,
): boolean {
  let lost = 0;
  for (let at = 0, word = start | 0; at < rows.length; at++, word += width) {
    const from = (rows[at] as number) << 1;
    const low = values[from] as number;
    words[word] = low;
    lost |= (values[from + 1] as number) ^ (low >> 31);
  }
  return lost === 0;
}

function gatherLowWords(
  words: Int32Array,
  word: number,
  places: Uint32Array,
  targets: Uint32Array,
  from: number,
  to: number,
  out: Int32Array,
): void {
  for (let at = from; at < to; at++) {
    const low = words[((places[at] as number) + word) | 0] as number;
    const target = (targets[at] as number) << 1;
    out[target] = low;
    out[target + 1] = low >> 31;
  }
}

function gatherWords(
  words: Int32Array,
  word: number,
  places: Uint32Array,
  targets: Uint32Array,
  from: number,
  to: number,
  out: Int32Array | Uint8Array,
): void {
  for (let at = from; at < to; at++) out[targets[at] as number] = words[(places[at] as number) + word] as number;
}

function gatherPairs(
  words: Int32Array,
  word: number,
  places: Uint32Array,
  targets: Uint32Array,
  from: number,
  to: number,
  out: Int32Array,
): void {
  for (let at = from; at < to; at++) {
    const source = ((places[at] as number) + word) | 0;
    const target = (targets[at] as number) << 1;
    out[target] = words[source] as number;
    out[target + 1] = words[source + 1] as number;
  }
}
