import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type LogFields, nullLogger } from "@ringtide/common";
import { createDisk, holdingClock, systemRandom } from "@ringtide/common/node";
import { type Action, type AddedFile, DeltaTable } from "@ringtide/delta";
import { openStore } from "@ringtide/object-store";
import { type ParquetColumn, RowReader, RowWriter, timeColumn, valueColumn } from "@ringtide/parquet";
import {
  columnFromValues,
  DataType,
  encodeBlock,
  NEWEST_ENCODER_VERSION,
  timesFromBigints,
  type Value,
} from "@ringtide/tsfile";
import { onTestFinished } from "vitest";
import { TableExport } from "../../src/index.ts";

export type Row = readonly [device: string, ms: number, value: number];

interface OtherFile {
  /** The file's name in the partition of January 1970. */
  readonly name: string;
  readonly rows: readonly (readonly (Value | null)[])[];
  readonly stats?: object;
  readonly columns?: readonly ParquetColumn[];
}

export const COLUMNS = [valueColumn("device", "TEXT"), timeColumn("time", "us"), valueColumn("s", "DOUBLE")];

/** A table on disk with one measurement, `s`, to which both Ringtide and other programs write. */
export async function sharedTable() {
  const directory = mkdtempSync(join(tmpdir(), "ringtide-table-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const warnings: LogFields[] = [];
  const logger = { ...nullLogger, warn: (_: string, fields: LogFields = {}) => void warnings.push(fields) };
  const ports = { disk: createDisk(), clock: holdingClock, random: systemRandom, logger, environment: {} };
  const options = {
    ...{ ...ports, store: await openStore(directory, ports), folder: "t", workDirectory: directory },
    ...{ owner: { cluster: "c", path: "root", storageGroup: "t" }, precision: "ms" as const },
    ...{ keepRemovedMs: 1e9, groupValues: 6 },
  };
  const delta = () => DeltaTable.open(options);
  const files = async () => Array.from((await delta()).state.files.values());
  const rowsOf = async ({ path }: AddedFile): Promise<Row[]> => {
    const bytes = readFileSync(join(directory, "t", decodeURIComponent(path)));
    const read = async (offset: number, length: number) => bytes.subarray(offset, offset + length);
    const reader = await RowReader.open({ sizeBytes: bytes.length, read }, path);
    const rows: Row[] = [];
    for (const { from, to } of reader.groups) {
      const [devices = [], times, values] = await Promise.all(COLUMNS.map(({ name }) => reader.read(name, from, to)));
      for (const [i, device] of devices.entries())
        rows.push([String(device), Number(times?.[i]) / 1000, Number(values?.[i])]);
    }
    return rows;
  };
  const commitOfOther = async (...actions: Action[]) =>
    void (await (await delta()).commit(actions, { id: "other", operation: "OPTIMIZE" }));
  return {
    ...{ delta, files, rowsOf, commitOfOther, warnings },
    open: (changes = {}) => TableExport.open({ ...options, ...changes }),
    rows: async () => sorted((await Promise.all((await files()).map(rowsOf))).flat()),
    /** Commits new rows and single-row deletions as Ringtide does. */
    write: async (rows: readonly Row[], deleted: readonly Row[] = []) => {
      const table = await TableExport.open(options);
      const changes = await table.begin();
      onTestFinished(() => changes.close());
      for (const [device, ms] of deleted)
        changes.addDeletion({ device, measurements: ["s"], from: BigInt(ms), to: BigInt(ms) });
      for (const [device, ms, value] of rows) {
        const batch = {
          rows: 1,
          times: timesFromBigints([BigInt(ms)]),
          columns: [columnFromValues(DataType.DOUBLE, [value])],
        };
        await changes.addRows(device, ["s"], encodeBlock(batch, NEWEST_ENCODER_VERSION));
      }
      await table.commit(changes, []);
    },
    /** Replaces all files by one that is written as given. */
    replaceBy: async ({ name, rows, stats, columns = COLUMNS }: OtherFile) => {
      const parts: Uint8Array[] = [];
      const writer = new RowWriter(columns, async (bytes) => void parts.push(bytes.slice()));
      await writer.add(
        rows.length,
        columns.map((_, i) => rows.map((row) => row[i] ?? null)),
      );
      await writer.end();
      const [path, bytes] = [`month=1970-01/${name}`, Buffer.concat(parts)];
      writeFileSync(join(directory, "t", decodeURIComponent(path)), bytes);
      const file = {
        path,
        partitionValues: { month: "1970-01" },
        size: bytes.length,
        modificationTime: 0,
        dataChange: false,
      };
      const removals = (await files()).map(({ path }) => ({
        remove: { path, deletionTimestamp: Date.now(), dataChange: false },
      }));
      await commitOfOther(...removals, { add: { ...file, ...(stats && { stats: JSON.stringify(stats) }) } });
    },
  };
}

export function sorted(rows: readonly Row[]): Row[] {
  return rows.toSorted((a, b) => Buffer.from(a[0]).compare(Buffer.from(b[0])) || a[1] - b[1]);
}

export function inMicros(rows: readonly Row[]): OtherFile["rows"] {
  return rows.map(([device, ms, value]) => [device, BigInt(ms * 1000), value]);
}

export function statsOf(devices: readonly [string, string], times: readonly [string, string]): object {
  return { minValues: { device: devices[0], time: times[0] }, maxValues: { device: devices[1], time: times[1] } };
}
