import { utf8Text } from "@ringtide/common";
import type { Action } from "@ringtide/delta";
import { RowReader } from "@ringtide/parquet";
import { Violation } from "../checks/violation.ts";
import type { SimStore } from "../sim-store.ts";

/** Maps device and time in microseconds to the row's values, as sorted `name=value` pairs. */
export type TableRows = ReadonlyMap<string, string>;

const KEYS = ["device", "time", "time_ns"];

export function actionsIn(commit: Uint8Array): readonly Action[] {
  return utf8Text(commit)
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as Action);
}

/** Reads a table commit by commit, like an independent Delta Lake reader. */
export class TableReader {
  /** Number of files that were replaced because rows changed or were deleted. */
  replacedFiles = 0;
  version = -1;
  readonly #store: SimStore;
  readonly #url: string;
  readonly #files = new Map<string, TableRows>();
  readonly #rows = new Map<string, string>();

  constructor(store: SimStore, url: string) {
    this.#store = store;
    this.#url = url;
  }

  /** Returns the rows after the last commit. Throws if any commit has two rows for one device and time. */
  async rows(): Promise<TableRows> {
    for (;;) {
      const commit = this.#store.objects.get(
        `${this.#url}/_delta_log/${String(this.version + 1).padStart(20, "0")}.json`,
      );
      if (commit === undefined) return this.#rows;
      this.version++;
      const actions = actionsIn(commit);
      for (const { add, remove } of actions) {
        if (remove?.dataChange === true) this.replacedFiles++;
        // A file that is added again, with other statistics, replaces itself.
        for (const key of this.#files.get((remove ?? add)?.path ?? "")?.keys() ?? []) this.#rows.delete(key);
      }
      for (const { add } of actions) if (add !== undefined) await this.#add(add.path);
    }
  }

  async #add(path: string): Promise<void> {
    const bytes = this.#store.objects.get(`${this.#url}/${path}`);
    if (bytes === undefined) throw new Violation("a commit names only files that are there", `${this.#url}/${path}`);
    const read = async (offset: number, length: number) => bytes.subarray(offset, offset + length);
    const reader = await RowReader.open({ sizeBytes: bytes.length, read }, path);
    const own = new Map<string, string>();
    const names = Array.from(reader.columns)
      .filter((name) => !KEYS.includes(name))
      .sort();
    for (const { from, to } of reader.groups) {
      const [devices = [], times = [], ...columns] = await Promise.all(
        ["device", "time", ...names].map((name) => reader.read(name, from, to)),
      );
      for (const [row, device] of devices.entries()) {
        const key = `${device} ${times[row]}`;
        if (this.#rows.has(key))
          throw new Violation("one row for each device and time", `${key} in version ${this.version} of ${this.#url}`);
        const values = names.flatMap((name, i) => (columns[i]?.[row] === null ? [] : [`${name}=${columns[i]?.[row]}`]));
        for (const rows of [own, this.#rows]) rows.set(key, values.join(" "));
      }
    }
    this.#files.set(path, own);
  }
}
