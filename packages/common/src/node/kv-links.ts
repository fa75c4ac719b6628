/*
 * A LevelDB compaction copies the records of a damaged table without verifying them, and then deletes the table. The new
 * table has valid checksums, although records may be missing, or deleted ones may be back. So each table of an open store
 * has a hard link, `000012.link` for `000012.ldb`, which outlives the compaction and is verified afterward. A damaged
 * one stays, so that the store does not open again.
 */
import { link, stat, unlink } from "node:fs/promises";
import { join } from "node:path";
import { hasCode, RingtideError } from "../errors.ts";
import { guarded } from "./disk-errors.ts";
import { checkTableFile, currentManifest, fileNameOf, liveTables, namesIn } from "./kv-check.ts";

const LINK = /^(\d+)\.link$/;

/** The links of one store, from its opening until it is closed. */
export class TableLinks {
  readonly #directory: string;
  /** LevelDB starts a new MANIFEST only when it opens a store. */
  #manifest: string | undefined;
  #manifestBytes = 0;
  #updating: Promise<unknown> = Promise.resolve();

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Links new tables, and verifies those that were compacted. Returns the damage in one of these. */
  update(): Promise<RingtideError | undefined> {
    const updating = this.#updating.then(() => this.#update());
    this.#updating = updating.catch(() => undefined);
    return updating;
  }

  /** Removes all links, unless it returns the damage in a compacted table. The store must be closed. */
  async removeAll(): Promise<RingtideError | undefined> {
    const damage = await this.update();
    if (damage !== undefined) return damage;
    for (const number of (await ifPossible(this.#linked())) ?? []) await this.#remove(number);
    return undefined;
  }

  async #update(): Promise<RingtideError | undefined> {
    const change = await ifPossible(this.#readChange());
    if (change === undefined) return undefined;
    const { live, linked } = change;
    for (const number of live) {
      if (linked.has(number)) continue;
      const table = join(this.#directory, fileNameOf(number, "ldb"));
      await ifPossible(guarded("link", table, () => link(table, this.#pathOf(number))));
    }
    for (const number of linked) {
      if (live.has(number)) continue;
      const error = await checkTableFile(this.#pathOf(number)).catch(asResult);
      if (error === undefined) await this.#remove(number);
      else if (hasCode(error, "DISK_CORRUPT")) return error;
    }
    this.#manifestBytes = change.manifestBytes;
    return undefined;
  }

  /** Returns the numbers of the tables and of the links, unless the MANIFEST is unchanged. */
  async #readChange(): Promise<{ live: Set<number>; linked: Set<number>; manifestBytes: number } | undefined> {
    this.#manifest ??= await currentManifest(this.#directory, new Set(await namesIn(this.#directory)));
    const manifest = this.#manifest;
    if (manifest === undefined) return undefined;
    const { size: manifestBytes } = await guarded("stat", manifest, () => stat(manifest));
    if (manifestBytes === this.#manifestBytes) return undefined;
    return { live: new Set((await liveTables(manifest)).keys()), linked: await this.#linked(), manifestBytes };
  }

  async #linked(): Promise<Set<number>> {
    const names = await namesIn(this.#directory);
    return new Set(names.flatMap((name) => LINK.exec(name)?.[1] ?? []).map(Number));
  }

  async #remove(number: number): Promise<void> {
    const path = this.#pathOf(number);
    await ifPossible(guarded("unlink", path, () => unlink(path)));
  }

  #pathOf(number: number): string {
    return join(this.#directory, fileNameOf(number, "link"));
  }
}

function asResult(error: unknown): RingtideError {
  if (error instanceof RingtideError) return error;
  throw error;
}

/**
 * The store must work without links: its disk may be full or have none, and Windows refuses to remove a file that LevelDB
 * has open. The next change of its tables repeats the step. A failing disk is reported by the store's own calls.
 */
async function ifPossible<T>(step: Promise<T>): Promise<T | undefined> {
  const result = await step.catch(asResult);
  return result instanceof RingtideError ? undefined : result;
}
