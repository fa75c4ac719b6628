import { readdir, rename, stat } from "node:fs/promises";
import { join } from "node:path";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { Level, type Iterator as LevelIterator } from "level";
import { hasCode, RingtideError } from "../errors.ts";
import type { Disk } from "../ports/index.ts";
import { createDisk, type DiskOptions } from "./disk.ts";
import { guarded, spaceOf } from "./disk-errors.ts";
import { checkStore } from "./kv-check.ts";
import { kvError } from "./kv-errors.ts";
import { TableLinks } from "./kv-links.ts";
import { hasDurableWrites } from "./platform/files.ts";

/**
 * LevelDB creates and removes files while a check reads them, which can look like damage. Real damage is found in every
 * attempt.
 */
const ATTEMPTS = 3;
const RETRY_MS = 500;

/** Checks an open store regularly, because LevelDB does not notice when its tables are damaged later. */
class KvWatch {
  readonly #findDamage: (signal: AbortSignal) => Promise<RingtideError | undefined>;
  readonly #onDamage: (damage: RingtideError) => void;
  readonly #timer: NodeJS.Timeout;
  readonly #stopped = new AbortController();
  #running: Promise<void> | undefined;

  constructor(
    everyMs: number,
    findDamage: (signal: AbortSignal) => Promise<RingtideError | undefined>,
    onDamage: (damage: RingtideError) => void,
  ) {
    this.#findDamage = findDamage;
    this.#onDamage = onDamage;
    this.#timer = setInterval(() => {
      this.#running ??= this.#check().finally(() => {
        this.#running = undefined;
      });
    }, everyMs).unref();
  }

  async #check(): Promise<void> {
    const found = await this.#findDamage(this.#stopped.signal);
    if (found !== undefined && !this.#stopped.signal.aborted) this.#onDamage(found);
  }

  /** Resolves when no check is running any more. */
  async stop(): Promise<void> {
    clearInterval(this.#timer);
    this.#stopped.abort();
    await this.#running;
  }
}

/** Checks an open store. Returns undefined if it is intact. */
async function confirmedDamage(directory: string, signal: AbortSignal): Promise<RingtideError | undefined> {
  let found: RingtideError | undefined;
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    if (attempt > 0) await sleep(RETRY_MS, undefined, { signal, ref: false }).catch(() => undefined);
    if (signal.aborted) return undefined;
    const damage = await damageOf(directory);
    if (damage === undefined || (found !== undefined && damage.message !== found.message)) return undefined;
    found = damage;
  }
  return found;
}

/**
 * Checks a store. Returns undefined if it is intact, and also after errors that say nothing about its contents, such as
 * a temporarily unreadable disk. The store's users get those errors themselves.
 */
async function damageOf(directory: string): Promise<RingtideError | undefined> {
  try {
    await checkStore(directory);
    return undefined;
  } catch (error) {
    return error instanceof RingtideError && hasCode(error, "DISK_CORRUPT") ? error : undefined;
  }
}

type Bytes = Uint8Array;
type Store = Level<Bytes, Bytes>;
export type StoreOperation =
  | { readonly type: "put"; readonly key: Bytes; readonly value: Bytes }
  | { readonly type: "del"; readonly key: Bytes };
export type StoreIterator = LevelIterator<Store, Bytes, Bytes>;

/** A range of keys: from `gte` to before `lt`. */
interface RangeOptions {
  readonly gte: Bytes;
  readonly lt: Bytes;
  readonly reverse: boolean;
  readonly limit: number;
  readonly highWaterMarkBytes: number;
}

/**
 * A node opens several stores, so each one uses little memory: at most about two write buffers, the block cache, and 2
 * MiB while a compaction runs. Schema and manifests are small, and their users keep frequently used values decoded.
 */
const STORE_OPTIONS = {
  keyEncoding: "view",
  valueEncoding: "view",
  cacheSize: 2 * 1024 * 1024,
  writeBufferSize: 4 * 1024 * 1024,
  maxOpenFiles: 100,
} as const;

/** A checkpoint may have an operation for each device of a fleet. A batch is built in steps of this many. */
const OPERATIONS_A_TURN = 1024;

/** The disk space needed to open a store, on top of twice the size of its log. Opening writes the log into a table. */
const ROOM_TO_OPEN_BYTES = 1024 * 1024;

/**
 * One LevelDB store, which is reopened after its disk was full.
 *
 * After a write hits a full disk, LevelDB rejects all further writes or, worse, appends them after the torn record,
 * where the next open does not find them. So nothing is written until the store is reopened, which drops the torn
 * record and starts a new log. The store stays open for reads until there is enough space to reopen it.
 */
