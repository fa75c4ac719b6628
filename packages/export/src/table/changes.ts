import type { DeviceBlock } from "@ringtide/engine";
import type { Deletion } from "./deletions.ts";
import type { Spool } from "./spool.ts";

/** What happened in ranges of the cluster's logs, for one commit of a table. */
export class Changes {
  readonly spool: Spool;
  readonly #deletions: Deletion[] = [];
  #keptDeletions = 0;

  constructor(spool: Spool) {
    this.spool = spool;
  }

  /** Of the blocks. */
  get sizeBytes(): number {
    return this.spool.sizeBytes;
  }

  /** By device. */
  get deletions(): ReadonlyMap<string, readonly Deletion[]> {
    return Map.groupBy(this.#deletions, ({ device }) => device);
  }

  /** Takes an encoded block with the newest rows of a device. Returns their number. */
  addRows(
    device: string,
    measurements: readonly string[],
    block: Uint8Array,
    meanings?: DeviceBlock["meanings"],
  ): Promise<number> {
    return this.spool.add({ device, measurements, block, meanings });
  }

  /** Concerns only what the table has. */
  addDeletion({ device, measurements, from, to }: Deletion): void {
    this.#deletions.push({ device, measurements, from, to });
  }

  /** What was added so far stays. */
  keep(): void {
    this.spool.keep();
    this.#keptDeletions = this.#deletions.length;
  }

  /** Drops what was added since `keep`. */
  undo(): void {
    this.spool.undo();
    this.#deletions.length = this.#keptDeletions;
  }

  /** Call it in any case. */
  close(): Promise<void> {
    return this.spool.close();
  }
}
