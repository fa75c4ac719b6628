import { assert, type ByteReader, type ByteWriter, RingtideError } from "@ringtide/common";
import { blobBytes, blobText, MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import type { LooseRow, LooseValue, WrittenRow } from "../api.ts";

/*
 * A row is encoded as text device, i64 time, u32 count; then for each value: text measurement, u8 kind, value.
 * A row sent to a leader has a u8 before the time: 1 if there is a time, 0 if not. If a value's kind has the TYPED bit,
 * the original literal precedes the value.
 */
const VALUE_CODES = { null: 0, boolean: 1, integer: 2, decimal: 3, text: 4, blob: 5 } as const satisfies Record<
  LooseValue["kind"],
  number
>;
const TYPED = 0x80;
/** A text followed by its i64 ticks. Used only in rows sent to a leader. */
const TIME_TEXT = 6;

export function writeTime(writer: ByteWriter, time: bigint): ByteWriter {
  if (time < MIN_TIME || time > MAX_TIME)
    throw new RingtideError("TIME_OUT_OF_RANGE", `time ${time} does not fit in signed 64 bits`);
  return writer.i64(time);
}

export function writeRow(writer: ByteWriter, row: LooseRow): void {
  checkShape(row);
  writeTime(writer.text(row.device), row.time).u32(row.values.length);
  row.values.forEach((value, i) => {
    writeValue(writer.text(row.measurements[i] as string).u8(VALUE_CODES[value.kind]), value);
  });
}

export function writeWrittenRow(writer: ByteWriter, row: WrittenRow): void {
  checkShape(row);
  writer.text(row.device).u8(row.time === undefined ? 0 : 1);
  if (row.time !== undefined) writeTime(writer, row.time);
  writer.u32(row.values.length);
  row.values.forEach((value, i) => {
    if (value.kind === "text" && value.ticks !== undefined) {
      writeTime(
        writer
          .text(row.measurements[i] as string)
          .u8(TIME_TEXT)
          .text(value.value),
        value.ticks,
      );
      return;
    }
    const code = VALUE_CODES[value.kind];
    const typed = value.kind !== "blob" && "text" in value ? value.text : undefined;
    writer.text(row.measurements[i] as string).u8(typed === undefined ? code : code | TYPED);
    if (typed !== undefined) writer.text(typed);
    writeValue(writer, value);
  });
}

function checkShape({ device, measurements, values }: WrittenRow): void {
  if (measurements.length !== values.length)
    throw new RingtideError(
      "TABLET_SHAPE",
      `row of ${device}: ${measurements.length} measurements but ${values.length} values`,
    );
}

function writeValue(writer: ByteWriter, value: LooseValue): void {
  switch (value.kind) {
    case "null":
      break;
    case "boolean":
      writer.u8(value.value ? 1 : 0);
      break;
    case "integer":
      if (BigInt.asIntN(64, value.value) !== value.value)
        throw new RingtideError("VALUE_OUT_OF_RANGE", `integer ${value.value} does not fit in signed 64 bits`);
      writer.i64(value.value);
      break;
    case "decimal":
      writer.f64(value.value);
      break;
    case "text":
      writer.text(value.value);
      break;
    case "blob": {
      const bytes = blobBytes(value.value);
      assert(bytes !== undefined, "a BLOB is written as hexadecimal digits");
      writer.bytes(bytes);
      break;
    }
  }
}

export function readRow(reader: ByteReader): LooseRow {
  const device = reader.text();
  const time = reader.i64();
  return { device, time, ...readValues(reader, () => readValue(reader, reader.u8())) };
}

export function readWrittenRow(reader: ByteReader): WrittenRow {
  const device = reader.text();
  const hasTime = reader.u8();
  if (hasTime > 1) reader.fail(`invalid time flag ${hasTime} in a row`);
  const time = hasTime === 1 ? reader.i64() : undefined;
  return { device, time, ...readValues(reader, () => readTypedValue(reader)) };
}

function readValues(reader: ByteReader, read: () => LooseValue): Pick<LooseRow, "measurements" | "values"> {
  const count = reader.count(5);
  const measurements: string[] = [];
  const values: LooseValue[] = [];
  for (let i = 0; i < count; i++) {
    measurements.push(reader.text());
    values.push(read());
  }
  return { measurements, values };
}

function readTypedValue(reader: ByteReader): LooseValue {
  const code = reader.u8();
  if (code === TIME_TEXT) return { kind: "text", value: reader.text(), ticks: reader.i64() };
  if ((code & TYPED) === 0) return readValue(reader, code);
  const text = reader.text();
  const value = readValue(reader, code & ~TYPED);
  return value.kind === "null" || value.kind === "text" || value.kind === "blob"
    ? reader.fail(`a ${value.kind} value cannot carry a literal`)
    : { ...value, text };
}

function readValue(reader: ByteReader, code: number): LooseValue {
  switch (code) {
    case VALUE_CODES.null:
      return { kind: "null" };
    case VALUE_CODES.boolean: {
      const value = reader.u8();
      return value <= 1 ? { kind: "boolean", value: value === 1 } : reader.fail(`invalid boolean ${value}`);
    }
    case VALUE_CODES.integer:
      return { kind: "integer", value: reader.i64() };
    case VALUE_CODES.decimal:
      return { kind: "decimal", value: reader.f64() };
    case VALUE_CODES.text:
      return { kind: "text", value: reader.text() };
    case VALUE_CODES.blob:
      return { kind: "blob", value: blobText(reader.bytes()) };
    default:
      return reader.fail(`unknown value kind ${code}`);
  }
}