export class KvStore {
  readonly #directory: string;
  /** Set if LevelDB's fsync leaves data in the drive's cache. A sync of the directory flushes that cache. */
  readonly #syncingDisk: Disk | undefined;
  #store: Store;
  #links: TableLinks;
  /** True if the store must be reopened before the next write. */
  #isSpoiled = false;
  /** True if the store was closed and reopening failed. It is unusable until reopening succeeds. */
  #isDown = false;
  #failure: RingtideError | undefined;
  #reopening: Promise<void> | undefined;
  #gets = new Set<Promise<unknown>>();
  #iterators = 0;
  readonly #watch: KvWatch;
  readonly #closing = new AbortController();
  /** Damage that was found while the store was open. Nothing that the store returns can be trusted any more. */
  #damage: RingtideError | undefined;

  private constructor(directory: string, store: Store, checkEveryMs: number, options: DiskOptions) {
    this.#directory = directory;
    this.#syncingDisk = hasDurableWrites(options.platform) ? undefined : createDisk(options);
    this.#store = store;
    this.#links = new TableLinks(directory);
    this.#watch = new KvWatch(
      checkEveryMs,
      (signal) => this.#check(signal),
      (damage) => {
        if (this.#isSpoiled || this.#isDown) return; // opening the store checks it
        this.#distrust(damage);
      },
    );
  }

  static async open(directory: string, checkEveryMs: number, options: DiskOptions): Promise<KvStore> {
    return new KvStore(directory, await openStore(directory), checkEveryMs, options);
  }

  async get(key: Bytes): Promise<Bytes | undefined> {
    const waiting = this.#untilOpen();
    if (waiting !== undefined) await waiting;
    const get = this.#guarded("get", () => this.#store.get(key)).finally(() => this.#requireIntactCompactions());
    this.#gets.add(get);
    try {
      return await get;
    } finally {
      this.#gets.delete(get);
    }
  }

  /** An iterator over the entries as of the call. Each iterator must be ended with `endIterator`. */
  iterator(options: RangeOptions): Promise<StoreIterator> {
    const begin = () => {
      this.#iterators++;
      return this.#store.iterator(options);
    };
    const waiting = this.#untilOpen();
    return waiting === undefined ? Promise.resolve(begin()) : waiting.then(begin);
  }

  async endIterator(iterator: StoreIterator): Promise<void> {
    try {
      await this.#guarded("read", () => iterator.close());
      await this.#requireIntactCompactions();
    } finally {
      this.#iterators--;
    }
  }

  /**
   * Writes a batch. Only one call may run at a time. After DISK_FULL, the store has all of the batch or none of it, and
   * the batch may be retried. After any other disk error, all writes fail.
   */
  async write(operations: Iterable<StoreOperation>, sync: boolean): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#isSpoiled) await this.#reopen();
    await this.#requireIntactCompactions();
    try {
      await this.#guarded("write", () => writeInTurns(this.#store, operations, sync));
      if (sync && this.#syncingDisk !== undefined) await this.#syncingDisk.syncDir(this.#directory);
    } catch (error) {
      if (hasCode(error, "DISK_FULL")) this.#isSpoiled = true;
      else if (hasCode(error, "DISK_IO", "DISK_DENIED", "DISK_CORRUPT")) this.#failure = error;
      throw error;
    }
  }

  /** Checks the store now, while it stays in use. */
  async findDamage(): Promise<RingtideError | undefined> {
    return this.#damage ?? (await this.#check(this.#closing.signal));
  }

  async #check(signal: AbortSignal): Promise<RingtideError | undefined> {
    return (await this.#links.update()) ?? (await confirmedDamage(this.#directory, signal));
  }

  /** It follows each read, which may have seen the result of a compaction, and precedes each write, which may start one. */
  async #requireIntactCompactions(): Promise<void> {
    const damage = await this.#links.update();
    if (damage === undefined) return;
    this.#distrust(damage);
    throw damage;
  }

  #distrust(damage: RingtideError): void {
    this.#damage = damage;
    this.#failure ??= damage;
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#watch.stop();
    await this.#reopening?.catch(() => undefined);
    if (this.#isDown) return;
    await this.#guarded("close", () => this.#store.close());
    // The next opening reports any damage.
    await this.#links.removeAll();
  }

  /** Waits until the store can be read. Undefined when it can be read now. */
  #untilOpen(): Promise<void> | undefined {
    if (this.#damage !== undefined) return Promise.reject(this.#damage);
    return this.#reopening ?? (this.#isDown ? this.#reopen() : undefined);
  }

  async #reopen(): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    await checkRoom(this.#directory);
    if (!this.#isSpoiled) return;
    if (this.#iterators > 0)
      throw new RingtideError(
        "DISK_FULL",
        `the disk of the key-value store in ${this.#directory} was full; the store reopens when its running scans finish`,
      );
    this.#reopening ??= this.#closeAndOpen().finally(() => {
      this.#reopening = undefined;
    });
    await this.#reopening;
  }

  /**
   * Another process could open the store while it is closed. This process then gets DATA_DIR_IN_USE and stops writing.
   */
  async #closeAndOpen(): Promise<void> {
    await Promise.allSettled(this.#gets);
    if (!this.#isDown) await this.#guarded("close", () => this.#store.close());
    this.#isDown = true;
    try {
      this.#store = await openStore(this.#directory);
      this.#links = new TableLinks(this.#directory);
    } catch (error) {
      if (error instanceof RingtideError && !hasCode(error, "DISK_FULL")) this.#failure = error;
      throw error;
    }
    this.#isDown = false;
    this.#isSpoiled = false;
  }

  async #guarded<T>(operation: string, run: () => Promise<T>): Promise<T> {
    try {
      return await run();
    } catch (error) {
      throw await kvError(this.#directory, operation, error);
    }
  }
}

