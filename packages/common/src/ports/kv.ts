import type { RingtideError } from "../errors.ts";

/** One change of a batch. Keys are ordered as unsigned bytes. */
export type KvChange =
  | { readonly op: "put"; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly op: "delete"; readonly key: Uint8Array };

export interface KvRange {
  /** The inclusive lower bound. Default: unbounded. */
  readonly from?: Uint8Array;
  /** The exclusive upper bound. Default: unbounded. */
  readonly to?: Uint8Array;
  readonly reverse?: boolean;
  readonly limit?: number;
}

/** An ordered key-value store. Values have at most 1 MiB. */
export interface Kv {
  get(key: Uint8Array): Promise<Uint8Array | undefined>;
  /**
   * Writes a batch. Batches are atomic and take effect in call order. With `sync`, the batch is durable on return;
   * otherwise after a later synced batch, or after some time. The changes must not be modified until the call has ended.
   *
   * After DISK_FULL, all of the batch took effect or none of it. It may be retried, and succeeds some time after space
   * is freed. After DISK_IO, all later writes fail too.
   */
  write(changes: readonly KvChange[], options: { readonly sync: boolean }): Promise<void>;
  /** The entries of the range at the time of the call, in key order. */
  entries(range: KvRange): AsyncIterable<readonly [key: Uint8Array, value: Uint8Array]>;
  /** Checks the whole store. Returns the damage that the next open would also find, or undefined if it is intact. */
  findDamage(): Promise<RingtideError | undefined>;
  close(): Promise<void>;
}

/**
 * Opens the store in a directory, and locks the directory until `close` or process exit. Throws DATA_DIR_IN_USE if it
 * is already locked, and DISK_CORRUPT if the store is damaged.
 */
export type OpenKv = (directory: string) => Promise<Kv>;
