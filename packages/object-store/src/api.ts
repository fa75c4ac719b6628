import { RingtideError } from "@ringtide/common";

/** An object of a store. Its name is relative to the store, with slashes between folders. */
export interface StoredObject {
  readonly name: string;
  readonly sizeBytes: number;
}

/** Bytes to store. They are read again when a call has to be repeated. */
export interface Content {
  readonly sizeBytes: number;
  read(offset: number, length: number): Promise<Uint8Array>;
}

/**
 * Where files go that others read: a folder or a bucket. What returns without an error is durable. Calls repeat what may
 * pass soon; after an error that is `retryable`, the caller tries again later.
 */
export interface ObjectStore {
  /** Where it is, without credentials. */
  readonly url: string;
  /** Up to `length` bytes from `offset` on; fewer only at the end. Undefined when there is no such object. */
  read(name: string, offset: number, length: number, signal?: AbortSignal): Promise<Uint8Array | undefined>;
  /**
   * Creates a small object if there is none of that name, else returns false. Of several callers, one wins. The bytes have
   * to be unique, by an id in them: when an answer was lost, that tells the caller's own object from another's.
   */
  create(name: string, bytes: Uint8Array, signal?: AbortSignal): Promise<boolean>;
  /** Stores an object of any size, in place of an older one. It appears when it is whole. */
  put(name: string, content: Content, signal?: AbortSignal): Promise<void>;
  /**
   * All objects below a folder ("" for all), in no certain order. What a `put` has left that was cut off may be among
   * them, under a name that ends with `.part`.
   */
  list(folder: string, signal?: AbortSignal): AsyncIterable<StoredObject>;
  /** A missing object is no error. */
  remove(name: string, signal?: AbortSignal): Promise<void>;
}

export interface BrowsableStore extends ObjectStore {
  /** The names of the folders at the top, in no certain order. Unlike `list`, it does not look into them. */
  folders(signal?: AbortSignal): Promise<readonly string[]>;
}

const MAX_NAME_LENGTH = 800;
const PART = /^[\w=.-]+$/;

/** Names are safe in paths, URLs and on every file system, whatever they were made of. */
export function isSafeName(name: string): boolean {
  const isSafe = (part: string) => PART.test(part) && part !== "." && part !== "..";
  return name.split("/").every(isSafe) && name.length <= MAX_NAME_LENGTH;
}

export function checkedName(name: string): string {
  if (isSafeName(name)) return name;
  throw new RingtideError("PATH_INVALID", `no name for an object: ${JSON.stringify(name.slice(0, MAX_NAME_LENGTH))}`);
}

/** Reads a small object whole. */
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

/**
 * Finds out whether a store creates objects only if absent. Some ignore that condition, and two writers would then
 * overwrite each other. `id` is unique.
 */
export async function requireConditions(store: ObjectStore, id: string): Promise<void> {
  const name = `${PROBE}-${checkedName(id)}`;
  const first = await store.create(name, new TextEncoder().encode(`${id} first\n`));
  const second = await store.create(name, new TextEncoder().encode(`${id} second\n`));
  await store.remove(name);
  if (!first || second)
    throw new RingtideError(
      "UNSUPPORTED",
      `${store.url} overwrites objects that should be created only if absent (If-None-Match). Two writers could destroy each other's work there: use another store, or a newer release of it`,
    );
}
