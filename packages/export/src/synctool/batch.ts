import { RingtideError } from "@ringtide/common";
import type { ChangeFeedPosition, Slots } from "@ringtide/proto";
import type { Entry, SlotBatchEnd } from "../packs.ts";
import { isSeriesTable } from "../series-table.ts";
import type { Changes } from "../table/changes.ts";
import type { TableExport } from "../table/table-export.ts";
import { type Reached, rowCounterOf, slotsWithin, transactionsOf } from "./feed-positions.ts";
import type { Tables } from "./tables.ts";

/** Identifies the slots and the feed position that a slot batch covers. */
interface SlotBatch {
  readonly group: number;
  /** All slots of the group. */
  readonly slots: Slots;
  readonly fromSlot: number;
  readonly feedPosition: ChangeFeedPosition;
}

interface Planned {
  readonly changes: Changes;
  /** The table has the properties of series, whose changes are not counted. */
  readonly isOfSeries: boolean;
  readonly reached: Reached[];
  /** The number of new rows per group. */
  readonly rows: Map<number, number>;
}

/** Combines the slot batches of several groups into one commit per table, to avoid many small files. */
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

  /** Adds a slot batch entirely or not at all. */
  async take(entries: AsyncIterable<Entry>, slotBatch: SlotBatch): Promise<SlotBatchEnd> {
    /** The number of new rows per table. */
    const touched = new Map<Planned, number>();
    try {
      for await (const entry of entries) {
        if (entry.kind === "end") {
          const runs = slotsWithin(slotBatch.slots, slotBatch.fromSlot, entry.untilSlot);
          for (const [{ changes, reached, rows }, added] of touched) {
            changes.keep();
            if (added > 0) rows.set(slotBatch.group, (rows.get(slotBatch.group) ?? 0) + added);
            reached.push(...runs.map(([from, to]) => ({ from, to, feedPosition: slotBatch.feedPosition })));
          }
          return entry;
        }
        const name = await this.#tables.layout.tableFor(entry);
        // A split table records the position too, because the collector skips only the slots that this table has.
        const addressed = await this.#plannedFor(entry.table);
        touched.set(addressed, touched.get(addressed) ?? 0);
        if (name === undefined) continue;
        const planned = name === entry.table ? addressed : await this.#plannedFor(name);
        const before = touched.get(planned) ?? 0;
        touched.set(planned, before);
        if (entry.kind === "deletion") planned.changes.addDeletion(entry);
        else {
          const added = await planned.changes.addRows(entry.device, entry.measurements, entry.block, entry.meanings);
          if (!planned.isOfSeries) touched.set(planned, before + added);
        }
      }
      throw new RingtideError("INTERNAL", "a slot batch has no end entry");
    } finally {
      for (const { changes } of touched.keys()) changes.undo();
    }
  }

  async #plannedFor(name: string): Promise<Planned> {
    const table = await this.#tables.of(name);
    const known = this.#planned.get(table);
    if (known !== undefined) return known;
    const planned: Planned = {
      changes: await table.begin(),
      isOfSeries: isSeriesTable(name),
      reached: [],
      rows: new Map(),
    };
    this.#planned.set(table, planned);
    return planned;
  }

  /** Registers a callback for when the next `commit` has succeeded on every table. */
  afterCommit(act: () => void): void {
    this.#afterwards.push(act);
  }

  /**
   * Commits to a table even if its files do not change. Otherwise a SyncTool that was suspended could still commit rows
   * of which this one has seen only the deletion.
   */
  async commit(): Promise<void> {
    // The position of a split table covers the tables of its measurements, so they must commit first.
    const ordered = Array.from(this.#planned).sort(([a], [b]) => Number(a.isSplit) - Number(b.isSplit));
    for (const [table, { changes, isOfSeries, reached, rows }] of ordered) {
      const progress = reached.flatMap((one) => transactionsOf(this.#feed, one));
      for (const [group, added] of rows) {
        const appId = rowCounterOf(this.#feed, group);
        progress.push({ appId, version: (table.transactions.get(appId) ?? 0) + added });
      }
      if (reached.length === 0) continue;
      const deletedValues = await table.commit(changes, progress);
      if (!isOfSeries) this.#tables.deletedValues += deletedValues;
    }
    const acts = this.#afterwards;
    await this.clear();
    for (const act of acts) act();
  }

  /** Discards the batch and its temporary files. It must always be called. */
  async clear(): Promise<void> {
    const all = Array.from(this.#planned.values());
    this.#planned.clear();
    this.#afterwards = [];
    for (const { changes } of all) await changes.close();
  }
}
