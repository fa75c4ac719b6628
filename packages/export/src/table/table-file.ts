import type { Precision } from "@ringtide/common";
import type { AddedFile } from "@ringtide/delta";
import { type FileBytes, type RowGroup, RowReader, type Values } from "@ringtide/parquet";
import { DEVICE, type TableColumns, TIME, TIME_NS } from "./columns.ts";
import type { Rows } from "./rows.ts";
import { msAbove, msBelow, ticksAt } from "./times.ts";

/** What the log of the table says of the rows of a file. */
export interface FileSpan {
  readonly firstDevice: string;
  readonly lastDevice: string;
  readonly firstMicros: bigint;
  readonly lastMicros: bigint;
}

const MICROS_IN_MS = 1000n;

/** Undefined when another program has written the file without these statistics. */
export function spanOf({ stats }: AddedFile): FileSpan | undefined {
  const { minValues = {}, maxValues = {} } = JSON.parse(stats ?? "{}") as Partial<
    Record<string, Record<string, string>>
  >;
  const [firstDevice, lastDevice] = [minValues[DEVICE], maxValues[DEVICE]];
  const [first, last] = [Date.parse(minValues[TIME] ?? ""), Date.parse(maxValues[TIME] ?? "")];
  if (firstDevice === undefined || lastDevice === undefined || Number.isNaN(first + last)) return undefined;
  return {
    firstDevice,
    lastDevice,
    firstMicros: BigInt(first) * MICROS_IN_MS,
    lastMicros: BigInt(last) * MICROS_IN_MS,
  };
}

/** The statistics of a new file. They have milliseconds, so they may span a little more than its rows. */
export function statsOf(rows: number, { firstDevice, lastDevice, firstMicros, lastMicros }: FileSpan): string {
  return JSON.stringify({
    numRecords: rows,
    minValues: { [DEVICE]: firstDevice, [TIME]: new Date(msBelow(firstMicros)).toISOString() },
    maxValues: { [DEVICE]: lastDevice, [TIME]: new Date(msAbove(lastMicros)).toISOString() },
    nullCount: { [DEVICE]: 0, [TIME]: 0 },
  });
}

/** Rows of a device in a group of rows. */
interface Run {
  readonly group: RowGroup;
  /** Counted from the beginning of the group. */
  readonly from: number;
  readonly to: number;
}

/**
 * A file of the table, whose rows may have to change. It is sorted by device and time. In memory are the places of its
 * devices, and the columns of one group of rows: so ask for devices in their order.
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

  /** In their order. */
  get devices(): readonly string[] {
    return Array.from(this.#runs.keys());
  }

  /** The times of the rows of a device, a piece at a time. */
  async *timesOf(device: string): AsyncGenerator<readonly bigint[]> {
    for (const run of this.#runs.get(device) ?? []) yield await this.#timesIn(run);
  }

  async *rowsOf(device: string, columns: TableColumns): AsyncGenerator<Rows, undefined> {
    for (const run of this.#runs.get(device) ?? []) {
      const values = new Map<number, Values>();
      for (let column = 0; column < columns.count; column++) {
        const name = columns.nameOf(column);
        if (this.#reader.columns.has(name))
          values.set(column, (await this.#read(run.group, name)).slice(run.from, run.to));
      }
      yield { times: await this.#timesIn(run), columns: values };
    }
    return undefined;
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
