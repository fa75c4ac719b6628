import { type Disk, type DiskFile, type Precision, type Random, randomId } from "@ringtide/common";
import type { AddedFile } from "@ringtide/delta";
import { earlier, later } from "@ringtide/engine";
import type { ObjectStore } from "@ringtide/object-store";
import { RowWriter, type Values } from "@ringtide/parquet";
import { readAt } from "@ringtide/tsfile";
import type { TableColumns } from "./columns.ts";
import { type FileSpan, statsOf } from "./file-stats.ts";
import type { Rows } from "./rows.ts";
import { microsOf } from "./times.ts";

export interface FileWriterOptions {
  readonly disk: Disk;
  readonly workDirectory: string;
  readonly store: ObjectStore;
  /** The table's directory in the store. */
  readonly folder: string;
  readonly random: Random;
  readonly precision: Precision;
  readonly columns: TableColumns;
  readonly month: string;
  readonly prefix: string;
  readonly wallMs: () => number;
  readonly groupValues?: number;
}

/** A new file is started when the current one reaches this size. */
const FILE_BYTES = 128 * 1024 * 1024;

interface Open {
  readonly path: string;
  readonly file: DiskFile;
  readonly writer: RowWriter;
  span: FileSpan;
}

/** Writes rows, sorted by device and time, to new files of one month. They are invisible until a commit lists them. */
export class MonthWriter {
  readonly #options: FileWriterOptions;
  readonly #added: AddedFile[] = [];
  #open: Open | undefined;
  rows = 0;

  constructor(options: FileWriterOptions) {
    this.#options = options;
  }

  async add(device: string, { times, columns }: Rows): Promise<void> {
    const { precision, columns: tableColumns } = this.#options;
    const micros = times.map((time) => microsOf(time, precision));
    const [first, last] = [micros[0], micros.at(-1)];
    if (first === undefined || last === undefined) return;
    this.#open ??= await this.#begin({ firstDevice: device, lastDevice: device, firstMicros: first, lastMicros: last });
    const open = this.#open;
    const { firstDevice, firstMicros, lastMicros } = open.span;
    open.span = {
      ...{ firstDevice, lastDevice: device },
      firstMicros: earlier(first, firstMicros),
      lastMicros: later(last, lastMicros),
    };
    this.rows += times.length;
    const nothing: Values = times.map(() => null);
    const values = Array.from({ length: tableColumns.count }, (_, column) => columns.get(column) ?? nothing);
    const devices: Values = times.map(() => device);
    await open.writer.add(times.length, [devices, micros, ...(precision === "ns" ? [times] : []), ...values]);
    if (open.writer.sizeBytes >= FILE_BYTES) await this.#end();
  }

  /** Uploads the open file, and returns all files written. */
  async finish(): Promise<readonly AddedFile[]> {
    await this.#end();
    return this.#added;
  }

  /** Removes the unfinished file. */
  async drop(): Promise<void> {
    const open = this.#open;
    this.#open = undefined;
    await open?.file.close();
    if (open !== undefined) await this.#options.disk.unlink(open.path);
  }

  async #begin(span: FileSpan): Promise<Open> {
    const { disk, workDirectory, random, columns, groupValues } = this.#options;
    const path = `${workDirectory}/${randomId(random).toString(36)}.parquet`;
    const file = await disk.open(path, "create");
    let at = 0;
    const write = async (bytes: Uint8Array) => {
      await file.write([bytes], at);
      at += bytes.length;
    };
    return { path, file, writer: new RowWriter(columns.parquet, write, groupValues), span };
  }

  async #end(): Promise<void> {
    const open = this.#open;
    if (open === undefined) return;
    const { store, folder, month, prefix, random, wallMs } = this.#options;
    const { writer, file, path, span } = open;
    await writer.end();
    const size = await file.sizeBytes();
    const name = `${prefix}${randomId(random).toString(36)}${randomId(random).toString(36)}.parquet`;
    const key = `${folder}/${name}`;
    await store.put(key, { sizeBytes: size, read: (offset, length) => readAt(file, path, offset, length) });
    this.#added.push({
      ...{ path: name, partitionValues: { month }, size, dataChange: true },
      modificationTime: Math.floor(wallMs()),
      stats: statsOf(writer.rows, span),
    });
    await this.drop();
  }
}
