import type { DiskStore } from "../../ports/disk/disk-store.ts";
import type { SimLogLine } from "../../ports/sim-logger.ts";
import { Violation } from "./violation.ts";

/**
 * Checks that a node reports a damaged key-value store only on a damaged disk. A node rebuilds a store that is behind
 * its truncated log, which would otherwise hide a missing sync of the store.
 */
export function checkStore({ process, message, fields }: SimLogLine, disk: DiskStore): void {
  if (message === "the key-value store is damaged" && !disk.hasLostRecords)
    throw new Violation("no loss of a store without damage", `${process}: ${String(fields["reason"])}`);
}
