import { RingtideError } from "@ringtide/common";

/** An object in a store. Its name is relative to the store, with slashes between directories. */
export interface StoredObject {
  readonly name: string;
  readonly sizeBytes: number;
}

/** The bytes to store. A retry reads them again. */
export interface Content {
  readonly sizeBytes: number;
  read(offset: number, length: number): Promise<Uint8Array>;
}

/**
 * A directory, S3 bucket or HDFS directory that holds files for other programs. A successful write is durable. Calls
 * retry transient errors briefly; if one still fails with a `retryable` error, the caller should retry later.
 */
export interface ObjectStore {
  /** The store's location, without credentials. */
  readonly url: string;
  /** Reads `length` bytes at `offset`, or fewer at the end. Returns undefined if the object does not exist. */
  read(name: string, offset: number, length: number, signal?: AbortSignal): Promise<Uint8Array | undefined>;
  /**
   * Creates a small object, or returns false if it exists. Among concurrent callers, exactly one succeeds. The bytes
   * must contain a unique id: after a lost response, they distinguish the caller's object from another's.
   */
  create(name: string, bytes: Uint8Array, signal?: AbortSignal): Promise<boolean>;
  /** Stores or replaces an object of any size. The object becomes visible only when it is complete. */
  put(name: string, content: Content, signal?: AbortSignal): Promise<void>;
  /**
   * Lists all objects under a directory ("" for all), in any order. Leftovers of an interrupted `put` may be listed
   * under names that end in `.part`.
   */
  list(folder: string, signal?: AbortSignal): AsyncIterable<StoredObject>;
  /** Succeeds even if the object does not exist. */
  remove(name: string, signal?: AbortSignal): Promise<void>;
}

export interface BrowsableStore extends ObjectStore {
  /** Lists the top-level directories in any order, without descending into them. */
  folders(signal?: AbortSignal): Promise<readonly string[]>;
}

const MAX_NAME_LENGTH = 800;
const PART = /^[\w=.-]+$/;

/** Whether a name is safe in paths, in URLs and on every file system. */
export function isSafeName(name: string): boolean {
  const isSafe = (part: string) => PART.test(part) && part !== "." && part !== "..";
  return name.split("/").every(isSafe) && name.length <= MAX_NAME_LENGTH;
}

export function checkedName(name: string): string {
  if (isSafeName(name)) return name;
  throw new RingtideError("PATH_INVALID", `invalid object name: ${JSON.stringify(name.slice(0, MAX_NAME_LENGTH))}`);
}

/** Reads all of a small object. */
export async function readWhole(
  store: Pick<ObjectStore, "read" | "url">,
  name: string,
  maxBytes: number,
  signal?: AbortSignal,
): Promise<Uint8Array | undefined> {
  const bytes = await store.read(name, 0, maxBytes + 1, signal);
  if (bytes !== undefined && bytes.length > maxBytes)
    throw new RingtideError("DISK_CORRUPT", `${name} in ${store.url} has more than ${maxBytes} bytes`);
  return bytes;
}

const PROBE = "ringtide-probe";

/** True if names that differ only in case are one object, as usually on Windows and macOS. `id` must be unique. */
export async function ignoresCase(store: ObjectStore, id: string): Promise<boolean> {
  const name = `${PROBE}-${checkedName(id)}`;
  await store.create(name, new TextEncoder().encode(`${id}\n`));
  try {
    return (await store.read(name.toUpperCase(), 0, 1)) !== undefined;
  } finally {
    await store.remove(name);
  }
}

/**
 * Checks that a store supports conditional writes (create only if absent). Some stores ignore the condition, which
 * would let two writers overwrite each other. `id` must be unique.
 */
export async function requireConditions(store: ObjectStore, id: string): Promise<void> {
  const name = `${PROBE}-${checkedName(id)}`;
  const first = await store.create(name, new TextEncoder().encode(`${id} first\n`));
  const second = await store.create(name, new TextEncoder().encode(`${id} second\n`));
  await store.remove(name);
  if (!first || second)
    throw new RingtideError(
      "UNSUPPORTED",
      `${store.url} overwrites objects that should be created only if absent (If-None-Match). Concurrent writers could destroy each other's data: upgrade the store or use another one`,
    );
}
