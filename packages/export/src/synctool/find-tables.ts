import { hasCode, type Logger } from "@ringtide/common";
import { DeltaTable, type TableOptions } from "@ringtide/delta";
import { storageGroupIn, type TableOwner } from "../table/owner.ts";

/** Errors to expect from the tables of other tasks and programs, which this task need not be able to read. */
const OF_OTHERS = ["UNSUPPORTED", "DISK_CORRUPT", "DISK_NOT_FOUND", "DISK_DENIED", "NO_PERMISSION"] as const;

/** Returns the storage group of the table in a directory, or undefined unless the table belongs to this owner. */
export async function storageGroupAt(
  options: TableOptions & { readonly logger: Logger },
  owner: Omit<TableOwner, "storageGroup">,
): Promise<string | undefined> {
  try {
    return storageGroupIn((await DeltaTable.open(options)).state.metaData, owner);
  } catch (error) {
    if (!hasCode(error, ...OF_OTHERS)) throw error;
    const table = `${options.store.url}/${options.folder}`;
    options.logger.warn("skipping a table in the destination that cannot be read", { table, reason: error.message });
    return undefined;
  }
}
