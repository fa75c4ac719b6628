/*
 * The coordinator's copies of the tables of devices that remote groups keep. Paths are most of the bytes of a fleet's rows,
 * and a table only grows. So a group sends each path once for all queries, and rows refer to their devices by number.
 */

import { type ByteCache, type GroupNumber, RingtideError } from "@ringtide/common";
import type { DeviceTags, TaggedRows } from "@ringtide/tsfile";
import { COPIED_PATH_BYTES, type CopiedTable } from "../messages.ts";
import { tagOf } from "../operators/series-tags.ts";

/** The first rows of a table without stored tags. Concurrent queries may extend it. */
class TableCopy implements DeviceTags {
  readonly id: number;
  readonly paths: string[] = [];
  sizeBytes = 0;

  constructor(id: number) {
    this.id = id;
  }

  get count(): number {
    return this.paths.length;
  }

  value(row: number, key: string): string | undefined {
    return tagOf({ device: this.paths[row] as string }, key) || undefined;
  }
}

/** One response's use of a copy. Only the table's id decides whether a copy is valid, so the key need not be exact. */
export class TableCopyUse implements CopiedTable {
  readonly id: number;
  readonly count: number;
  readonly roomBytes: number;
  readonly #cache: ByteCache<unknown>;
  readonly #group: GroupNumber;
  readonly #key: string;
  /** The copy that the request names. The cache may evict it before the group responds. */
  readonly #named: TableCopy | undefined;
  #current: TableCopy | undefined;

  /** `scope` names the devices that the query may read. */
  constructor(cache: ByteCache<unknown>, group: GroupNumber, scope: string, roomBytes: number) {
    this.#cache = cache;
    this.#group = group;
    this.#key = `table ${group} ${scope}`;
    this.#named = cache.get(this.#key) as TableCopy | undefined;
    this.id = this.#named?.id ?? 0;
    this.count = this.#named?.count ?? 0;
    this.roomBytes = roomBytes;
  }

  /** Adds the paths that follow the first `known` rows of a table. */
  add(id: number, known: number, paths: readonly string[]): void {
    const copy = this.#copyWith(id, known);
    // Another query may have added some of them.
    for (const path of paths.slice(copy.count - known)) {
      copy.paths.push(path);
      copy.sizeBytes += path.length + COPIED_PATH_BYTES;
    }
    this.#cache.put(this.#key, copy, copy.sizeBytes);
  }

  /** Returns the devices of rows that refer to the first `known` rows of a table. */
  rowsOf(id: number, known: number, deviceOfRow: Uint32Array): TaggedRows & { readonly tags: TableCopy } {
    return { tags: this.#copyWith(id, known), deviceOfRow, cache: this.#cache, cacheKey: this.#key };
  }

  /** A resumed response comes from another replica, whose table has another id. */
  #copyWith(id: number, known: number): TableCopy {
    const copies = [this.#current, this.#named, this.#cache.get(this.#key) as TableCopy | undefined];
    this.#current = copies.find((copy) => copy?.id === id && copy.count >= known);
    if (known === 0) this.#current ??= new TableCopy(id);
    if (this.#current !== undefined) return this.#current;
    throw new RingtideError("FRAME_MALFORMED", `group ${this.#group} sent rows of devices that it has not named`);
  }
}
