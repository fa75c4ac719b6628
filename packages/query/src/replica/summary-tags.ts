import { DEVICE_TAG } from "@ringtide/sql";
import type { QueryPacer } from "../budget.ts";
import { keyOfParts, keyOfText, packed } from "../summary-rows.ts";
import { taggedIn, tagOf } from "./series-tags.ts";
import type { DeviceSource } from "./summary-cache.ts";
import { ENTRY_BYTES, Listing, listedTags, type Summary, sorted, TEXTS_AT_ONCE } from "./summary-listing.ts";

interface TagList {
  readonly keys: Set<string>;
  /** Keys after this one cannot be within the limit. */
  last: string | undefined;
}

/** The rows of `tag values` and of `series`. */
export class TagLists extends Listing<TagList> {
  readonly #summary: Summary;
  readonly #keys: ReadonlySet<string>;
  #latest: { readonly name: string; readonly tag: string | undefined; readonly list: TagList } | undefined;

  constructor(summary: Summary) {
    super();
    this.#summary = summary;
    this.#keys = new Set(summary.keys);
  }

  add(device: string, schema: DeviceSource): void {
    const { of, keys } = this.#summary;
    const { name } = this.measurementOf(device);
    for (const one of taggedIn(schema, device))
      if (of === "series") {
        const pairs = Array.from(listedTags(one), ([key, value]) => `${keyOfText(key)}\0${keyOfText(value)}`);
        this.#put(name, undefined, pairs.sort().join("\0"));
      } else if (keys.length === 1) {
        const key = keys[0] as string;
        const value = tagOf(one, key === "device" ? DEVICE_TAG : key);
        if (value !== undefined && value !== "") this.#put(name, key, keyOfText(value));
      } else
        for (const [key, value] of listedTags(one)) if (this.#keys.has(key)) this.#put(name, key, keyOfText(value));
  }

  #listOf(name: string, tag: string | undefined): TagList {
    if (this.#latest?.name === name && this.#latest.tag === tag) return this.#latest.list;
    const key = keyOfParts(tag === undefined ? [name] : [name, tag]);
    let list = this.entries.get(key);
    if (list === undefined) {
      list = { keys: new Set(), last: undefined };
      this.entries.set(key, list);
      this.changed(4 * ENTRY_BYTES + key.length);
    }
    this.#latest = { name, tag, list };
    return list;
  }

  #put(name: string, tag: string | undefined, key: string): void {
    const list = this.#listOf(name, tag);
    const { size } = list.keys;
    if ((list.last !== undefined && key > list.last) || list.keys.add(key).size === size) return;
    this.changed(ENTRY_BYTES + 2 * key.length);
    const { limit = Number.POSITIVE_INFINITY } = this.#summary;
    // This sort cannot pause, so a larger limit is applied only at the end.
    if (limit > TEXTS_AT_ONCE || size < 2 * limit) return;
    const keys = Array.from(list.keys).sort();
    list.last = keys[limit - 1];
    for (const surplus of keys.slice(limit)) {
      list.keys.delete(surplus);
      this.changed(-ENTRY_BYTES - 2 * surplus.length);
    }
  }

  protected detailsOf({ keys }: TagList, pacer: QueryPacer): readonly string[] | Promise<readonly string[]> {
    const pack = (all: readonly string[]) => Array.from(packed(all.slice(0, this.#summary.limit)));
    return keys.size <= TEXTS_AT_ONCE ? pack(Array.from(keys).sort()) : sorted(keys, pacer).then(pack);
  }
}
