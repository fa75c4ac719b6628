/* Tags are most of the text of a fleet's rows, and repeat in each row of a device. So each is rendered only once. */

import { TextBuffer } from "./text-buffer.ts";

/** The tags of a list of devices. They never change, though the list may grow. */
export interface DeviceTags {
  /** No other list with the same `cacheKey` has it. */
  readonly id: number | string;
  readonly count: number;
  /** Undefined for a tag that is missing or empty. */
  value(device: number, key: string): string | undefined;
}

/** The devices of the rows of a batch. All its tag columns share it. */
export interface TaggedRows {
  readonly tags: DeviceTags;
  readonly deviceOfRow: Uint32Array;
  /** Keeps the texts that are rendered from the tags, and accounts for their memory. */
  readonly cache: { get(key: string): unknown; put(key: string, value: unknown, sizeBytes: number): void };
  /** Names the selection. Its later lists have the same key, so that their entries replace those of this one. */
  readonly cacheKey: string;
}

/** How the values of tags look in a result. */
export interface TagForm {
  readonly name: string;
  /** Appends a value. Returns false for one that the caller must format each time. */
  append(out: TextBuffer, value: string | undefined): boolean;
}

/** The text of some tags for each device of a list, with commas between them. */
export interface TagTexts {
  /** See `DeviceTags.id`. */
  readonly id: DeviceTags["id"];
  /** It has three spare bytes, so that it can be read in whole words. */
  readonly buffer: TextBuffer;
  /** The start and the length of each device's text. The start is 0 until it is rendered, and the length may be −1. */
  ranges: Int32Array;
}

/** The objects of a cache entry. */
const ENTRY_BYTES = 600;
const COMMA = 0x2c;

/** Returns texts that include those of the devices of these rows. A text that the form declines has length −1. */
export function tagTextsOf(rows: TaggedRows, keys: readonly string[], form: TagForm): TagTexts {
  const { tags, deviceOfRow, cache } = rows;
  const cacheKey = `tags as ${form.name} ${JSON.stringify(keys)} ${rows.cacheKey}`;
  const known = cache.get(cacheKey) as TagTexts | undefined;
  const texts = known?.id === tags.id ? known : emptyTexts(tags);
  let isChanged = texts.ranges.length < 2 * tags.count;
  if (isChanged) {
    const larger = new Int32Array(2 * Math.max(tags.count, texts.ranges.length));
    larger.set(texts.ranges);
    texts.ranges = larger;
  }
  const { buffer, ranges } = texts;
  for (let row = 0; row < deviceOfRow.length; row++) {
    const device = deviceOfRow[row] as number;
    if (ranges[2 * device] !== 0) continue;
    isChanged = true;
    ranges[2 * device] = buffer.length;
    ranges[2 * device + 1] = render(buffer, tags, device, keys, form);
  }
  if (isChanged) cache.put(cacheKey, texts, ENTRY_BYTES + buffer.reserve(4).length + ranges.byteLength);
  return texts;
}

function emptyTexts({ id, count }: DeviceTags): TagTexts {
  const buffer = new TextBuffer();
  // No text may start at 0.
  buffer.byte(0);
  return { id, buffer, ranges: new Int32Array(2 * count) };
}

function render(out: TextBuffer, tags: DeviceTags, device: number, keys: readonly string[], form: TagForm): number {
  const start = out.length;
  for (let at = 0; at < keys.length; at++) {
    if (at > 0) out.byte(COMMA);
    if (form.append(out, tags.value(device, keys[at] as string))) continue;
    out.length = start;
    return -1;
  }
  return out.length - start;
}
