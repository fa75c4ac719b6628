import { ByteReader, ByteWriter, type RequestId, RingtideError } from "@ringtide/common";
import { DataType, MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import type {
  Command,
  DecodedCommand,
  DeviceBlock,
  LooseRow,
  LooseValue,
  NumberRules,
  SeriesDefinition,
  Write,
  WrittenRow,
} from "../api.ts";
import { readImport, writeImport } from "./import.ts";

/*
 * A row is encoded as text device, i64 time, u32 count; then for each value: text measurement, u8 kind, value.
 * A row on its way to a leader has a u8 before the time: 1 if there is a time, 0 if not. If the kind of a
 * value has the bit TYPED, the typed text comes before the value.
 */
const VALUE_CODES = { null: 0, boolean: 1, integer: 2, decimal: 3, text: 4 } as const satisfies Record<
  LooseValue["kind"],
  number
>;
const TYPED = 0x80;

function writeTime(writer: ByteWriter, time: bigint): ByteWriter {
  if (time < MIN_TIME || time > MAX_TIME)
    throw new RingtideError("TIME_OUT_OF_RANGE", `time ${time} does not fit in signed 64 bits`);
  return writer.i64(time);
}

function writeRow(writer: ByteWriter, row: LooseRow): void {
  checkShape(row);
  writeTime(writer.text(row.device), row.time).u32(row.values.length);
  row.values.forEach((value, i) => {
    writeValue(writer.text(row.measurements[i] as string).u8(VALUE_CODES[value.kind]), value);
  });
}

function writeWrittenRow(writer: ByteWriter, row: WrittenRow): void {
  checkShape(row);
  writer.text(row.device).u8(row.time === undefined ? 0 : 1);
  if (row.time !== undefined) writeTime(writer, row.time);
  writer.u32(row.values.length);
  row.values.forEach((value, i) => {
    const code = VALUE_CODES[value.kind];
    const typed = "text" in value ? value.text : undefined;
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
        throw new RingtideError("VALUE_OUT_OF_RANGE", `whole number ${value.value} does not fit in signed 64 bits`);
      writer.i64(value.value);
      break;
    case "decimal":
      writer.f64(value.value);
      break;
    case "text":
      writer.text(value.value);
      break;
  }
}

function readRow(reader: ByteReader): LooseRow {
  const device = reader.text();
  const time = reader.i64();
  return { device, time, ...readValues(reader, () => readValue(reader, reader.u8())) };
}

function readWrittenRow(reader: ByteReader): WrittenRow {
  const device = reader.text();
  const hasTime = reader.u8();
  if (hasTime > 1) reader.fail(`${hasTime} where a row says whether it has a time`);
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
  if ((code & TYPED) === 0) return readValue(reader, code);
  const text = reader.text();
  const value = readValue(reader, code & ~TYPED);
  return value.kind === "null" || value.kind === "text"
    ? reader.fail(`a ${value.kind} with a text`)
    : { ...value, text };
}

function readValue(reader: ByteReader, code: number): LooseValue {
  switch (code) {
    case VALUE_CODES.null:
      return { kind: "null" };
    case VALUE_CODES.boolean: {
      const value = reader.u8();
      return value <= 1 ? { kind: "boolean", value: value === 1 } : reader.fail(`boolean ${value}`);
    }
    case VALUE_CODES.integer:
      return { kind: "integer", value: reader.i64() };
    case VALUE_CODES.decimal:
      return { kind: "decimal", value: reader.f64() };
    case VALUE_CODES.text:
      return { kind: "text", value: reader.text() };
    default:
      return reader.fail(`unknown value kind ${code}`);
  }
}

/*
 * Payload of a log entry:
 *   u8 format version, u8 flags (1 = has a request, 2 = it may be a retry, 4 = a series may have others below it, 8 = has
 *   an epoch), [u53 session, u53 sequence, u53 acknowledged] if it has a request, [u53 epoch] if it has one, u8 command
 *   kind, body.
 * A list is a u32 count and the items. A text or block is a u32 length and the bytes.
 */
const PAYLOAD_VERSION = 1;
const HAS_REQUEST = 1;
const IS_RETRY = 2;
const PATHS_NEST = 4;
/** Groups that have never split have epoch 0, which is left out. */
const HAS_EPOCH = 8;
/** Three u53. */
const REQUEST_BYTES = 24;
/** One u53. */
const EPOCH_BYTES = 8;

const KIND_CODES = {
  insertBlocks: 1,
  insertRows: 2,
  createSeries: 3,
  deleteSeries: 4,
  deleteData: 5,
  dropStorageGroup: 6,
  expireData: 10,
  import: 11,
  replaceFile: 12,
} as const satisfies Record<Command["kind"], number>;
/** Rows on their way to a leader, by what happens to their numbers. These kinds are never in the log. */
const WRITTEN_ROWS = { exact: 7, float: 8, double: 9 } as const satisfies Record<NumberRules, number>;

const TYPE_COUNT = Object.keys(DataType).length;
const HEAD_BYTES = 128;
const ITEM_OVERHEAD_BYTES = 32;

/**
 * Encodes a command as the payload of a log entry. The buffer belongs to the caller. Blocks are copied once.
 * TIME_OUT_OF_RANGE or VALUE_OUT_OF_RANGE when a time or a whole number does not fit in signed 64 bits.
 */
export function encodeCommand(request: RequestId | undefined, command: Command, epoch = 0): Uint8Array {
  const writer = new ByteWriter(estimateBytes(command));
  writeHead(writer, request, epoch).u8(KIND_CODES[command.kind]);
  writeBody(writer, command);
  return writer.view();
}

/**
 * Encodes rows as they were typed. The leader prepares them for its log. All members must know this format (cluster
 * version 2).
 */
export function encodeWrittenRows(
  request: RequestId | undefined,
  rows: readonly WrittenRow[],
  epoch = 0,
  numbers: NumberRules = "exact",
): Uint8Array {
  const writer = new ByteWriter(estimateRowBytes(rows));
  writeHead(writer, request, epoch).u8(WRITTEN_ROWS[numbers]).u32(rows.length);
  for (const row of rows) writeWrittenRow(writer, row);
  return writer.view();
}

function writeHead(writer: ByteWriter, request: RequestId | undefined, epoch: number): ByteWriter {
  const requestFlags = request === undefined ? 0 : request.retry ? HAS_REQUEST | IS_RETRY : HAS_REQUEST;
  writer.u8(PAYLOAD_VERSION).u8(requestFlags | (epoch === 0 ? 0 : HAS_EPOCH));
  if (request !== undefined) writer.u53(request.session).u53(request.sequence).u53(request.acknowledged);
  return epoch === 0 ? writer : writer.u53(epoch);
}

/** Large enough if names are ASCII. So the writer seldom grows, and wastes little memory. */
function estimateBytes(command: Command): number {
  if (command.kind === "insertRows") return estimateRowBytes(command.rows);
  let bytes = HEAD_BYTES;
  const items = command.kind === "insertBlocks" ? command.blocks : command.kind === "import" ? command.items : [];
  for (const item of items) {
    bytes += ("block" in item ? item.block.length : 0) + item.device.length + 2 * ITEM_OVERHEAD_BYTES;
    for (const measurement of item.measurements) bytes += measurement.length + 4;
  }
  return bytes;
}

function estimateRowBytes(rows: readonly WrittenRow[]): number {
  let bytes = HEAD_BYTES;
  for (const row of rows) bytes += row.device.length + row.values.length * ITEM_OVERHEAD_BYTES;
  return bytes;
}

function writeBody(writer: ByteWriter, command: Command): void {
  switch (command.kind) {
    case "insertBlocks":
      writer.u32(command.blocks.length);
      for (const { device, measurements, block } of command.blocks) {
        writeTexts(writer.text(device), measurements);
        writer.bytes(block);
      }
      break;
    case "insertRows":
      writer.u32(command.rows.length);
      for (const row of command.rows) writeRow(writer, row);
      break;
    case "createSeries":
      writer.u32(command.series.length);
      for (const { path, type, encoding, compression } of command.series)
        writer.text(path).u8(type).text(encoding).text(compression);
      break;
    case "deleteSeries":
      writeTexts(writer, command.patterns);
      break;
    case "deleteData":
      writeTexts(writer, command.patterns);
      writeTime(writeTime(writer, command.from), command.to);
      break;
    case "import":
      writeImport(writer, command);
      break;
    case "expireData":
      writeTexts(writer, command.devices);
      writeTime(writeTime(writer, command.from), command.to).u32(command.lackedBy.length);
      for (const feed of command.lackedBy) writer.u53(feed);
      break;
    case "replaceFile":
      writer.u53(command.file.index).text(command.file.digest);
      writer.u53(command.by?.sizeBytes ?? 0);
      if (command.by !== undefined) writer.text(command.by.digest).u53(command.by.points);
      break;
    case "dropStorageGroup":
      writer.text(command.storageGroup);
      break;
  }
}

function writeTexts(writer: ByteWriter, texts: readonly string[]): void {
  writer.u32(texts.length);
  for (const text of texts) writer.text(text);
}

/** True when the payload adds rows. Looks only at the command kind, and does not check the payload. */
export function addsRows(payload: Uint8Array): boolean {
  const kind = kindCodeOf(payload);
  return (
    kind === KIND_CODES.insertBlocks ||
    kind === KIND_CODES.insertRows ||
    kind === KIND_CODES.import ||
    numbersOf(kind) !== undefined
  );
}

/** True when the payload comes from another cluster. Does not check it either. */
export function isImport(payload: Uint8Array): boolean {
  return kindCodeOf(payload) === KIND_CODES.import;
}

function kindCodeOf(payload: Uint8Array): number | undefined {
  const flags = payload[1] ?? 0;
  return payload[2 + (flags & HAS_REQUEST ? REQUEST_BYTES : 0) + (flags & HAS_EPOCH ? EPOCH_BYTES : 0)];
}

function numbersOf(kind: number | undefined): NumberRules | undefined {
  return (Object.keys(WRITTEN_ROWS) as NumberRules[]).find((rules) => WRITTEN_ROWS[rules] === kind);
}

/** Sets the flag of a payload that allows a series to have others below it; see DecodedCommand. */
export function markPathsNest(payload: Uint8Array, pathsNest: boolean): void {
  const flags = payload[1] ?? 0;
  payload[1] = pathsNest ? flags | PATHS_NEST : flags & ~PATHS_NEST;
}

/**
 * Decodes what encodeCommand wrote. The blocks are views of `payload`. FRAME_MALFORMED when the bytes are no command,
 * FORMAT_UNKNOWN when a later version wrote them.
 */
export function decodeCommand(payload: Uint8Array): DecodedCommand {
  const reader = new ByteReader(payload, "command");
  const head = readHead(reader);
  const command = readBody(reader, reader.u8());
  reader.end();
  return { ...head, command };
}

/** Decodes what a leader receives: the output of encodeCommand or encodeWrittenRows. */
export function decodeWrite(payload: Uint8Array): {
  readonly request: RequestId | undefined;
  readonly epoch: number;
  readonly write: Write;
  /** Undefined for anything but the output of `encodeWrittenRows`. */
  readonly numbers: NumberRules | undefined;
} {
  const reader = new ByteReader(payload, "write");
  const { request, epoch } = readHead(reader);
  const kind = reader.u8();
  const numbers = numbersOf(kind);
  const write: Write =
    numbers === undefined ? readBody(reader, kind) : { kind: "insertRows", rows: readList(reader, 9, readWrittenRow) };
  reader.end();
  return { request, epoch, write, numbers };
}

function readHead(reader: ByteReader): Omit<DecodedCommand, "command"> {
  const version = reader.u8();
  if (version !== PAYLOAD_VERSION) throw new RingtideError("FORMAT_UNKNOWN", `command of format version ${version}`);
  const flags = reader.u8();
  const pathsNest = (flags & PATHS_NEST) !== 0;
  const request = readRequest(reader, flags & ~(PATHS_NEST | HAS_EPOCH));
  return { request, pathsNest, epoch: (flags & HAS_EPOCH) === 0 ? 0 : reader.u53() };
}

function readRequest(reader: ByteReader, flags: number): RequestId | undefined {
  if (flags === 0) return undefined;
  if ((flags & ~IS_RETRY) !== HAS_REQUEST) reader.fail(`flags ${flags}`);
  const session = reader.u53();
  const sequence = reader.u53();
  const acknowledged = reader.u53();
  if (session === 0 || sequence === 0) reader.fail("a request without session or sequence");
  return { session, sequence, acknowledged, retry: (flags & IS_RETRY) !== 0 };
}

function readBody(reader: ByteReader, kind: number): Command {
  switch (kind) {
    case KIND_CODES.insertBlocks:
      return { kind: "insertBlocks", blocks: readList(reader, 12, readDeviceBlock) };
    case KIND_CODES.insertRows:
      return { kind: "insertRows", rows: readList(reader, 16, readRow) };
    case KIND_CODES.createSeries:
      return { kind: "createSeries", series: readList(reader, 13, readDefinition) };
    case KIND_CODES.deleteSeries:
      return { kind: "deleteSeries", patterns: readTexts(reader) };
    case KIND_CODES.deleteData:
      return { kind: "deleteData", patterns: readTexts(reader), from: reader.i64(), to: reader.i64() };
    case KIND_CODES.import:
      return readImport(reader);
    case KIND_CODES.expireData:
      return {
        ...{ kind: "expireData", devices: readTexts(reader), from: reader.i64(), to: reader.i64() },
        lackedBy: readList(reader, 8, (one) => one.u53()),
      };
    case KIND_CODES.replaceFile: {
      const file = { index: reader.u53(), digest: reader.text() };
      const sizeBytes = reader.u53();
      const by = sizeBytes === 0 ? undefined : { sizeBytes, digest: reader.text(), points: reader.u53() };
      return { kind: "replaceFile", file, by };
    }
    case KIND_CODES.dropStorageGroup:
      return { kind: "dropStorageGroup", storageGroup: reader.text() };
    default:
      return reader.fail(`unknown command kind ${kind}`);
  }
}

function readList<T>(reader: ByteReader, minBytesEach: number, readItem: (reader: ByteReader) => T): T[] {
  const count = reader.count(minBytesEach);
  const items: T[] = [];
  for (let i = 0; i < count; i++) items.push(readItem(reader));
  return items;
}

function readText(reader: ByteReader): string {
  return reader.text();
}

function readTexts(reader: ByteReader): string[] {
  return readList(reader, 4, readText);
}

function readDeviceBlock(reader: ByteReader): DeviceBlock {
  return { device: reader.text(), measurements: readTexts(reader), block: reader.bytes() };
}

function readDefinition(reader: ByteReader): SeriesDefinition {
  const path = reader.text();
  const type = reader.u8();
  if (type >= TYPE_COUNT) reader.fail(`unknown data type ${type}`);
  return { path, type: type as DataType, encoding: reader.text(), compression: reader.text() };
}
