import { RingtideError } from "@ringtide/common";
import type { CopyBorder, Slots } from "@ringtide/proto";
import type { Entry, PortionEnd } from "../packs.ts";
import { isSeriesTable } from "../series-table.ts";
import type { Changes } from "../table/changes.ts";
import type { TableExport } from "../table/table-export.ts";
import { type Reached, slotsWithin, transactionsOf } from "./borders.ts";
import type { Tables } from "./tables.ts";

/** Where a portion lies. */
interface Portion {
  /** Of its group. */
  readonly slots: Slots;
  readonly fromSlot: number;
  readonly border: CopyBorder;
}

interface Planned {
  readonly changes: Changes;
  readonly reached: Reached[];
}

/** Portions of several groups that become one commit of each table. A commit for each group would make many small files. */
export class Batch {
  readonly #tables: Tables;
  readonly #feed: number;
  readonly #planned = new Map<TableExport, Planned>();
  #afterwards: (() => void)[] = [];

  constructor(tables: Tables, feed: number) {
    this.#tables = tables;
    this.#feed = feed;
  }

  get sizeBytes(): number {
    return this.#planned.values().reduce((bytes, { changes }) => bytes + changes.sizeBytes, 0);
  }

  /** Takes a portion wholly, or not at all. */
  async take(entries: AsyncIterable<Entry>, portion: Portion): Promise<PortionEnd & { readonly rows: number }> {
    const touched = new Set<Planned>();
    let rows = 0;
    try {
      for await (const entry of entries) {
        if (entry.kind === "end") {
          const runs = slotsWithin(portion.slots, portion.fromSlot, entry.untilSlot);
          for (const { changes, reached } of touched) {
            changes.keep();
            reached.push(...runs.map(([from, to]) => ({ from, to, border: portion.border })));
          }
          return { ...entry, rows };
        }
        const planned = await this.#plannedFor(await this.#tables.of(entry.table));
        touched.add(planned);
        if (entry.kind === "deletion") planned.changes.addDeletion(entry);
        else {
          const added = await planned.changes.addRows(entry.device, entry.measurements, entry.block, entry.meanings);
          if (!isSeriesTable(entry.table)) rows += added;
        }
      }
      throw new RingtideError("INTERNAL", "a portion without an end");
    } finally {
      for (const { changes } of touched) changes.undo();
    }
  }

  async #plannedFor(table: TableExport): Promise<Planned> {
    const planned = this.#planned.get(table) ?? { changes: await table.begin(), reached: [] };
    this.#planned.set(table, planned);
    return planned;
  }

  /** Has the next `commit` call this once every table has its part. */
  afterCommit(act: () => void): void {
    this.#afterwards.push(act);
  }

  /**
   * A table also gets a commit when its files stay as they are. Else a SyncTool that has slept could commit rows of which this
   * one has only seen the deletion.
   */
  async commit(): Promise<void> {
    for (const [table, { changes, reached }] of this.#planned) {
      const progress = reached.flatMap((one) => transactionsOf(this.#feed, one));
      if (reached.length > 0) await table.commit(changes, progress);
    }
    const acts = this.#afterwards;
    await this.clear();
    for (const act of acts) act();
  }

  /** Call it in any case. */
  async clear(): Promise<void> {
    const all = Array.from(this.#planned.values());
    this.#planned.clear();
    this.#afterwards = [];
    for (const { changes } of all) await changes.close();
  }
}
