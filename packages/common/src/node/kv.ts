import { crc32c, equalBytes, utf8Bytes } from "../bytes.ts";
import { assert, RingtideError } from "../errors.ts";
import type { Kv, KvChange, KvRange } from "../ports/index.ts";
import type { DiskOptions } from "./disk.ts";
import { kvError } from "./kv-errors.ts";
import { KvStore, type StoreIterator, type StoreOperation } from "./kv-store.ts";
import { type Batch, WriteQueue } from "./kv-writes.ts";

/**
 * LevelDB does not verify its checksums on reads, and its binding does not expose that option. So each stored value
 * ends with a CRC32C of key and value, and damage causes an error instead of a wrong value.
 */
const SEAL_BYTES = 4;

/** Appends the checksum to a value. */
function sealValue(key: Uint8Array, value: Uint8Array): Uint8Array {
  // Small Buffers come from a pool, which is much faster for a batch of many changes. Every byte is overwritten.
  const stored = Buffer.allocUnsafe(value.length + SEAL_BYTES);
  stored.set(value);
  const seal = crc32c(value, crc32c(key));
  for (let i = 0; i < SEAL_BYTES; i++) stored[value.length + i] = seal >>> (8 * i);
  return stored;
}

/** Verifies and removes the checksum. Throws DISK_CORRUPT on a mismatch. */
function unsealValue(directory: string, key: Uint8Array, stored: Uint8Array): Uint8Array {
  const length = stored.length - SEAL_BYTES;
  if (length >= 0) {
    const value = plainBytes(stored, 0, length);
    const seal = new DataView(stored.buffer, stored.byteOffset + length, SEAL_BYTES).getUint32(0, true);
    if (crc32c(value, crc32c(key)) === seal) return value;
  }
  const name = Buffer.from(key.subarray(0, 64)).toString("hex");
  throw new RingtideError("DISK_CORRUPT", `the value of key 0x${name} in the store ${directory} fails its checksum`, {
    details: { directory, key: name },
  });
}

/** A part of a Buffer as a plain Uint8Array, without a copy. The two types differ in `slice` and in comparisons. */
function plainBytes(buffer: Uint8Array, start: number, end = buffer.length): Uint8Array {
  return new Uint8Array(buffer.buffer, buffer.byteOffset + start, end - start);
}

type Bytes = Uint8Array;

/** The first byte of a stored key: 0 for the store's own keys, 1 for its users' keys. */
const OWN_PREFIX = 0;
const USER_PREFIX = 1;
const FORMAT_KEY = Uint8Array.of(OWN_PREFIX);
const FORMAT = utf8Bytes("ringtide-kv 1");
const NO_BYTES = new Uint8Array(0);

/** The largest value that a store accepts. */
const MAX_VALUE_BYTES = 1024 * 1024;
/** The maximum entries and bytes per fetch during a range scan. */
const READ_AHEAD_ENTRIES = 128;
const READ_AHEAD_BYTES = 64 * 1024;

const CHECK_INTERVAL_MS = 3_600_000;

/**
 * Opens a LevelDB store in a directory. Each value has a checksum of its key and itself. The whole store is checked
 * before it opens, and regularly while it is open. After damage was found, every call fails with DISK_CORRUPT.
 */
export async function openLevelKv(
  directory: string,
  checkEveryMs = CHECK_INTERVAL_MS,
  options: DiskOptions = {},
): Promise<Kv> {
  const kv = new LevelKv(await KvStore.open(directory, checkEveryMs, options), directory);
  try {
    await kv.checkFormat();
  } catch (error) {
    await kv.close();
    throw error;
  }
  return kv;
}

class LevelKv implements Kv {
  readonly #store: KvStore;
  readonly #directory: string;
  readonly #writes = new WriteQueue<KvChange>((batch) => this.#writeBatch(batch));

  constructor(store: KvStore, directory: string) {
    this.#store = store;
    this.#directory = directory;
  }

