import { crc32 } from "node:zlib";
import { splitPath, splitSeries } from "@ringtide/common";
import { COMPRESSIONS, ENCODINGS, OLD_DICTIONARY } from "@ringtide/sql";
import { DataType, type SeriesType, storedType } from "@ringtide/tsfile";
import { Kind } from "./parts.ts";

type Pairs = Readonly<Record<string, string>>;

interface Format {
  readonly type: SeriesType;
  readonly encoding: string;
  readonly compression: string;
}

export interface LoggedSeries extends Format {
  readonly path: string;
  readonly alias: string | undefined;
  readonly tags: Pairs;
  readonly attributes: Pairs;
  readonly settings: Pairs;
}

interface LoggedTemplatePart {
  readonly isAligned: boolean;
  readonly series: readonly (Format & { readonly measurement: string })[];
}

/** The default `tag_attribute_total_size`. IoTDB reads this many bytes per series with tags or attributes. */
const TAG_BYTES = 700;
/** Indexed by IoTDB's type code. */
const TYPES: readonly DataType[] = [
  DataType.BOOLEAN,
  DataType.INT32,
  DataType.INT64,
  DataType.FLOAT,
  DataType.DOUBLE,
  DataType.TEXT,
];
const KNOWN_ENCODINGS = ENCODINGS.slice(0, ENCODINGS.indexOf("FREQ") + 1);
const KNOWN_COMPRESSIONS = COMPRESSIONS.slice(0, COMPRESSIONS.indexOf("LZ4") + 1);
/** The markers that precede the series of a template. */
const [UNALIGNED, ALIGNED] = [-1, -2];
const NO_TAGS = -1;

/** Incrementally writes `mlog.bin` and `tlog.txt` in the format that IoTDB 0.13 exports. */
export class SchemaLogWriter {
  /** Counts the series that these files cannot represent exactly. */
  readonly changed = { types: 0, formats: 0, longTags: 0, alignedSettings: 0 };
  #log: Uint8Array[] = [];
  #tags: Uint8Array[] = [];
  #tagsAt = 0;

  /** Returns the bytes added to each file since the last call. */
  take(): { readonly log: Uint8Array; readonly tags: Uint8Array } {
    const taken = { log: Buffer.concat(this.#log), tags: Buffer.concat(this.#tags) };
    [this.#log, this.#tags] = [[], []];
    return taken;
  }

  storageGroup(path: string): void {
    this.#plan(Kind.CREATE_GROUP, [pathText(path)]);
  }

  /** `parts` is keyed by device path, relative to the device that uses the template. */
  template(name: string, parts: ReadonlyMap<string, LoggedTemplatePart>): void {
    // A list of several series represents an aligned device.
    const lists = Array.from(parts).flatMap(([below, { isAligned, series }]) => {
      const all = series.map((one) => ({
        path: pathText(below === "" ? one.measurement : `${below}.${one.measurement}`),
        numbers: this.#numbersOf(one),
      }));
      return isAligned && all.length > 0 ? [all] : all.map((one) => [one]);
    });
    const nested = (field: (one: (typeof lists)[number][number]) => Uint8Array) =>
      Buffer.concat([int32(lists.length), ...lists.flatMap((list) => [int32(list.length), ...list.map(field)])]);
    this.#plan(Kind.CREATE_TEMPLATE, [
      text(name),
      int32(parts.get("")?.isAligned === true ? ALIGNED : UNALIGNED),
      nested(({ path }) => path),
      ...[0, 1, 2].map((at) => nested(({ numbers }) => int32(numbers[at] ?? 0))),
    ]);
  }

  setTemplate(name: string, path: string): void {
    this.#plan(Kind.SET_TEMPLATE, [text(name), pathText(path)]);
  }

  useTemplate(device: string): void {
    this.#plan(Kind.USE_TEMPLATE, [pathText(device)]);
  }

  series(series: LoggedSeries): void {
    const { path, alias, settings } = series;
    this.#plan(Kind.CREATE, [
      pathText(path),
      this.#numbersOf(series),
      int64(this.#addTags(series)),
      ...(alias === undefined ? [Uint8Array.of(0)] : [Uint8Array.of(1), pathText(alias)]),
      ...(isEmpty(settings) ? [Uint8Array.of(0)] : [Uint8Array.of(1), pairs(settings)]),
      // Tags and attributes are in the other file.
      Uint8Array.of(0, 0),
    ]);
  }

