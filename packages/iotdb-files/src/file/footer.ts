import { Input, malformed } from "../encodings/input.ts";
import { readStatistics, readType, type Statistics } from "./statistics.ts";
import type { Window } from "./window.ts";

/** IoTDB 0.12 to 1.x write format version 3, and 2.x writes version 4. */
export type Version = 3 | 4;

/** The segments of a path, or a table name followed by its tag values. */
export type DeviceId = readonly (string | null)[];

export function readDeviceId(input: Input, version: Version): DeviceId {
  return version === 3 ? [input.text()] : input.list(input.varint(), () => input.textOrNull());
}

/** The metadata at the end of a completely written file. */
export interface Footer {
  /** The offset at which the chunks end. */
  readonly dataEnd: number;
  readonly roots: readonly IndexNode[];
  /** The tag names of each table, in the order of the values in a `DeviceId`. */
  readonly tables: ReadonlyMap<string, readonly string[]>;
  readonly isEncrypted: boolean;
}

/** A node of the index tree. Its children are stored consecutively, up to `end`. */
interface IndexNode {
  readonly starts: readonly number[];
  readonly end: number;
  readonly kind: number;
}

/** Inner device nodes point to other device nodes, and device leaves point to measurement nodes. */
const NodeKind = { DEVICES: 0, LAST_DEVICES: 1, MEASUREMENTS: 2, LAST_MEASUREMENTS: 3 } as const;
const TAG = 0;

function readNode(input: Input, readName: () => unknown): IndexNode {
  const starts = input.list(input.varint(), () => {
    readName();
    return input.position();
  });
  return { starts, end: input.position(), kind: input.byte() };
}

export function readFooter(bytes: Uint8Array, version: Version): Footer {
  const input = new Input(bytes);
  const readRoot = () => readNode(input, () => readDeviceId(input, version));
  if (version === 3) return { roots: [readRoot()], dataEnd: input.position(), tables: new Map(), isEncrypted: false };
  const roots = input.list(input.varint(), () => {
    input.text();
    return readRoot();
  });
  const tables = new Map(input.list(input.varint(), () => [input.text(), readTags(input)] as const));
  const dataEnd = input.position();
  const hasBloomFilter = !input.isAtEnd && input.bytes(input.varint()).length > 0;
  if (hasBloomFilter) input.list(2, () => input.varint());
  const properties = input.list(input.isAtEnd ? 0 : input.zigzag(), () => [input.text(), input.textOrNull()] as const);
  return { roots, dataEnd, tables, isEncrypted: (new Map(properties).get("encryptLevel") ?? "0") !== "0" };
}

function readTags(input: Input): readonly string[] {
  const text = () => input.textOrNull(input.int32()) ?? "";
  const columns = input.list(input.varint(), () => {
    const name = text();
    input.bytes(3); // type, encoding and compression
    input.list(2 * input.int32(), text);
    return { name, category: input.int32() };
  });
  return columns.filter(({ category }) => category === TAG).map(({ name }) => name);
}

const FIELDS = 6;
/** These bits of a series' first index byte are nonzero if it has several chunks, each with its own statistics. */
const SEVERAL_CHUNKS = 0x3f;

/**
 * The chunks listed in a file's index, by offset. Compaction in IoTDB 0.12 may leave unlisted chunks with deleted rows
 * in a file. Uses 52 bytes per chunk.
 */
export class ChunkIndex {
  /** The offset and statistics of each chunk. */
  #fields = new Float64Array(FIELDS * 256);
  #count = 0;
  /** The chunk numbers, sorted by offset. */
  #order = new Uint32Array(0);

  static async read(window: Window, { roots, dataEnd }: Footer, version: Version): Promise<ChunkIndex> {
    const index = new ChunkIndex();
    const open = [...roots];
    // A valid index uses each byte once, so counting bytes stops a cycle in a damaged one.
    let leftBytes = window.sizeBytes - dataEnd;
    for (let node = open.pop(); node !== undefined; node = open.pop()) {
      const { starts, end, kind } = node;
      const children: IndexNode[] = [];
      for (const [i, start] of starts.entries()) {
        const length = (starts[i + 1] ?? end) - start;
        leftBytes -= length;
        if (length <= 0 || leftBytes < 0) throw malformed("index nodes overlap");
        const input = new Input(await window.bytes(start, length));
        if (kind === NodeKind.LAST_MEASUREMENTS) while (!input.isAtEnd) index.#readSeries(input);
        else children.push(readNode(input, () => readDeviceId(input, kind === NodeKind.DEVICES ? version : 3)));
      }
      // Visit the children in file order.
      for (const child of children.reverse()) open.push(child);
    }
    index.#order = Uint32Array.from({ length: index.#count }, (_, i) => i);
    index.#order.sort((a, b) => index.#placeOf(a) - index.#placeOf(b));
    return index;
  }

  #readSeries(input: Input): void {
    const hasSeveral = (input.byte() & SEVERAL_CHUNKS) !== 0;
    input.text();
    const type = readType(input);
    const length = input.varint();
    const ofAll = readStatistics(input, type);
    const chunks = new Input(input.bytes(length));
    while (!chunks.isAtEnd) this.#add(chunks.position(), hasSeveral ? readStatistics(chunks, type) : ofAll);
  }

  #add(place: number, { count, timesMark, least, greatest, last }: Statistics): void {
    if (FIELDS * this.#count === this.#fields.length) {
      const fields = new Float64Array(2 * this.#fields.length);
      fields.set(this.#fields);
      this.#fields = fields;
    }
    this.#fields.set([place, count, timesMark, least, greatest, last], FIELDS * this.#count++);
  }

  #placeOf(chunk: number): number {
    return this.#fields[FIELDS * chunk] as number;
  }

  /** Counts the chunks that start before this offset. */
  countBefore(place: number): number {
    let [low, high] = [0, this.#count];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#placeOf(this.#order[middle] as number) < place) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Returns the statistics of the chunk at this offset, if the index lists one. */
  at(place: number): Statistics | undefined {
    const chunk = this.#order[this.countBefore(place)];
    if (chunk === undefined || this.#placeOf(chunk) !== place) return undefined;
    const [, count = 0, timesMark = 0, least = 0, greatest = 0, last = 0] = this.#fields.subarray(
      FIELDS * chunk,
      FIELDS * (chunk + 1),
    );
    return { count, timesMark, least, greatest, last };
  }
}
