import { type GroupNumber, groupName } from "@ringtide/common";
import type { SimLogLine } from "../ports/sim-logger.ts";
import type { SimNode } from "./sim-node.ts";

const DAMAGED: readonly string[] = ["part of the log is damaged or missing", "entries are missing from the log"];
const RECOVERED = "replica has caught up and may vote";

/**
 * Tracks the replicas whose log is marked as damaged on disk. A replica that has caught up votes before it clears the
 * mark, so a crash in between takes its vote away again.
 */
export class DamagedLogs {
  readonly #marked = new Set<string>();

  look({ process, message, fields }: SimLogLine): void {
    if (message === RECOVERED) this.#marked.delete(`${process} ${fields["group"]}`);
    else if (DAMAGED.includes(message))
      for (const group of fields["groups"] as readonly string[]) this.#marked.add(`${process} ${group}`);
  }

  has({ name }: SimNode, group: GroupNumber): boolean {
    return this.#marked.has(`${name} ${groupName(group)}`);
  }
}
