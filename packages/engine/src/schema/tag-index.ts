import { assert } from "@ringtide/common";
import type { Pairs, Series, TagFilter } from "../api.ts";
import type { Device } from "./device.ts";
import { keyOf, sorted } from "./pairs.ts";

/** Tags, and the series that have exactly these. */
interface TagSet {
  readonly tags: Pairs;
  /** The devices of those series. Some may be listed twice, or no longer have the tags. A Set would use 3x the memory. */
  devices: Device[];
  /** The number of series. */
  count: number;
}

/** Approximate memory of a set of tags, and of each tag in it, without their characters. */
const SET_BYTES = 350;
const TAG_BYTES = 150;

/** Finds series by tag: key → value → sets of tags → devices. Series with equal tags share one set. */
export class TagIndex {
  readonly #sets = new Map<string, TagSet>();
  readonly #byKey = new Map<string, Map<string, Set<TagSet>>>();
  /** The set of the series that was removed last. The next series of its device usually has the same tags. */
  #lastRemoved: TagSet | undefined;
  #sizeBytes = 0;

  get isEmpty(): boolean {
    return this.#sets.size === 0;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Adds one series of the device. Returns the interned tags, which that series must then have. */
  add(given: Pairs | undefined, device: Device): Pairs | undefined {
    const tags = sorted(given);
    if (tags === undefined) return undefined;
    const key = keyOf(tags);
    const set = this.#sets.get(key) ?? this.#newSet(key, tags);
    // A first push would allocate capacity for 17 elements.
    if (set.count++ === 0) set.devices = [device];
    else if (set.devices.at(-1) !== device) set.devices.push(device);
    return set.tags;
  }

  #newSet(key: string, tags: Pairs): TagSet {
    const set: TagSet = { tags, devices: [], count: 0 };
    this.#sizeBytes += bytesOf(key, tags);
    this.#sets.set(key, set);
    for (const [tag, value] of tags) {
      const values = this.#byKey.get(tag) ?? new Map<string, Set<TagSet>>();
      this.#byKey.set(tag, values.set(value, (values.get(value) ?? new Set<TagSet>()).add(set)));
    }
    return set;
  }

  /** Call it once a series no longer has these tags. */
  removed(tags: Pairs | undefined): void {
    if (tags === undefined) return;
    const set = this.#lastRemoved?.tags === tags ? this.#lastRemoved : this.#sets.get(keyOf(tags));
    assert(set !== undefined, "the tags of a series are in the index");
    if (--set.count > 0) {
      this.#lastRemoved = set;
      if (set.devices.length > 2 * set.count)
        set.devices = Array.from(new Set(set.devices)).filter((device) => hasSet(device, tags));
      return;
    }
    this.#lastRemoved = undefined;
    const key = keyOf(tags);
    this.#sets.delete(key);
    this.#sizeBytes -= bytesOf(key, tags);
    for (const [tag, value] of tags) {
      const values = this.#byKey.get(tag);
      const sets = values?.get(value);
      sets?.delete(set);
      if (sets?.size === 0) values?.delete(value);
      if (values?.size === 0) this.#byKey.delete(tag);
    }
  }

  /** Returns the series with the tag, unordered, or undefined if there are more than `limit`. */
  find({ key, value, isPart }: TagFilter, limit: number): Series[] | undefined {
    const values = this.#byKey.get(key);
    if (values === undefined) return [];
    const fitting = isPart ? values.keys().filter((one) => one.includes(value)) : [value];
    const sets = new Set<Pairs | undefined>();
    const devices = new Set<Device>();
    let count = 0;
    for (const one of fitting)
      for (const set of values.get(one) ?? []) {
        count += set.count;
        if (count > limit) return undefined;
        sets.add(set.tags);
        for (const device of set.devices) devices.add(device);
      }
    const found: Series[] = [];
    for (const device of devices)
      for (let position = 0; position < device.seriesCount; position++)
        if (sets.has(device.propertiesAt(position)?.tags)) found.push(device.seriesAt(position));
    return found;
  }
}

function hasSet(device: Device, tags: Pairs): boolean {
  for (let position = 0; position < device.seriesCount; position++)
    if (device.propertiesAt(position)?.tags === tags) return true;
  return false;
}

/** The characters are in the key and in the tags. */
function bytesOf(key: string, tags: Pairs): number {
  return SET_BYTES + tags.size * TAG_BYTES + 2 * key.length;
}

export function hasTag({ tags }: Series, { key, value, isPart }: TagFilter): boolean {
  const own = tags?.get(key);
  return own !== undefined && (isPart ? own.includes(value) : own === value);
}
