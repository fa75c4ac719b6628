import { type ByteReader, ByteWriter } from "@ringtide/common";
import { type ColumnBatch, columnAt, columnCountOf, type EncoderVersion, sliceBatch, valuesIn } from "@ringtide/tsfile";
import { batchBytes, seriesTypeFrom, textColumn } from "../columns.ts";
import type { DevicePart, DeviceRun, DevicesMessage, RowsMessage } from "../model.ts";
import { readBatch, writeBatch } from "./batch.ts";
import { readList, writeList } from "./lists.ts";
import { MAX_BATCH_BYTES, MESSAGE_VERSION, readRowsMessage, rowsMessage } from "./rows.ts";

/*
 * The message with the rows of several devices. It names each device once. Its *parts* hold the rows
 * of all devices with the same columns, and its *runs* say in which order to take them.
 */

export const DEVICES = 8;

/** A part's rows must be in the order of its runs. Large texts may need several messages. */
export function* encodeDevices(parts: readonly DevicePart[], runs: readonly DeviceRun[]): Generator<Uint8Array> {
  if (parts.reduce((bytes, { batch }) => bytes + batchBytes(batch), 0) <= MAX_BATCH_BYTES) {
    yield devicesMessage(parts, runs, undefined);
    return;
  }
  for (const { device, part: at, from, rows } of runs) {
    const part = parts[at] as DevicePart;
    yield* encodeOneDevice(device, { ...part, batch: sliceBatch(part.batch, from, from + rows) });
  }
}

/** With `compact`, the rows may be sent as a block; see `encodeRows`. */
export function* encodeOneDevice(device: string, part: DevicePart, compact?: EncoderVersion): Generator<Uint8Array> {
  const { batch } = part;
  if (batchBytes(batch) <= MAX_BATCH_BYTES || batch.rows === 1) {
    yield devicesMessage([part], [{ device, part: 0, from: 0, rows: batch.rows }], compact);
    return;
  }
  const middle = batch.rows >>> 1;
  yield* encodeOneDevice(device, { ...part, batch: sliceBatch(batch, 0, middle) }, compact);
  yield* encodeOneDevice(device, { ...part, batch: sliceBatch(batch, middle, batch.rows) }, compact);
}

function devicesMessage(
  parts: readonly DevicePart[],
  runs: readonly DeviceRun[],
  compact: EncoderVersion | undefined,
): Uint8Array {
  const rows = parts.map(({ batch, columns }) => rowsMessage(0, batch, compact, columns));
  const out = new ByteWriter(rows.reduce((bytes, { length }) => bytes + length, 1024 + 64 * runs.length));
  out.u8(MESSAGE_VERSION).u8(DEVICES).u32(parts.length);
  for (const [at, { series }] of parts.entries()) {
    writeList(out, series, ({ measurement, type, patterns }) => {
      writeList(out.text(measurement).u8(type), patterns, (pattern) => out.u32(pattern));
    });
    out.bytes(rows[at] as Uint8Array);
  }
  writeBatch(out, { rows: runs.length, times: undefined, columns: [textColumn(runs.map(({ device }) => device))] });
  for (const run of runs) out.u32(run.part).u32(run.rows);
  return out.view();
}

export function readDevices(input: ByteReader): DevicesMessage {
  const parts = readList(input, 8, (): DevicePart => {
    const series = readList(input, 9, () => ({
      measurement: input.text(),
      type: seriesTypeFrom(input.u8()),
      patterns: readList(input, 4, () => input.u32()),
    }));
    const { columns, batch }: RowsMessage = readRowsMessage(input.bytes());
    if (batch.rows > 0 && (batch.times === undefined || columnCountOf(batch) < (columns ?? series).length))
      input.fail("rows of devices lack their times or a column");
    return { series, columns, batch };
  });
  const names: ColumnBatch = readBatch(input);
  if (names.columns.length !== 1) input.fail("devices without names");
  const taken = parts.map(() => 0);
  const runs = valuesIn(columnAt(names, 0)).map((device): DeviceRun => {
    const [part, rows] = [input.u32(), input.u32()];
    const from = taken[part] ?? 0;
    if (typeof device !== "string" || from + rows > (parts[part]?.batch.rows ?? -1)) input.fail("invalid run of rows");
    taken[part] = from + rows;
    return { device, part, from, rows };
  });
  return { kind: "devices", parts, runs };
}
