import type { DeviceBlock } from "@ringtide/engine";
import type { Deletion } from "./deletions.ts";
import type { Spool } from "./spool.ts";

/** The new rows and deletions for one commit of a table. */
export class Changes {
  readonly spool: Spool;
  readonly #deletions: Deletion[] = [];
  #keptDeletions = 0;

  constructor(spool: Spool) {
    this.spool = spool;
  }

  get sizeBytes(): number {
    return this.spool.sizeBytes;
  }

  /** Keyed by device. */
  get deletions(): ReadonlyMap<string, readonly Deletion[]> {
    return Map.groupBy(this.#deletions, ({ device }) => device);
  }

  /** Adds an encoded block of a device, whose rows override the table's. Returns the number of rows. */
  addRows(
    device: string,
    measurements: readonly string[],
    block: Uint8Array,
    meanings?: DeviceBlock["meanings"],
  ): Promise<number> {
    return this.spool.add({ device, measurements, block, meanings });
  }

  /** A deletion applies only to rows that are already in the table. */
  addDeletion({ device, measurements, from, to }: Deletion): void {
    this.#deletions.push({ device, measurements, from, to });
  }

  /** Sets a savepoint for `undo`. */
  keep(): void {
    this.spool.keep();
    this.#keptDeletions = this.#deletions.length;
  }

  /** Drops everything added since `keep`. */
  undo(): void {
    this.spool.undo();
    this.#deletions.length = this.#keptDeletions;
  }

  /** Removes the spool file. It must always be called. */
  close(): Promise<void> {
    return this.spool.close();
  }
}
