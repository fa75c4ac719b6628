import type { KvChange, KvRange } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import type { Owner } from "../owner.ts";

/** A key as text with one character for each byte. Such texts compare like the bytes. */
type Key = string;
export type KvEntry = readonly [key: Key, value: Uint8Array];

/** The values before a batch, for undoing it. */
interface Undo {
  readonly atMs: number;
  readonly before: readonly (readonly [key: Key, value: Uint8Array | undefined])[];
}

/** The operating system writes back unsynced data after this time. */
const WRITE_BACK_MS = 30_000;
/** Up to this many new keys are inserted one by one into the sorted keys. */
const FEW_KEYS = 8;

export function keyText(key: Uint8Array): Key {
  return Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString("latin1");
}

export function keyBytes(key: Key): Uint8Array {
  return new Uint8Array(Buffer.from(key, "latin1"));
}

/** The content of a key-value store, with undo records for the batches that a power loss could lose. */
export class KvStore {
  /** The process that has the store open. */
  holder: Owner | undefined;
  sizeBytes = 0;
  readonly #values = new Map<Key, Uint8Array>();
  readonly #damaged = new Set<Key>();
  #sorted: Key[] = [];
  #added: Key[] = [];
  #removed = false;
  #unsynced: Undo[] = [];

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#values.get(keyText(key));
  }

  isDamaged(key: Key): boolean {
    return this.#damaged.has(key);
  }

  get hasDamage(): boolean {
    return this.#damaged.size > 0;
  }

  /** Restores all damaged values, as from a backup. */
  repair(): void {
    this.#damaged.clear();
  }

  /** Damages the value of a key on the medium. From now on, reading it fails, and so does opening the store. */
  damage(key: Uint8Array): void {
    this.#damaged.add(keyText(key));
  }

  /** An upper bound on how much the batch grows the store. */
  static growth(changes: readonly KvChange[]): number {
    return changes.reduce(
      (sum, change) => sum + (change.op === "put" ? change.key.length + change.value.length : 0),
      0,
    );
  }

  apply(changes: readonly KvChange[], sync: boolean, nowMs: number): void {
    const before = changes.map((change): readonly [Key, Uint8Array | undefined] => {
      const key = keyText(change.key);
      const old = this.#values.get(key);
      this.#set(key, change.op === "put" ? new Uint8Array(change.value) : undefined);
      return [key, old];
    });
    if (sync) {
      this.settle();
      return;
    }
    this.#unsynced.push({ atMs: nowMs, before });
    while ((this.#unsynced[0]?.atMs ?? nowMs) < nowMs - WRITE_BACK_MS) this.#unsynced.shift();
  }

  #set(key: Key, value: Uint8Array | undefined): void {
    const old = this.#values.get(key);
    this.#damaged.delete(key);
    if (old !== undefined) this.sizeBytes -= key.length + old.length;
    if (value !== undefined) {
      this.sizeBytes += key.length + value.length;
      this.#values.set(key, value);
      if (old === undefined) this.#added.push(key);
    } else if (this.#values.delete(key)) {
      this.#removed = true;
    }
  }

  /** Makes everything durable. */
  settle(): void {
    this.#unsynced = [];
  }

  /** Simulates a power loss: any number of the last unsynced batches are gone. */
  loseUnsynced(random: SeededRandom): void {
    const kept = random.below(this.#unsynced.length + 1);
    for (const { before } of this.#unsynced.splice(kept).reverse()) {
      for (const [key, value] of [...before].reverse()) this.#set(key, value);
    }
    this.settle();
  }

  #keys(): readonly Key[] {
    if (this.#removed) {
      // A key may have been removed and added again: rebuild the list, so that it appears once.
      this.#sorted = [...this.#values.keys()].sort();
    } else if (this.#added.length > FEW_KEYS) {
      this.#sorted = this.#sorted.concat(this.#added).sort();
    } else {
      for (const key of this.#added) this.#sorted.splice(firstAtOrAfter(this.#sorted, key), 0, key);
    }
    this.#removed = false;
    this.#added = [];
    return this.#sorted;
  }

  entries({ from, to, reverse, limit }: KvRange = {}): KvEntry[] {
    const keys = this.#keys();
    let start = from === undefined ? 0 : firstAtOrAfter(keys, keyText(from));
    let end = to === undefined ? keys.length : firstAtOrAfter(keys, keyText(to));
    const count = Math.max(0, Math.min(limit ?? Number.POSITIVE_INFINITY, end - start));
    if (reverse) start = end - count;
    else end = start + count;
    const found: KvEntry[] = [];
    for (let i = start; i < end; i++) {
      const key = keys[i] as Key;
      found.push([key, this.#values.get(key) as Uint8Array]);
    }
    return reverse ? found.reverse() : found;
  }
}

function firstAtOrAfter(keys: readonly Key[], key: Key): number {
  let low = 0;
  let high = keys.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((keys[middle] as Key) < key) low = middle + 1;
    else high = middle;
  }
  return low;
}
