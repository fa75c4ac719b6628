import { tagNode } from "@ringtide/common";
import { type FieldReader, fieldTag } from "@ringtide/proto";
import { strictText, textOf } from "../lines/bytes.ts";
import { hasBytesAt, type NamePart } from "../lines/name-cache.ts";
import type { Tag } from "../lines/paths.ts";

/** The fields of a Label. */
const NAME = fieldTag(1, "bytes");
const VALUE = fieldTag(2, "bytes");

/** With these limits, the cache takes a few megabytes at most. */
const SLOT_BITS = 12;
const MAX_CACHED_BYTES = 128;

/** Its bytes are the whole field, with the tag and the length. */
export interface Label extends Tag, NamePart {
  readonly view: DataView;
  /** False if its name or value is not valid UTF-8. */
  readonly isText: boolean;
}

/**
 * Recent labels, each in the slot of its hash. There are far fewer labels than series, so this keeps a series cheap that
 * is new, or for which the cache of names has no room.
 */
const recent = new Array<Label | undefined>(1 << SLOT_BITS).fill(undefined);

/** Reads a Label after its tag, which is at `from`. `view` has the reader's bytes. */
export function readLabel(reader: FieldReader, view: DataView, from: number): Label {
  const outer = reader.enter();
  const to = reader.len;
  const slot = hashOf(view, from, to, 0) >>> (32 - SLOT_BITS);
  const known = recent[slot];
  const label = known !== undefined && isAt(known, view, from, to) ? known : decode(reader, from);
  if (label !== known && to - from <= MAX_CACHED_BYTES) recent[slot] = label;
  reader.leave(outer);
  return label;
}

function decode(reader: FieldReader, from: number): Label {
  let name = "";
  let value = "";
  let isText = true;
  while (reader.hasMore) {
    const tag = reader.tag();
    if (tag !== NAME && tag !== VALUE) {
      reader.skipField(tag, 2);
      continue;
    }
    const outer = reader.enter();
    const text = textOf(reader.buf, reader.pos, reader.len);
    if (text.includes("\uFFFD")) isText &&= strictText(reader.buf, reader.pos, reader.len) !== undefined;
    if (tag === NAME) name = text;
    else value = text;
    reader.leave(outer);
  }
  const bytes = new Uint8Array(reader.buf.subarray(from, reader.len));
  const isWide = bytes.some((byte) => byte > 0x7f);
  return { name, value, node: tagNode(name, value), isText, bytes, view: new DataView(bytes.buffer), isWide };
}

function isAt(label: Label, view: DataView, from: number, to: number): boolean {
  return label.bytes.length === to - from && hasBytesAt(view, from, label.view, 0, to - from);
}

export function hashOf(view: DataView, from: number, to: number, seed: number): number {
  let hash = seed;
  let at = from;
  for (; at + 4 <= to; at += 4) hash = mixed(hash, view.getInt32(at, true));
  for (; at < to; at++) hash = mixed(hash, view.getUint8(at));
  return hash;
}

function mixed(hash: number, word: number): number {
  return Math.imul(((hash << 13) | (hash >>> 19)) ^ word, 0x9e3779b1);
}
