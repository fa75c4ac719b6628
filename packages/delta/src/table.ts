import { type Clock, RingtideError, utf8Bytes, utf8Text } from "@ringtide/common";
import { type ObjectStore, readWhole } from "@ringtide/object-store";
import { type Action, PROTOCOL } from "./actions.ts";
import { decodeCheckpoint, encodeCheckpoint } from "./checkpoint.ts";
import { TableState } from "./state.ts";

export interface TableOptions {
  readonly store: ObjectStore;
  /** The table's directory in the store, or "" for the store's root. */
  readonly folder: string;
  readonly clock: Clock;
}

const LOG = "_delta_log";
const MAX_COMMIT_BYTES = 64 * 1024 * 1024;
const MAX_CHECKPOINT_BYTES = 512 * 1024 * 1024;
/** Without checkpoints, readers open every commit. */
const COMMITS_FOR_CHECKPOINT = 100;
const VERSION_DIGITS = 20;

/**
 * A Delta Lake table, as described by its log. A commit is a file that is created only if absent. So when several
 * writers plan against the same version, one wins, and the others read its commit and plan again.
 */
export class DeltaTable {
  readonly #options: TableOptions;
  #state = new TableState();
  #version = -1;
  #checkpointVersion = -1;

  private constructor(options: TableOptions) {
    this.#options = options;
  }

  static async open(options: TableOptions): Promise<DeltaTable> {
    const table = new DeltaTable(options);
    await table.#readCheckpoint();
    await table.readOn();
    return table;
  }

  /** The number of the last commit that was read, or −1 if the table does not exist. */
  get version(): number {
    return this.#version;
  }

  get state(): Omit<TableState, "apply"> {
    return this.#state;
  }

  /** Reads and applies the commits of other writers. */
  async readOn(): Promise<void> {
    for (;;) {
      const name = this.#commitName(this.#version + 1);
      const bytes = await readWhole(this.#options.store, name, MAX_COMMIT_BYTES);
      if (bytes === undefined) return;
      this.#apply(actionsOf(utf8Text(bytes), name));
    }
  }

  /**
   * Writes the commit after the last one that was read. Returns false if another writer committed first or the table
   * was deleted; the caller must then reread the table and plan again. The first commit must include metaData. `id`
   * must be unique.
   */
  async commit(actions: readonly Action[], { id, operation }: { readonly id: string; readonly operation: string }) {
    const timestamp = Math.floor(this.#options.clock.wallMs());
    const info = { commitInfo: { timestamp, operation, operationParameters: {}, txnId: id } };
    const all: readonly Action[] = this.#version < 0 ? [info, { protocol: PROTOCOL }, ...actions] : [info, ...actions];
    if (this.#version < 0 && !all.some(({ metaData }) => metaData !== undefined))
      throw new RingtideError("INTERNAL", "the first commit of a table has no metaData");
    // A commit in an emptied directory would create an unreadable table.
    if (this.#version >= 0 && (await this.#options.store.read(this.#commitName(this.#version), 0, 1)) === undefined)
      return false;
    const text = all.map((action) => `${JSON.stringify(action)}\n`).join("");
    if (!(await this.#options.store.create(this.#commitName(this.#version + 1), utf8Bytes(text)))) return false;
    this.#apply(all);
    return true;
  }

  /** Writes a checkpoint when there are many commits without one. */
  async checkpointIfDue(): Promise<boolean> {
    if (this.#version - this.#checkpointVersion < COMMITS_FOR_CHECKPOINT) return false;
    const { store } = this.#options;
    const version = this.#version;
    const actions = this.#state.actions();
    const bytes = encodeCheckpoint(actions);
    await store.put(this.#checkpointName(version), contentOf(bytes));
    const pointer = utf8Bytes(JSON.stringify({ version, size: actions.length }));
    await store.put(this.#nameOf("_last_checkpoint"), contentOf(pointer));
    this.#checkpointVersion = version;
    return true;
  }

  #apply(actions: readonly Action[]): void {
    for (const action of actions) this.#state.apply(action);
    this.#version++;
  }

  async #readCheckpoint(): Promise<void> {
    const { store } = this.#options;
    const pointer = await readWhole(store, this.#nameOf("_last_checkpoint"), MAX_COMMIT_BYTES);
    if (pointer === undefined) return;
    const { version, parts } = pointerOf(utf8Text(pointer), this.#nameOf("_last_checkpoint"));
    if ((parts ?? 1) > 1)
      throw new RingtideError(
        "UNSUPPORTED",
        "another writer has created multi-part checkpoints, which are not supported",
      );
    const name = this.#checkpointName(version);
    const bytes = await readWhole(store, name, MAX_CHECKPOINT_BYTES);
    if (bytes === undefined) throw new RingtideError("DISK_NOT_FOUND", `${store.url} no longer has ${name}`);
    const state = new TableState();
    for (const action of await decodeCheckpoint(bytes, name)) state.apply(action);
    this.#state = state;
    this.#version = version;
    this.#checkpointVersion = version;
  }

  #commitName(version: number): string {
    return this.#nameOf(`${String(version).padStart(VERSION_DIGITS, "0")}.json`);
  }

  #checkpointName(version: number): string {
    return this.#nameOf(`${String(version).padStart(VERSION_DIGITS, "0")}.checkpoint.parquet`);
  }

  #nameOf(file: string): string {
    return `${this.#options.folder === "" ? "" : `${this.#options.folder}/`}${LOG}/${file}`;
  }
}

function pointerOf(text: string, name: string): { readonly version: number; readonly parts?: number | null } {
  try {
    return JSON.parse(text) as ReturnType<typeof pointerOf>;
  } catch (error) {
    throw new RingtideError("DISK_CORRUPT", `${name} is not JSON: ${String(error)}`, { cause: error });
  }
}

function actionsOf(text: string, name: string): readonly Action[] {
  try {
    return text
      .split("\n")
      .filter((line) => line.trim() !== "")
      .map((line) => JSON.parse(line) as Action);
  } catch (error) {
    throw new RingtideError("DISK_CORRUPT", `${name} is not a valid Delta commit: ${String(error)}`, { cause: error });
  }
}

const contentOf = (bytes: Uint8Array) => ({
  sizeBytes: bytes.length,
  read: async (offset: number, length: number) => bytes.subarray(offset, offset + length),
});
