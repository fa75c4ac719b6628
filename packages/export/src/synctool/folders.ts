/* The directories of a task's tables in the destination. */

import { hasCode, murmur3, randomId } from "@ringtide/common";
import { ignoresCase } from "@ringtide/object-store";
import { seriesTableOf } from "../series-table.ts";
import type { TableOwner } from "../table/owner.ts";
import { TableExport, type TableExportOptions } from "../table/table-export.ts";

const MAX_FOLDER_LENGTH = 200;

/** Returns the usual directory of a storage group's table. No `..`, `/` or `%` from a user reaches the path. */
function usualFolderOf(storageGroup: string): string {
  return safePartOf(storageGroup) === storageGroup ? storageGroup : hashedFolderOf(storageGroup);
}

function hashedFolderOf(storageGroup: string): string {
  const hash = [0, 1].map((seed) => (murmur3(storageGroup, seed) >>> 0).toString(16).padStart(8, "0")).join("");
  return `${safePartOf(storageGroup)}-${hash}`;
}

function safePartOf(name: string): string {
  return name.replaceAll(/[^\w.-]/g, "_").slice(0, MAX_FOLDER_LENGTH);
}

/** Returns false if the directory's name shows that its table is neither above nor below the path. */
export function mayBeNear(folder: string, path: string): boolean {
  const name = folder.replace(/-[\da-f]{16}$/, "");
  return [path, seriesTableOf(path)].map(safePartOf).some((near) => name.startsWith(near) || near.startsWith(name));
}

/**
 * Chooses the directory of each table. On Windows and macOS, `root.Plant` and `root.plant` are one directory, so the
 * later table gets a hash suffix there. A destination that distinguishes case has the usual names.
 */
export class TableFolders {
  readonly #options: Omit<TableExportOptions, "folder" | "owner">;
  /** The storage groups whose usual directory is taken. */
  readonly #displaced = new Set<string>();
  /** The first storage group of each lower-case name. Its directory may not exist before its first commit. */
  readonly #firstUsers = new Map<string, string>();
  #ignoresCase: boolean | undefined;

  constructor(options: Omit<TableExportOptions, "folder" | "owner">) {
    this.#options = options;
  }

  folderOf(storageGroup: string): string {
    return this.#displaced.has(storageGroup) ? hashedFolderOf(storageGroup) : usualFolderOf(storageGroup);
  }

  /** Records an existing table. Returns false for a copy of a table under another name, which is not the task's. */
  adopt(storageGroup: string, folder: string): boolean {
    if (folder === this.folderOf(storageGroup)) return true;
    if (folder !== hashedFolderOf(storageGroup)) return false;
    this.#displaced.add(storageGroup);
    return true;
  }

  async open(owner: TableOwner): Promise<TableExport> {
    const { storageGroup } = owner;
    const folder = this.folderOf(storageGroup);
    if (folder !== storageGroup) return TableExport.open({ ...this.#options, folder, owner });
    const table = await this.#openUnlessTaken(owner);
    if (table !== undefined) return table;
    this.#displaced.add(storageGroup);
    this.#options.logger.info("the destination ignores case, so a table's directory has a suffix", {
      table: storageGroup,
      directory: this.folderOf(storageGroup),
    });
    return this.open(owner);
  }

  /** Returns undefined if the usual directory belongs to a table whose name differs only in case. */
  async #openUnlessTaken(owner: TableOwner): Promise<TableExport | undefined> {
    const { storageGroup } = owner;
    const key = storageGroup.toLowerCase();
    const isTwin = (other: unknown) =>
      typeof other === "string" && other !== storageGroup && other.toLowerCase() === key;
    let table: TableExport;
    try {
      table = await TableExport.open({ ...this.#options, folder: storageGroup, owner });
    } catch (error) {
      if (hasCode(error, "EXPORT_REFUSED") && isTwin(error.details["holder"])) return undefined;
      throw error;
    }
    if (table.version < 0 && isTwin(this.#firstUsers.get(key))) {
      this.#ignoresCase ??= await ignoresCase(this.#options.store, randomId(this.#options.random).toString(36));
      return this.#ignoresCase ? undefined : table;
    }
    this.#firstUsers.set(key, storageGroup);
    return table;
  }
}