/** Nothing of the batch takes effect before all of it does. */
async function writeInTurns(store: Store, operations: Iterable<StoreOperation>, sync: boolean): Promise<void> {
  const iterator = operations[Symbol.iterator]();
  const first: StoreOperation[] = [];
  for (let next = iterator.next(); next.done !== true; next = iterator.next())
    if (first.push(next.value) === OPERATIONS_A_TURN) break;
  // A chained batch frees its native memory only when it is garbage collected, so use it only for many operations.
  if (first.length < OPERATIONS_A_TURN) return await store.batch(first, { sync });
  const rest = { [Symbol.iterator]: () => iterator };
  const batch = store.batch();
  try {
    for (const part of [first, rest])
      for (const operation of part) {
        if (operation.type === "put") batch.put(operation.key, operation.value);
        else batch.del(operation.key);
        if (batch.length % OPERATIONS_A_TURN === 0) await nextTurn();
      }
    await batch.write({ sync });
  } finally {
    await batch.close();
  }
}

async function openStore(directory: string): Promise<Store> {
  await refuseIfOpen(directory);
  await checkStore(directory);
  // A crash leaves links behind. In a copy of the directory, they are no longer the same files as the tables.
  const damage = await new TableLinks(directory).removeAll();
  if (damage !== undefined) throw damage;
  const store: Store = new Level<Bytes, Bytes>(directory, STORE_OPTIONS);
  try {
    await store.open();
  } catch (error) {
    throw await kvError(directory, "open", error);
  }
  return store;
}

/**
 * Throws DATA_DIR_IN_USE if another process has the store open. A check would mistake its unfinished writes for damage.
 */
async function refuseIfOpen(directory: string): Promise<void> {
  // LevelDB rotates its LOG file before it takes the lock. Preserve the existing ones: they record the store's history
  // and may belong to a running process.
  const logs = ["LOG", "LOG.old"].map((name) => join(directory, name));
  for (const log of logs) await moveIfPossible(log, `${log}.kept`);
  // With these options LevelDB only takes the lock. Then it fails before it reads anything, whether the store exists or
  // not, and releases the lock. The constructor starts to open the store, so it must come after the moves.
  const probe = new Level<Bytes, Bytes>(directory, { ...STORE_OPTIONS, createIfMissing: false, errorIfExists: true });
  try {
    await probe.open();
  } catch (error) {
    const known = await kvError(directory, "open", error);
    if (hasCode(known, "DATA_DIR_IN_USE")) throw known;
  } finally {
    await probe.close();
    for (const log of logs) await moveIfPossible(`${log}.kept`, log);
  }
}

/** Moves a nonessential file, which may be missing. */
async function moveIfPossible(from: string, to: string): Promise<void> {
  await rename(from, to).catch(() => undefined);
}

/** The size of a file. 0 when LevelDB has removed it meanwhile. */
async function sizeOf(path: string): Promise<number> {
  try {
    return (await guarded("stat", path, () => stat(path))).size;
  } catch (error) {
    if (hasCode(error, "DISK_NOT_FOUND")) return 0;
    throw error;
  }
}

/** Throws DISK_FULL unless the disk has enough space to reopen the store. */
export async function checkRoom(directory: string): Promise<void> {
  const { freeBytes } = await guarded("statfs", directory, () => spaceOf(directory));
  const names = await guarded("list", directory, () => readdir(directory));
  const logs = names.filter((name) => name.endsWith(".log")).map((name) => join(directory, name));
  const sizes = await Promise.all(logs.map(sizeOf));
  const neededBytes = ROOM_TO_OPEN_BYTES + 2 * sizes.reduce((sum, size) => sum + size, 0);
  if (freeBytes >= neededBytes) return;
  throw new RingtideError(
    "DISK_FULL",
    `the disk of the key-value store in ${directory} was full and has ${freeBytes} bytes left; ${neededBytes} are needed to write again`,
    { details: { directory, freeBytes, neededBytes } },
  );
}
