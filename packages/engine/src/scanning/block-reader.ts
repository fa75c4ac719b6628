/* Reads the blocks that devices have for themselves in a file. */

import {
  type BlockCursor,
  type Column,
  columnAs,
  EMPTY_STATISTICS,
  lacksTexts,
  statisticsAs,
  storedType,
} from "@ringtide/tsfile";
import type { ScannedSeries } from "../scans.ts";
import { deletionsOver, emptyColumns, filledRows } from "../sources/source.ts";
import type { DeviceIndexes, IndexEntry } from "./device-indexes.ts";
import { RangeReads, type ReadBuffer } from "./range-reads.ts";
import type { ScannedFile } from "./scanned-file.ts";
import type { SourcePass, Steps } from "./source-pass.ts";

/** The encoded blocks that are read at a time. */
const BODY_BYTES = 1024 * 1024;
/** A device that needs more memory at once is read by itself. That then adds little, and keeps memory bounded. */
export const MAX_DEVICE_BYTES = 1024 * 1024;
/** A block with this many values is a batch by itself, because copying it would cost more. */
const LONG_BLOCK_VALUES = 512;
const VALUE_BYTES = 8;

interface BlockPlan {
  /** Its position in the device's index. */
  readonly nth: number;
  /** `skip` is for a block that the request's block filter rejects. */
  readonly action: "skip" | "statistics" | "decode";
  /** The column of each series that is read, or -1. */
  readonly columns: readonly number[];
  readonly bodyOffset: number;
  /** Up to the end of the last requested column. */
  readonly bodyBytes: number;
}

interface DevicePlan {
  readonly at: number;
  readonly entry: IndexEntry;
  readonly blocks: readonly BlockPlan[];
}

export class BlockReader {
  readonly #pass: SourcePass;
  readonly #file: ScannedFile;
  readonly #indexes: DeviceIndexes;
  readonly #bodies: RangeReads;
  #plans: DevicePlan[] = [];

  constructor(pass: SourcePass, file: ScannedFile, indexes: DeviceIndexes, buffer: ReadBuffer) {
    this.#pass = pass;
    this.#file = file;
    this.#indexes = indexes;
    this.#bodies = new RangeReads(file, pass.request, buffer);
  }

  /** The gaps count too: once they reach their limit, each further device would take a read of its own. */
  get isFull(): boolean {
    return this.#bodies.sizeBytes >= BODY_BYTES;
  }

  /** Returns false if the device must be read by itself: it has too much data, or blocks of different series overlap. */
  add(at: number, entry: IndexEntry): boolean {
    let blocks: BlockPlan[] | undefined;
    try {
      blocks = this.#plan(at, this.#indexes.cursorAt(entry));
    } catch (error) {
      throw this.#file.failureOf(error);
    }
    if (blocks === undefined) return false;
    for (const { action, bodyOffset, bodyBytes } of blocks)
      if (action === "decode") this.#bodies.add(bodyOffset, bodyBytes);
    if (blocks.length > 0) this.#plans.push({ at, entry, blocks });
    return true;
  }

