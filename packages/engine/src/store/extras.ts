import type { ByteReader, ByteWriter } from "@ringtide/common";
import type { Meaning } from "@ringtide/tsfile";
import type { Pairs, SeriesExtras } from "../api.ts";

/*
 * The extras of a series, in records and in the log: a u8 with a bit for each that is there, then these in the order of
 * their bits. Pairs are a u32 count, then key and value of each as texts.
 */
const BITS = { alias: 1, tags: 2, attributes: 4, settings: 8, meaning: 16, template: 32 } as const;
const ALL_BITS = 63;
/** The position is the code. */
const MEANINGS: readonly Meaning[] = ["STRING", "DATE", "TIMESTAMP"];

function bitsOf({ alias, tags, attributes, settings, meaning, template }: SeriesExtras): number {
  return (
    (alias === undefined ? 0 : BITS.alias) |
    (tags?.size ? BITS.tags : 0) |
    (attributes?.size ? BITS.attributes : 0) |
    (settings?.size ? BITS.settings : 0) |
    (meaning === undefined ? 0 : BITS.meaning) |
    (template === undefined ? 0 : BITS.template)
  );
}

export function hasExtras(extras: SeriesExtras): boolean {
  return bitsOf(extras) !== 0;
}

export function writeExtras(writer: ByteWriter, extras: SeriesExtras): void {
  const { alias, tags, attributes, settings, meaning, template } = extras;
  writer.u8(bitsOf(extras));
  if (alias !== undefined) writer.text(alias);
  for (const pairs of [tags, attributes, settings]) if (pairs?.size) writePairs(writer, pairs);
  if (meaning !== undefined) writer.u8(MEANINGS.indexOf(meaning));
  if (template !== undefined) writer.text(template);
}

/** Has only the fields that are there. */
export function readExtras(reader: ByteReader): SeriesExtras {
  const bits = reader.u8();
  if (bits > ALL_BITS) reader.fail(`unknown properties ${bits} of a series`);
  const extras: { -readonly [K in keyof SeriesExtras]: SeriesExtras[K] } = {};
  if (bits & BITS.alias) extras.alias = reader.text();
  if (bits & BITS.tags) extras.tags = readPairs(reader);
  if (bits & BITS.attributes) extras.attributes = readPairs(reader);
  if (bits & BITS.settings) extras.settings = readPairs(reader);
  if (bits & BITS.meaning) extras.meaning = MEANINGS[reader.u8()] ?? reader.fail("an unknown meaning of a series");
  if (bits & BITS.template) extras.template = reader.text();
  return extras;
}

export function writePairs(writer: ByteWriter, pairs: Pairs): void {
  writer.u32(pairs.size);
  for (const [key, value] of pairs) writer.text(key).text(value);
}

export function readPairs(reader: ByteReader): Pairs {
  const pairs = new Map<string, string>();
  for (let left = reader.count(8); left > 0; left--) pairs.set(reader.text(), reader.text());
  return pairs;
}
