import type { Disk, DiskFile, Precision } from "@ringtide/common";
import type { DeviceBlock } from "@ringtide/engine";
import { blockBatch, type ColumnBatch, readAt, timeAt } from "@ringtide/tsfile";
import type { TableColumns } from "./columns.ts";
import { type Rows, rowAt, sliceRows, withoutEmptyRows } from "./rows.ts";
import { type Month, monthOf } from "./times.ts";

/** The location and time range of a block in the spool file. */
interface SpooledBlock {
  readonly offset: number;
  readonly length: number;
  readonly first: bigint;
  readonly last: bigint;
  /** The table's column number for each column of the block. */
  readonly columns: readonly number[];
}

/** Blocks of one device with the same columns and disjoint times. */
interface Strand {
  readonly key: string;
  readonly columns: ReadonlySet<number>;
  readonly blocks: SpooledBlock[];
  first: bigint;
  last: bigint;
}

/**
 * Buffers a commit's new rows in a file, in arrival order. Only an index is in memory, through which the rows can be
 * read by month and device.
 */
export class Spool {
  readonly #path: string;
  readonly #disk: Disk;
  readonly #file: DiskFile;
  readonly #devices = new Map<string, SpooledBlock[]>();
  readonly #columns: TableColumns;
  readonly #months = new Map<string, Month>();
  readonly #precision: Precision;
  #sizeBytes = 0;
  #kept = { sizeBytes: 0, rowsLeftOut: 0 };
  /** The number of rows whose times a table cannot store. */
  rowsLeftOut = 0;

  private constructor(path: string, disk: Disk, file: DiskFile, columns: TableColumns, precision: Precision) {
    this.#path = path;
    this.#disk = disk;
    this.#file = file;
    this.#columns = columns;
    this.#precision = precision;
  }

  static async create(path: string, disk: Disk, columns: TableColumns, precision: Precision): Promise<Spool> {
    await disk.unlink(path);
    return new Spool(path, disk, await disk.open(path, "create"), columns, precision);
  }

  get months(): readonly Month[] {
    return Array.from(this.#months.values());
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Sets a savepoint for `undo`. */
  keep(): void {
    this.#kept = { sizeBytes: this.#sizeBytes, rowsLeftOut: this.rowsLeftOut };
  }

  /** Drops everything added since `keep`. */
  undo(): void {
    const { sizeBytes, rowsLeftOut } = this.#kept;
    if (sizeBytes === this.#sizeBytes) return;
    [this.#sizeBytes, this.rowsLeftOut] = [sizeBytes, rowsLeftOut];
    for (const [device, blocks] of this.#devices)
      this.#devices.set(
        device,
        blocks.filter(({ offset }) => offset < sizeBytes),
      );
  }

  /** Adds an encoded block of a device. Returns the number of rows. */
  async add({ device, measurements, block, meanings }: DeviceBlock): Promise<number> {
    const batch = blockBatch(block);
    const { times, rows } = batch;
    if (times === undefined || rows === 0) return 0;
    const columns = batch.columns.map((column, i) =>
      this.#columns.numberOf(measurements[i] ?? "", this.#columns.typeFor(column, meanings?.[i])),
    );
    const [first, last] = [timeAt(times, 0), timeAt(times, rows - 1)];
    this.#noteMonths(batch, first, last);
    const blocks = this.#devices.get(device) ?? [];
    blocks.push({ offset: this.#sizeBytes, length: block.length, first, last, columns });
    this.#devices.set(device, blocks);
    this.#sizeBytes += block.length;
    await this.#file.write([block], this.#sizeBytes - block.length);
    return rows;
  }

  #noteMonths({ times, rows }: ColumnBatch, first: bigint, last: bigint): void {
    for (let row = 0; times !== undefined && row < rows; ) {
      const time = row === 0 ? first : timeAt(times, row);
      const month = monthOf(time, this.#precision);
      if (month === undefined) {
        this.rowsLeftOut++;
        row++;
        continue;
      }
      this.#months.set(month.name, month);
      if (last < month.to) return;
      while (row < rows && timeAt(times, row) < month.to) row++;
    }
  }

  /** Returns the devices with a block that overlaps the times [from, to). */
  devicesIn({ from, to }: Pick<Month, "from" | "to">): readonly string[] {
    const has = (blocks: readonly SpooledBlock[]) => blocks.some(({ first, last }) => first < to && last >= from);
    return Array.from(this.#devices).flatMap(([device, blocks]) => (has(blocks) ? [device] : []));
  }

  /**
   * Returns time-sorted sources for `mergeSources`, usually one per set of columns. Of two values for one point, the one
   * that was added first wins.
   */
  sourcesOf(device: string, span: Pick<Month, "from" | "to">): readonly AsyncGenerator<Rows, undefined>[] {
    const strands: Strand[] = [];
    for (const block of this.#devices.get(device) ?? []) {
      if (block.first >= span.to || block.last < span.from) continue;
      const key = block.columns.join();
      const strand = strands.findLast((other) => other.key === key || this.#overlaps(other, block));
      if (strand === undefined || this.#overlaps(strand, block)) {
        strands.push({ key, columns: new Set(block.columns), blocks: [block], first: block.first, last: block.last });
        continue;
      }
      strand.blocks.push(block);
      if (block.first < strand.first) strand.first = block.first;
      if (block.last > strand.last) strand.last = block.last;
    }
    return strands.reverse().map(({ blocks }) =>
      this.#rowsOf(
        blocks.sort((a, b) => (a.first < b.first ? -1 : 1)),
        span,
      ),
    );
  }

  #overlaps(strand: Strand, { first, last, columns }: SpooledBlock): boolean {
    if (first > strand.last || last < strand.first) return false;
    const isShared = (column: number): boolean => strand.columns.has(column);
    return columns.some((column) => isShared(column) || this.#columns.siblings.get(column)?.some(isShared));
  }

  async *#rowsOf(
    blocks: readonly SpooledBlock[],
    { from, to }: Pick<Month, "from" | "to">,
  ): AsyncGenerator<Rows, undefined> {
    for (const { offset, length, columns } of blocks) {
      const batch = blockBatch(await readAt(this.#file, this.#path, offset, length));
      const { times } = batch;
      if (times === undefined) continue;
      const ticks = Array.from({ length: batch.rows }, (_, row) => timeAt(times, row));
      const values = batch.columns.map((one, i) => {
        const column = columns[i] ?? 0;
        return [column, this.#columns.valuesFor(column, one)] as const;
      });
      const rows = { times: ticks, columns: new Map(values) };
      const within = sliceRows(rows, rowAt(ticks, from), rowAt(ticks, to));
      // The task may export only some of the block's series, which can leave empty rows.
      yield batch.columns.some(({ present }) => present === undefined) ? within : withoutEmptyRows(within);
    }
    return undefined;
  }

  async close(): Promise<void> {
    await this.#file.close();
    await this.#disk.unlink(this.#path);
  }
}
