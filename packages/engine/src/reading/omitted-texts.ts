import { assert } from "@ringtide/common";
import { columnAt, lacksTexts, type Value, valueAt } from "@ringtide/tsfile";
import type { StatisticsBatch, StatisticsEntry, StatisticsUse } from "../scans.ts";
import { mergeSources } from "../sources/merge.ts";
import type { Wanted } from "../sources/source.ts";
import { BATCH_STATISTICS, type DeviceRead } from "./device-read.ts";
import { blocksIn, erasOf } from "./eras.ts";

/**
 * Statistics omit long first and last texts. This holds such entries back until a device has been read, and then reads
 * only the texts that can be the first or the last of a window.
 */
export class OmittedTexts {
  readonly #read: DeviceRead;
  readonly #use: StatisticsUse;
  readonly #held: StatisticsEntry[] = [];

  constructor(read: DeviceRead, use: StatisticsUse) {
    this.#read = read;
    this.#use = use;
  }

  get isEmpty(): boolean {
    return this.#held.length === 0;
  }

  /** Returns the entries that can be passed on now. */
  holdBack(entries: readonly StatisticsEntry[]): readonly StatisticsEntry[] {
    if (!entries.some(isIncomplete) || this.#use.needsValues?.() === false) return entries;
    for (const entry of entries) if (isIncomplete(entry)) this.#held.push(entry);
    return entries.filter((entry) => !isIncomplete(entry));
  }

  /** Yields the entries that were held back. A batch ends with an entry for which a text was read. */
  async *complete(): AsyncGenerator<StatisticsBatch> {
    const entries: StatisticsEntry[] = [];
    for (const group of Map.groupBy(this.#held, ({ series, base }) => `${series} ${base}`).values()) {
      group.sort((a, b) => a.statistics.firstTime - b.statistics.firstTime);
      for (const [i, entry] of group.entries()) {
        let { first, last } = entry.statistics;
        if (!this.#shareWindows(group[i - 1], entry)) first ??= await this.#valueAt(entry, entry.statistics.firstTime);
        if (!this.#shareWindows(entry, group[i + 1])) last ??= await this.#valueAt(entry, entry.statistics.lastTime);
        entries.push({ ...entry, statistics: { ...entry.statistics, first, last } });
        const hasRead = first !== entry.statistics.first || last !== entry.statistics.last;
        if (hasRead || entries.length === BATCH_STATISTICS) yield { kind: "statistics", entries: entries.splice(0) };
      }
    }
    if (entries.length > 0) yield { kind: "statistics", entries };
  }

  #shareWindows(earlier: StatisticsEntry | undefined, later: StatisticsEntry | undefined): boolean {
    if (earlier === undefined || later === undefined) return false;
    const use = this.#use;
    return use.isOneWindow || use.takesSpan(earlier.base, earlier.statistics.firstTime, later.statistics.lastTime);
  }

  /** Reads a point from the same state as the statistics. */
  async #valueAt({ series, base }: StatisticsEntry, offset: number): Promise<Value> {
    const { device, indexes, request, limits, pacer } = this.#read;
    const { deletions, inMemory } = device;
    const { blocks, signal } = request;
    if (pacer.isDue) await pacer.pace();
    signal.throwIfAborted();
    const wanted = [device.wanted[series] as Wanted];
    const range = { from: base + BigInt(offset), to: base + BigInt(offset) };
    const [era] = erasOf(blocksIn(indexes, range).concat(inMemory), wanted, range, false);
    assert(era !== undefined, "a source has the point that statistics name");
    const { targetRows } = limits;
    let value: Value | null = null;
    for await (const batch of mergeSources({ ...era, wanted, deletions, descending: false, targetRows, pacer, blocks }))
      value = valueAt(columnAt(batch, 0), 0);
    assert(value !== null, "the point that statistics name has a value");
    return value;
  }
}

function isIncomplete({ statistics }: StatisticsEntry): boolean {
  return lacksTexts(statistics);
}
