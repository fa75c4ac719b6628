import type { ByteReader, ByteWriter } from "@ringtide/common";
import { DataType, type LogicalType, widensTo } from "@ringtide/tsfile";
import type { Pairs, SeriesExtras } from "../api.ts";

/*
 * Encodes the optional fields of a series, for records and the log: a u8 with a bit for each field present, then those
 * fields in bit order. Pairs are a u32 count, then each key and value as text.
 */
const BITS = {
  alias: 1,
  tags: 2,
  attributes: 4,
  settings: 8,
  meaning: 16,
  template: 32,
  isInferred: 64,
  widenedFrom: 128,
} as const;

/** A logical type's position in this list is its stored code. */
const LOGICAL_TYPES: readonly LogicalType[] = ["STRING", "DATE", "TIMESTAMP"];

function bitsOf({
  alias,
  tags,
  attributes,
  settings,
  meaning,
  template,
  isInferred,
  widenedFrom,
}: SeriesExtras): number {
  return (
    (alias === undefined ? 0 : BITS.alias) |
    (tags?.size ? BITS.tags : 0) |
    (attributes?.size ? BITS.attributes : 0) |
    (settings?.size ? BITS.settings : 0) |
    (meaning === undefined ? 0 : BITS.meaning) |
    (template === undefined ? 0 : BITS.template) |
    (isInferred ? BITS.isInferred : 0) |
    (widenedFrom === undefined ? 0 : BITS.widenedFrom)
  );
}

export function hasExtras(extras: SeriesExtras): boolean {
  return bitsOf(extras) !== 0;
}

export function writeExtras(writer: ByteWriter, extras: SeriesExtras): void {
  const { alias, tags, attributes, settings, meaning, template, widenedFrom } = extras;
  writer.u8(bitsOf(extras));
  if (alias !== undefined) writer.text(alias);
  for (const pairs of [tags, attributes, settings]) if (pairs?.size) writePairs(writer, pairs);
  if (meaning !== undefined) writer.u8(LOGICAL_TYPES.indexOf(meaning));
  if (template !== undefined) writer.text(template);
  if (widenedFrom !== undefined) writer.u8(widenedFrom);
}

/** The result has only the fields that are present. */
export function readExtras(reader: ByteReader): SeriesExtras {
  const bits = reader.u8();
  const extras: { -readonly [K in keyof SeriesExtras]: SeriesExtras[K] } = {};
  if (bits & BITS.alias) extras.alias = reader.text();
  if (bits & BITS.tags) extras.tags = readPairs(reader);
  if (bits & BITS.attributes) extras.attributes = readPairs(reader);
  if (bits & BITS.settings) extras.settings = readPairs(reader);
  if (bits & BITS.meaning)
    extras.meaning = LOGICAL_TYPES[reader.u8()] ?? reader.fail("unknown logical type of a series");
  if (bits & BITS.template) extras.template = reader.text();
  if (bits & BITS.isInferred) extras.isInferred = true;
  if (bits & BITS.widenedFrom) {
    extras.widenedFrom = reader.u8() as DataType;
    if (!widensTo(extras.widenedFrom, DataType.DOUBLE)) reader.fail("invalid former type of a series");
  }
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