  /** Writes the format marker into a new store. Throws FORMAT_UNKNOWN if an existing store has another format. */
  async checkFormat(): Promise<void> {
    const stored = await this.#store.get(FORMAT_KEY);
    if (stored === undefined) return this.#writeBatch({ operations: [], sync: true });
    const found = unsealValue(this.#directory, FORMAT_KEY, stored);
    if (!equalBytes(found, FORMAT))
      throw new RingtideError("FORMAT_UNKNOWN", `the key-value store in ${this.#directory} has format ${found}`);
  }

  async get(key: Bytes): Promise<Bytes | undefined> {
    const storedKey = withPrefix(key);
    const stored = await this.#store.get(storedKey);
    return stored === undefined ? undefined : unsealValue(this.#directory, storedKey, stored);
  }

  async write(changes: readonly KvChange[], options: { readonly sync: boolean }): Promise<void> {
    // Check here, so that one caller's mistake does not fail the batches that are combined with its own.
    for (const change of changes)
      if (change.op === "put" && change.value.length > MAX_VALUE_BYTES)
        assert(false, `a value of ${change.value.length} bytes is above the store's limit`);
    await this.#writes.write({ operations: changes, sync: options.sync });
  }

  async #writeBatch({ operations, sync }: Batch<KvChange>): Promise<void> {
    // LevelDB does not sync an empty batch, nor the writes before it. So a synced batch always has an operation.
    if (operations.length === 0 && sync)
      await this.#store.write([{ type: "put", key: FORMAT_KEY, value: sealValue(FORMAT_KEY, FORMAT) }], sync);
    else await this.#store.write(toOperations(operations), sync);
  }

  entries(range: KvRange): AsyncIterable<readonly [key: Bytes, value: Bytes]> {
    // Create the iterator now rather than at the first read, because it must see the entries as of this call.
    const iterator = this.#store.iterator({
      gte: withPrefix(range.from ?? NO_BYTES),
      lt: range.to === undefined ? Uint8Array.of(USER_PREFIX + 1) : withPrefix(range.to),
      reverse: range.reverse === true,
      limit: range.limit ?? -1,
      highWaterMarkBytes: READ_AHEAD_BYTES,
    });
    // The reader gets the error.
    iterator.catch(() => undefined);
    return this.#read(iterator);
  }

  async *#read(begun: Promise<StoreIterator>): AsyncGenerator<readonly [key: Bytes, value: Bytes]> {
    const iterator = await begun;
    try {
      for (;;) {
        const batch = await this.#nextOf(iterator);
        if (batch.length === 0) return;
        for (const [key, stored] of batch) {
          yield [plainBytes(key, 1), unsealValue(this.#directory, key, stored)] as const;
        }
      }
    } finally {
      await this.#store.endIterator(iterator);
    }
  }

  async #nextOf(iterator: StoreIterator) {
    try {
      return await iterator.nextv(READ_AHEAD_ENTRIES);
    } catch (error) {
      throw await kvError(this.#directory, "read", error);
    }
  }

  findDamage(): Promise<RingtideError | undefined> {
    return this.#store.findDamage();
  }

  async close(): Promise<void> {
    await this.#writes.idle();
    await this.#store.close();
  }
}

/** Converts lazily, so that the store can yield to the event loop between the parts of a large batch. */
function* toOperations(changes: readonly KvChange[]): Generator<StoreOperation> {
  for (const change of changes) yield toOperation(change);
}

function toOperation(change: KvChange): StoreOperation {
  const key = withPrefix(change.key);
  if (change.op === "delete") return { type: "del", key };
  return { type: "put", key, value: sealValue(key, change.value) };
}

/** The key under which a user's key is stored. */
function withPrefix(key: Bytes): Bytes {
  const stored = Buffer.allocUnsafe(key.length + 1);
  stored[0] = USER_PREFIX;
  stored.set(key, 1);
  return stored;
}