  alignedSeries(device: string, all: readonly LoggedSeries[]): void {
    const numbers = all.map((one) => this.#numbersOf(one));
    this.#plan(Kind.CREATE_ALIGNED, [
      pathText(device),
      int32(all.length),
      ...all.map(({ path }) => pathText(splitSeries(path).measurement)),
      ...[0, 1, 2].map((at) => Uint8Array.from(numbers, (three) => three[at] ?? 0)),
      Uint8Array.of(0),
    ]);
    for (const one of all) {
      if (!isEmpty(one.settings)) this.changed.alignedSettings++;
      this.properties(one);
    }
  }

  /** Writes the alias, tags and attributes of a series that an earlier record created without them. */
  properties(series: LoggedSeries): void {
    if (series.alias !== undefined) this.#record(Kind.ALIAS, [pathText(series.path), pathText(series.alias)]);
    const tagsAt = this.#addTags(series);
    if (tagsAt !== NO_TAGS) this.#record(Kind.TAGS_AT, [pathText(series.path), int64(tagsAt)]);
  }

  /** Returns the codes of the type, encoding and compression. */
  #numbersOf({ type, encoding, compression }: Format): Uint8Array {
    const stored = storedType(type);
    const known = TYPES.includes(stored) ? stored : DataType.TEXT;
    const encodingAt = KNOWN_ENCODINGS.indexOf(encoding === OLD_DICTIONARY ? "DICTIONARY" : encoding);
    const compressionAt = KNOWN_COMPRESSIONS.indexOf(compression);
    if (known !== type) this.changed.types++;
    if (encodingAt < 0 || compressionAt < 0) this.changed.formats++;
    return Uint8Array.of(
      TYPES.indexOf(known),
      encodingAt < 0 ? ENCODINGS.indexOf("PLAIN") : encodingAt,
      compressionAt < 0 ? COMPRESSIONS.indexOf("SNAPPY") : compressionAt,
    );
  }

  /** Appends tags and attributes to the tag file, and returns their offset. */
  #addTags({ tags, attributes }: LoggedSeries): number {
    if (isEmpty(tags) && isEmpty(attributes)) return NO_TAGS;
    const both = Buffer.concat([pairs(tags), pairs(attributes)]);
    if (both.length > TAG_BYTES) this.changed.longTags++;
    const length = Math.ceil(both.length / TAG_BYTES) * TAG_BYTES;
    this.#tags.push(Buffer.concat([both], length));
    this.#tagsAt += length;
    return this.#tagsAt - length;
  }

  /** Most records end with a log index, which only IoTDB's own cluster uses. */
  #plan(kind: number, fields: readonly Uint8Array[]): void {
    this.#record(kind, [...fields, int64(0)]);
  }

  #record(kind: number, fields: readonly Uint8Array[]): void {
    const record = Buffer.concat([Uint8Array.of(kind), ...fields]);
    this.#log.push(int32(record.length), record, int64(crc32(record)));
  }
}

function isEmpty(all: Pairs): boolean {
  return Object.keys(all).length === 0;
}

function int32(value: number): Uint8Array {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(value);
  return bytes;
}

function int64(value: number): Uint8Array {
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64BE(BigInt(value));
  return bytes;
}

function text(value: string): Uint8Array {
  const bytes = Buffer.from(value);
  return Buffer.concat([int32(bytes.length), bytes]);
}

/** Quoted names keep their double quotes. A quote inside a name is escaped with a backslash. */
function pathText(path: string): Uint8Array {
  if (!path.includes('""')) return text(path);
  const nodes = splitPath(path.startsWith("root.") ? path : `root.${path}`).slice(path.startsWith("root.") ? 0 : 1);
  const spelled = (node: string) => (node.startsWith('"') ? `"${node.slice(1, -1).replaceAll('""', '\\"')}"` : node);
  return text(nodes.map(spelled).join("."));
}

function pairs(all: Pairs): Uint8Array {
  const entries = Object.entries(all);
  return Buffer.concat([int32(entries.length), ...entries.flat().map(text)]);
}
