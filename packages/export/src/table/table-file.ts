import { type Precision, RingtideError } from "@ringtide/common";
import type { AddedFile } from "@ringtide/delta";
import { type FileBytes, type RowGroup, RowReader, type Values } from "@ringtide/parquet";
import { DEVICE, type TableColumns, TIME, TIME_NS } from "./columns.ts";
import type { Rows } from "./rows.ts";
import { ticksAt } from "./times.ts";

/** A file is not sorted. Release 0.3.0 assumed that other engines' files were, and copied their row order. */
export class UnsortedFile extends RingtideError {
  readonly file: AddedFile;

  constructor(file: AddedFile) {
    super("DISK_CORRUPT", `the rows of ${file.path} are not sorted by time`);
    this.file = file;
  }
}

/** Consecutive rows of one device in a row group. */
interface Run {
  readonly group: RowGroup;
  /** Relative to the start of the row group. */
  readonly from: number;
  readonly to: number;
}

/**
 * Reads a file that Ringtide wrote, in order to rewrite its rows. It keeps an index of the devices and one row group in
 * memory, so read the devices in order. Throws `UnsortedFile` if a device's times do not ascend.
 */
export class TableFile {
  readonly file: AddedFile;
  readonly #reader: RowReader;
  readonly #precision: Precision;
  readonly #runs = new Map<string, Run[]>();
  #group: RowGroup | undefined;
  readonly #columns = new Map<string, Values>();

  private constructor(file: AddedFile, reader: RowReader, precision: Precision) {
    this.file = file;
    this.#reader = reader;
    this.#precision = precision;
  }

  static async open(file: AddedFile, bytes: FileBytes, precision: Precision): Promise<TableFile> {
    const opened = new TableFile(file, await RowReader.open(bytes, file.path), precision);
    for (const group of opened.#reader.groups) {
      const devices = (await opened.#read(group, DEVICE)) as readonly string[];
      for (let from = 0, to = 1; from < devices.length; from = to, to++) {
        const device = devices[from] ?? "";
        while (devices[to] === device) to++;
        const runs = opened.#runs.get(device) ?? [];
        runs.push({ group, from, to });
        opened.#runs.set(device, runs);
      }
    }
    return opened;
  }

  get rows(): number {
    return this.#reader.groups.at(-1)?.to ?? 0;
  }

  get devices(): readonly string[] {
    return Array.from(this.#runs.keys());
  }

  /** Yields a device's times, one row group at a time. */
  async *timesOf(device: string): AsyncGenerator<readonly bigint[]> {
    for await (const { times } of this.#runsOf(device)) yield times;
  }

  async *rowsOf(device: string, columns: TableColumns): AsyncGenerator<Rows, undefined> {
    for await (const { run, times } of this.#runsOf(device)) {
      const values = new Map<number, Values>();
      for (let column = 0; column < columns.count; column++) {
        const name = columns.nameOf(column);
        if (this.#reader.columns.has(name))
          values.set(column, (await this.#read(run.group, name)).slice(run.from, run.to));
      }
      yield { times, columns: values };
    }
    return undefined;
  }

  async *#runsOf(device: string): AsyncGenerator<{ readonly run: Run; readonly times: readonly bigint[] }> {
    let last: bigint | undefined;
    for (const run of this.#runs.get(device) ?? []) {
      const times = await this.#timesIn(run);
      for (const time of times) {
        if (last !== undefined && time <= last) throw new UnsortedFile(this.file);
        last = time;
      }
      yield { run, times };
    }
  }

  async #timesIn({ group, from, to }: Run): Promise<readonly bigint[]> {
    const precision = this.#precision;
    const column = await this.#read(group, precision === "ns" ? TIME_NS : TIME);
    const times = column.slice(from, to) as readonly bigint[];
    return precision === "ns" ? times : times.map((time) => ticksAt(time, precision));
  }

  async #read(group: RowGroup, column: string): Promise<Values> {
    if (this.#group !== group) this.#columns.clear();
    this.#group = group;
    const values = this.#columns.get(column) ?? (await this.#reader.read(column, group.from, group.to));
    this.#columns.set(column, values);
    return values;
  }
}