  #plan(at: number, cursor: BlockCursor): BlockPlan[] | undefined {
    const pass = this.#pass;
    const blocks: BlockPlan[] = [];
    let bytes = 0;
    let endBase: bigint | undefined;
    let end = 0;
    for (let nth = 0; cursor.next(); nth++) {
      const { base, firstTime, lastTime, rows, bodyOffset } = cursor;
      pass.moveTo(base);
      if (!pass.overlaps(at, firstTime, lastTime)) continue;
      const columns = pass.needsOnlyTimes ? [] : this.#columnsOf(at, cursor);
      // The first column begins where the times end.
      let bodyBytes = pass.needsOnlyTimes ? cursor.endOf(0) : -1;
      let decodedBytes = rows * VALUE_BYTES * (columns.length + 1);
      for (const column of columns) {
        if (column < 0) continue;
        bodyBytes = Math.max(bodyBytes, cursor.endOf(column));
        decodedBytes += cursor.textBytes(column);
      }
      if (bodyBytes < 0) continue;
      const isInOrder = endBase === undefined || base > endBase || (base === endBase && firstTime > end);
      if (!isInOrder && !pass.needsOnlyTimes) return undefined;
      endBase = base;
      end = lastTime;
      const action = this.#actionFor(at, cursor, columns);
      if (action === "decode") bytes += bodyBytes + decodedBytes;
      if (bytes > MAX_DEVICE_BYTES) return undefined;
      blocks.push({ nth, action, columns, bodyOffset, bodyBytes });
    }
    return blocks;
  }

  /** Leaves out the optional series if the first one has all rows of the block. */
  #columnsOf(at: number, cursor: BlockCursor): number[] {
    const { selection, hidden } = this.#pass;
    const { series, types } = selection.shapeAt(at);
    const columns: number[] = [];
    for (let i = 0, column = -1; i < series.length; i++) {
      const first = columns[0] ?? -1;
      if (
        i === types.length &&
        first >= 0 &&
        cursor.count(first) === cursor.rows &&
        hidden.deletionsOf(at).length === 0
      )
        break;
      column = cursor.columnOf(selection.seriesId(at, i), column + 1);
      columns.push(column);
    }
    return columns;
  }

  #actionFor(at: number, cursor: BlockCursor, columns: readonly number[]): BlockPlan["action"] {
    const pass = this.#pass;
    const { selection } = pass;
    const { needsBlock, statistics } = pass.request;
    const { series } = selection.shapeAt(at);
    const device = selection.requested[at] as number;
    const { base, firstTime, lastTime } = cursor;
    const statisticsOf = (i: number) => {
      const column = columns[i] ?? cursor.columnOf(selection.seriesId(at, i), i);
      return column < 0 ? EMPTY_STATISTICS : statisticsAs(cursor.statistics(column), (series[i] as ScannedSeries).type);
    };
    if (needsBlock?.(device, statisticsOf) === false) return "skip";
    if (statistics === undefined || firstTime < pass.lowOf(at) || lastTime > pass.high) return "decode";
    if (cursor.mayLackTexts && series.some((_, i) => lacksTexts(statisticsOf(i)))) return "decode";
    if (!statistics.isOneWindow && !statistics.takesSpan(base, firstTime, lastTime)) return "decode";
    if (!series.every((_, i) => statistics.takesSeries(device, i))) return "decode";
    if (statistics.countsRows === true && statisticsOf(0).count < cursor.rows) return "decode";
    const deletions = pass.hidden.deletionsOf(at);
    if (deletions.length === 0) return "statistics";
    const { index } = this.#file.record;
    const touching = deletionsOver(deletions, index, base + BigInt(firstTime), base + BigInt(lastTime));
    return touching.length === 0 ? "statistics" : "decode";
  }

  /** Reads the devices that were added. */
  *read(): Steps {
    const pass = this.#pass;
    const bodies = this.#bodies;
    const plans = this.#plans;
    const isDescending = pass.request.descending === true;
    if (bodies.wantedBytes > 0) yield bodies.load();
    this.#indexes.useBodies(bodies.bytes);
    let body = 0;
    for (const { at, entry, blocks } of plans) {
      const placed = blocks.map((block) => ({
        block,
        bodyAt: block.action === "decode" ? bodies.positionOf(body++) : -1,
      }));
      let cursor: BlockCursor | undefined;
      let nth = -1;
      for (const { block, bodyAt } of isDescending ? placed.reverse() : placed) {
        if (pass.isRead[at] === 0) break;
        // A cursor only moves forward, and each collected batch is reversed by itself.
        if (cursor === undefined || isDescending) {
          if (cursor !== undefined) yield* pass.takeCollected();
          cursor = this.#indexes.cursorAt(entry);
          nth = -1;
        }
        for (; nth < block.nth; nth++) cursor.next();
        yield* this.#readBlock(at, cursor, block, bodyAt);
      }
      yield;
    }
    this.#plans = [];
    bodies.clear();
  }

  *#readBlock(at: number, cursor: BlockCursor, { action, columns }: BlockPlan, bodyAt: number): Steps {
    const pass = this.#pass;
    const { rows } = cursor;
    if (pass.request.blocks !== undefined)
      pass.countBlock(this.#file, columns.filter((column) => column >= 0).length, rows, action === "decode");
    if (action === "statistics") this.#addStatistics(at, cursor, columns);
    if (action === "decode") {
      const batch = this.#decode(at, cursor, columns, bodyAt);
      const filled = pass.needsOnlyTimes ? undefined : filledRows(batch);
      pass.moveTo(cursor.base);
      pass.addRows(at, { index: this.#file.record.index, times: batch.times, filled, all: () => batch }, 0, rows);
      const { runs } = pass;
      const isLong =
        runs.count === 1 && ((runs.to[0] as number) - (runs.from[0] as number)) * columns.length >= LONG_BLOCK_VALUES;
      if (isLong) {
        // Collected rows may be earlier rows of the same device.
        yield* pass.takeCollected();
        yield pass.takeRun(at, batch);
      } else pass.collect(at, batch, runs);
    }
    if (pass.isFull) yield* pass.takeCollected();
  }

  #addStatistics(at: number, cursor: BlockCursor, columns: readonly number[]): void {
    const { selection } = this.#pass;
    const device = selection.requested[at] as number;
    for (const [series, column] of columns.entries()) {
      if (column < 0 || cursor.count(column) === 0) continue;
      const { type } = selection.shapeAt(at).series[series] as ScannedSeries;
      this.#pass.addStatistics({
        device,
        series,
        base: cursor.base,
        statistics: statisticsAs(cursor.statistics(column), type),
      });
    }
  }

  #decode(at: number, cursor: BlockCursor, places: readonly number[], bodyAt: number) {
    const { series } = this.#pass.selection.shapeAt(at);
    const { rows } = cursor;
    const allocate = this.#pass.beginSource();
    const emptyOf = emptyColumns(rows);
    try {
      const columns = places.map((place, i): Column => {
        const type = storedType((series[i] as ScannedSeries).type);
        return place < 0 ? emptyOf(type) : columnAs(cursor.column(bodyAt, place, allocate), type);
      });
      return { rows, times: cursor.times(bodyAt, allocate), columns };
    } catch (error) {
      throw this.#file.failureOf(error);
    }
  }
}
