import { ByteReader, ByteWriter, concatBytes, type RequestId, RingtideError } from "@ringtide/common";
import {
  decodePlainRows,
  type KnownPath,
  type RowBatch,
  RowBatchReader,
  RowBatchWriter,
  RowBuilder,
  readPlainRows,
  type TypeChange,
} from "@ringtide/tsfile";
import type {
  BatchInsert,
  Command,
  DecodedCommand,
  DeviceBlock,
  InsertPlainCommand,
  NumberRules,
  Removal,
  SeriesDefinition,
  Write,
  WrittenRow,
} from "../api.ts";
import { isDeletedTimes } from "../deleted-times.ts";
import { readVisibleRows, type VisibleRows, writeVisibleRows } from "../feeds/visible-rows.ts";
import { readExtras, writeExtras } from "../store/extras.ts";
import { isExtended, readAlteration, readDefinition, writeAlteration, writeDefinition } from "./definitions.ts";
import { readIdRuns, writeIdRuns } from "./id-runs.ts";
import { readImport, writeImport } from "./import.ts";
import { readRow, readWrittenRow, writeRow, writeTime, writeWrittenRow } from "./row-bytes.ts";

/*
 * Payload of a log entry:
 *   u8 format version, u8 flags (1 = has a request, 2 = it may be a retry, 4 = a series may have others below it, 8 = has
 *   an epoch, 16 = new devices are aligned, 32 = has visible rows, 64 = has a removal, 128 = types are inferred),
 *   [u53 session, u53 sequence, u53 acknowledged] if it
 *   has a request, [u53 epoch] if it has one, u8 command kind, body, [visible rows] and [removal] if it has them.
 * Each insert of a shared entry carries its own request: u8 flags, the three u53, and its rows.
 * A list is a u32 count and the items. A text or block is a u32 length and the bytes.
 */
const PAYLOAD_VERSION = 1;
const HAS_REQUEST = 1;
const IS_RETRY = 2;
const PATHS_NEST = 4;
/** Groups that have never split have epoch 0, which is omitted. */
const HAS_EPOCH = 8;
const IS_ALIGNED = 16;
/** Only leaders set it, from cluster version 4 on. */
const HAS_VISIBLE_ROWS = 32;
/** Only leaders set it, from cluster version 7 on. */
const HAS_REMOVAL = 64;
/** Only for an insert of a shared entry; see `BatchInsert.isConverted`. */
const IS_CONVERTED = 64;
const IS_INFERRED = 128;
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
  ensureSeries: 14,
  alterSeries: 15,
  deactivateTemplate: 16,
  insertPlain: 21,
  expireDevices: 22,
  insertBatch: 24,
  insertBatches: 25,
  widenSeries: 29,
  nameHistory: 60,
  setHorizons: 61,
} as const satisfies Record<Command["kind"], number>;
/** `createSeries` with a definition that earlier releases cannot decode. */
const CREATE_EXTENDED = 13;
/** `insertBlocks` with each block followed by the logical types (`LogicalType`) of its columns. */
const BLOCKS_WITH_LOGICAL_TYPES = 20;
/** `insertBatch` as a list of plain rows, in logs of cluster version 4. */
const BATCH_AS_PLAIN_ROWS = 23;
/** The number and the name of a `DeletionMark`, followed by the kind and the body of a deletion. */
const MARKED_DELETION = 26;
/** A `SeriesFilter`, followed by a deletion, which may be marked. This kind never appears in the log. */
const FILTERED_DELETION = 27;
/** The same with `IdRuns` in place of the filter. */
const CHOSEN_DELETION = 28;
/** Precedes a deletion with `removesEmpty`. This kind never appears in the log. */
const EMPTYING_DELETION = 40;
/** `expireDevices` without a flush index. */
const EMPTIED_DEVICES = 41;
/** The kinds of `widenSeries`. The last two require the feature `numericWidening`. */
const WIDENING_CODES = { integerToDouble: KIND_CODES.widenSeries, int32ToInt64: 50, floatToDouble: 51 } as const;
/** `DeletedTimes` and `TestedValues`, followed by a deletion of points. */
const DELETION_WITH_TIMES = 42;
/** The kinds of rows that are sent to a leader, by number rules. These kinds never appear in the log. */
const WRITTEN_ROWS = { exact: 7, float: 8, double: 9 } as const satisfies Record<NumberRules, number>;

const HEAD_BYTES = 128;
const ITEM_OVERHEAD_BYTES = 32;

/**
 * Encodes a command as the payload of a log entry, copying each block once. The caller owns the buffer. Throws
 * TIME_OUT_OF_RANGE or VALUE_OUT_OF_RANGE if a time or an integer does not fit in signed 64 bits.
 */
export function encodeCommand(request: RequestId | undefined, command: Command, epoch = 0): Uint8Array {
  const writer = new ByteWriter(estimateBytes(command));
  writeHead(writer, request, epoch, "isAligned" in command || "isInferred" in command ? insertFlagsOf(command) : 0);
  if (command.kind === "deleteData" && command.times !== undefined) {
    const { measurements = [], checksums = [] } = command.tested ?? {};
    writeTexts(writer.u8(DELETION_WITH_TIMES).text(JSON.stringify(command.times)), measurements);
    writer.u32(checksums.length);
    for (const checksum of checksums) writer.u32(checksum);
  }
  if (command.kind === "deleteData" && command.removesEmpty) writer.u8(EMPTYING_DELETION);
  if ("filter" in command && command.filter !== undefined) {
    const { condition, scope } = command.filter;
    writer.u8(FILTERED_DELETION).text(condition);
    if (scope === undefined) writer.u8(0);
    else writeTexts(writer.u8(1), scope);
  } else if ("chosen" in command && command.chosen !== undefined)
    writeIdRuns(writer.u8(CHOSEN_DELETION), command.chosen);
  if ("mark" in command && command.mark !== undefined)
    writer.u8(MARKED_DELETION).u53(command.mark.number).u53(command.mark.name);
  if (command.kind === "createSeries" && command.series.some(isExtended))
    writeDefinitions(writer.u8(CREATE_EXTENDED), command.series, true);
  else if (command.kind === "insertBlocks" && command.blocks.some(hasLogicalTypes))
    writeBlocks(writer.u8(BLOCKS_WITH_LOGICAL_TYPES), command.blocks, true);
  else if (command.kind === "expireDevices" && command.flushIndex === undefined)
    writeTexts(writer.u8(EMPTIED_DEVICES), command.devices);
  else if (command.kind === "widenSeries" && command.change !== undefined)
    writeBody(writer.u8(WIDENING_CODES[command.change]), command);
  else writeBody(writer.u8(KIND_CODES[command.kind]), command);
  return writer.view();
}

/** Encodes rows as the client typed them, for the leader to convert. Requires cluster version 2. */
export function encodeWrittenRows(
  request: RequestId | undefined,
  rows: readonly WrittenRow[],
  epoch = 0,
  numbers: NumberRules = "exact",
  isAligned = false,
): Uint8Array {
  const writer = new ByteWriter(estimateRowBytes(rows));
  writeHead(writer, request, epoch, insertFlagsOf({ isAligned })).u8(WRITTEN_ROWS[numbers]).u32(rows.length);
  for (const row of rows) writeWrittenRow(writer, row);
  return writer.view();
}

function writeHead(writer: ByteWriter, request: RequestId | undefined, epoch: number, insertFlags: number): ByteWriter {
  writer.u8(PAYLOAD_VERSION).u8(flagsOf(request) | (epoch === 0 ? 0 : HAS_EPOCH) | insertFlags);
  if (request !== undefined) writeRequest(writer, request);
  return epoch === 0 ? writer : writer.u53(epoch);
}

function insertFlagsOf({ isAligned, isInferred }: Pick<BatchInsert, "isAligned" | "isInferred">): number {
  return (isAligned === true ? IS_ALIGNED : 0) | (isInferred === true ? IS_INFERRED : 0);
}

function flagsOf(request: RequestId | undefined): number {
  return request === undefined ? 0 : request.retry ? HAS_REQUEST | IS_RETRY : HAS_REQUEST;
}

function writeRequest(writer: ByteWriter, { session, sequence, acknowledged }: RequestId): void {
  writer.u53(session).u53(sequence).u53(acknowledged);
}

/** The estimate is large enough for ASCII names, so the writer rarely grows and wastes little memory. */
function estimateBytes(command: Command): number {
  if (command.kind === "insertRows") return estimateRowBytes(command.rows);
  let bytes = HEAD_BYTES;
  if (command.kind === "insertBatch") return bytes + estimateBatchBytes(command.batch);
  if (command.kind === "insertBatches")
    return command.inserts.reduce((sum, { batch }) => sum + 1 + REQUEST_BYTES + estimateBatchBytes(batch), bytes);
  const items = command.kind === "insertBlocks" ? command.blocks : command.kind === "import" ? command.items : [];
  for (const item of items) {
    bytes += ("block" in item ? item.block.length : 0) + item.device.length + 2 * ITEM_OVERHEAD_BYTES;
    for (const measurement of item.measurements) bytes += measurement.length + 4;
  }
  return bytes;
}

/** Counts only the first format. The writer grows for others. */
function estimateBatchBytes({ devices, formats, starts, memory }: RowBatch<string | number>): number {
  const [first] = formats;
  let bytes = first === undefined ? 0 : first.layout.bytes.length + 10 * first.columns.length + ITEM_OVERHEAD_BYTES;
  for (let row = 0; row < devices.length; row++) {
    const device = devices[row] as string | number;
    bytes +=
      (typeof device === "number" ? 4 : 8 + device.length) + (formats[row]?.sizeAt(memory, starts[row] ?? 0) ?? 0);
  }
  return bytes;
}

/** An upper bound for the bytes that an insert adds to a shared entry. */
export function batchInsertBytes({ batch }: BatchInsert): number {
  return 1 + REQUEST_BYTES + batch.maxBytes();
}

function estimateRowBytes(rows: readonly WrittenRow[]): number {
  let bytes = HEAD_BYTES;
  for (const row of rows) bytes += row.device.length + row.values.length * ITEM_OVERHEAD_BYTES;
  return bytes;
}

function writeBody(writer: ByteWriter, command: Command): void {
  switch (command.kind) {
    case "insertBlocks":
      writeBlocks(writer, command.blocks, false);
      break;
    case "insertRows":
      writer.u32(command.rows.length);
      for (const row of command.rows) writeRow(writer, row);
      break;
    case "insertBatch":
      new RowBatchWriter(writer).write(command.batch);
      break;
    case "insertBatches":
      writeBatchInserts(writer, command.inserts);
      break;
    case "insertPlain":
      throw new RingtideError("INTERNAL", "only earlier releases write plain inserts");
    case "createSeries":
      writeDefinitions(writer, command.series, false);
      break;
    case "ensureSeries":
      writeDefinitions(writer.u8(command.existing === "replace" ? 1 : 0), command.series, true);
      break;
    case "alterSeries":
      writeAlteration(writer.text(command.path), command.alteration);
      break;
    case "deactivateTemplate":
      writeTexts(writer.text(command.template ?? ""), command.patterns);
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
    case "expireDevices":
      writeTexts(writer.u53(command.flushIndex as number), command.devices);
      break;
    case "widenSeries":
      writer.u53(command.examinedIndex).u32(command.series.length);
      for (const { id, device } of command.series) writer.u53(id).text(device);
      break;
    case "replaceFile":
      writer.u53(command.file.index).text(command.file.digest);
      writer.u53(command.by?.sizeBytes ?? 0);
      if (command.by !== undefined) writer.text(command.by.digest).u53(command.by.points);
      break;
    case "dropStorageGroup":
      writer.text(command.storageGroup);
      break;
    case "nameHistory":
      writer.u53(command.name);
      break;
    case "setHorizons":
      writer.u32(command.horizons.length);
      for (const { deviceId, time } of command.horizons) writer.u32(deviceId).i64(time);
      break;
  }
}

function writeBatchInserts(writer: ByteWriter, inserts: readonly BatchInsert<string | number>[]): void {
  const batches = new RowBatchWriter(writer.u32(inserts.length));
  for (const insert of inserts) {
    const { request, batch, isConverted } = insert;
    const flags = insertFlagsOf(insert) | (isConverted === true ? IS_CONVERTED : 0);
    writeRequest(writer.u8(flagsOf(request) | flags), request);
    batches.write(batch);
  }
}

function hasLogicalTypes({ meanings }: DeviceBlock): boolean {
  return meanings?.some((meaning) => meaning !== undefined) === true;
}

function writeBlocks(writer: ByteWriter, blocks: readonly DeviceBlock[], withLogicalTypes: boolean): void {
  writer.u32(blocks.length);
  for (const { device, measurements, block, meanings } of blocks) {
    writeTexts(writer.text(device), measurements);
    writer.bytes(block);
    if (withLogicalTypes) for (const i of measurements.keys()) writeExtras(writer, { meaning: meanings?.[i] });
  }
}

function writeDefinitions(writer: ByteWriter, series: readonly SeriesDefinition[], extended: boolean): void {
  writer.u32(series.length);
  for (const definition of series) writeDefinition(writer, definition, extended);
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
    kind === BLOCKS_WITH_LOGICAL_TYPES ||
    kind === BATCH_AS_PLAIN_ROWS ||
    kind === KIND_CODES.insertBatch ||
    kind === KIND_CODES.insertRows ||
    isShared(payload) ||
    kind === KIND_CODES.import ||
    numbersOf(kind) !== undefined
  );
}

const DELETION_CODES: ReadonlySet<number | undefined> = new Set([
  KIND_CODES.deleteSeries,
  KIND_CODES.deleteData,
  KIND_CODES.dropStorageGroup,
  KIND_CODES.expireData,
  KIND_CODES.deactivateTemplate,
  KIND_CODES.expireDevices,
  MARKED_DELETION,
  FILTERED_DELETION,
  CHOSEN_DELETION,
  EMPTYING_DELETION,
  EMPTIED_DEVICES,
  DELETION_WITH_TIMES,
]);

/** True when the payload only removes points or series. Does not validate the payload. */
export function isDeletion(payload: Uint8Array): boolean {
  return DELETION_CODES.has(kindCodeOf(payload));
}

/** True when the payload is an import from another cluster. Does not validate the payload. */
export function isImport(payload: Uint8Array): boolean {
  return kindCodeOf(payload) === KIND_CODES.import;
}

/** True when the payload is for an entry that several requests share. Does not validate the payload. */
export function isShared(payload: Uint8Array): boolean {
  const kind = kindCodeOf(payload);
  return kind === KIND_CODES.insertBatches || kind === KIND_CODES.insertPlain;
}

/** True when the payload is a deletion with a `SeriesFilter`. Does not validate the payload. */
export function hasFilter(payload: Uint8Array): boolean {
  return kindCodeOf(payload) === FILTERED_DELETION;
}

/** True when the payload is a deletion with `removesEmpty`. Does not validate the payload. */
export function removesEmpty(payload: Uint8Array): boolean {
  return kindCodeOf(payload) === EMPTYING_DELETION;
}

/** True when the payload is a deletion with `times`. Does not validate the payload. */
export function hasDeletedTimes(payload: Uint8Array): boolean {
  return kindCodeOf(payload) === DELETION_WITH_TIMES;
}

function kindCodeOf(payload: Uint8Array): number | undefined {
  const flags = payload[1] ?? 0;
  return payload[2 + (flags & HAS_REQUEST ? REQUEST_BYTES : 0) + (flags & HAS_EPOCH ? EPOCH_BYTES : 0)];
}

function numbersOf(kind: number | undefined): NumberRules | undefined {
  return (Object.keys(WRITTEN_ROWS) as NumberRules[]).find((rules) => WRITTEN_ROWS[rules] === kind);
}

/** Sets the payload flag that allows series below a series; see `DecodedCommand.pathsNest`. */
export function markPathsNest(payload: Uint8Array, pathsNest: boolean): void {
  const flags = payload[1] ?? 0;
  payload[1] = pathsNest ? flags | PATHS_NEST : flags & ~PATHS_NEST;
}

/** Returns a copy of the payload with the visible rows appended; see `DecodedCommand.visible`. */
export function withVisibleRows(payload: Uint8Array, visible: VisibleRows): Uint8Array {
  const writer = new ByteWriter(HEAD_BYTES);
  writeVisibleRows(writer, visible);
  const whole = concatBytes([payload, writer.view()]);
  whole[1] = (payload[1] ?? 0) | HAS_VISIBLE_ROWS;
  return whole;
}

/** Returns a copy of the payload with the removal appended. Visible rows must have been appended before. */
export function withRemoval(payload: Uint8Array, { trimmed, version, isGuessed }: Removal): Uint8Array {
  const writer = new ByteWriter(HEAD_BYTES);
  writer
    .u53(version)
    .u8(isGuessed ? 1 : 0)
    .u32(trimmed.length);
  for (const { ids, through, horizon } of trimmed) writeIdRuns(writer.i64(through).i64(horizon), ids);
  const whole = concatBytes([payload, writer.view()]);
  whole[1] = (payload[1] ?? 0) | HAS_REMOVAL;
  return whole;
}

function readRemoval(reader: ByteReader): Removal {
  const version = reader.u53();
  const isGuessed = reader.u8() === 1;
  const trimmed = readList(reader, 20, (one) => ({ through: one.i64(), horizon: one.i64(), ids: readIdRuns(one) }));
  return { trimmed, version, isGuessed };
}

/**
 * Decodes the output of `encodeCommand`. The blocks are views of `payload`. Throws FRAME_MALFORMED if the bytes are not
 * a command, and FORMAT_UNKNOWN if a later version wrote them.
 */
export function decodeCommand(payload: Uint8Array): DecodedCommand {
  const reader = new ByteReader(payload, "command");
  const { request, pathsNest, epoch, insertFlags } = readHead(reader, HAS_VISIBLE_ROWS | HAS_REMOVAL);
  const kind = reader.u8();
  const command: Command =
    kind === KIND_CODES.insertBatches
      ? { kind: "insertBatches", inserts: readBatchInserts(reader, (batches) => batches.readLogged()) }
      : readBody(reader, kind);
  const visible = ((payload[1] ?? 0) & HAS_VISIBLE_ROWS) === 0 ? undefined : readVisibleRows(reader);
  const removal = ((payload[1] ?? 0) & HAS_REMOVAL) === 0 ? undefined : readRemoval(reader);
  reader.end();
  const decoded = { request, pathsNest, epoch, command: withInsertFlags(command, insertFlags, reader) };
  if (visible === undefined && removal === undefined) return decoded;
  return { ...decoded, ...(visible && { visible }), ...(removal && { removal }) };
}

/**
 * Decodes what a leader receives: the output of encodeCommand or encodeWrittenRows. `numbered` has the paths for the numbers
 * in shared inserts.
 */
export function decodeWrite(
  payload: Uint8Array,
  numbered?: readonly KnownPath[],
): {
  readonly request: RequestId | undefined;
  readonly epoch: number;
  readonly write: Write;
  /** The rules for converting numbers. Only the output of `encodeWrittenRows` has them. */
  readonly numbers: NumberRules | undefined;
} {
  const reader = new ByteReader(payload, "write");
  const { request, epoch, insertFlags } = readHead(reader);
  const kind = reader.u8();
  const numbers = numbersOf(kind);
  const write: Write =
    numbers === undefined
      ? readBody(reader, kind, numbered)
      : { kind: "insertRows", rows: readList(reader, 9, readWrittenRow) };
  reader.end();
  return { request, epoch, write: withInsertFlags(write, insertFlags, reader), numbers };
}

function withInsertFlags<T extends Write | Command>(write: T, flags: number, reader: ByteReader): T {
  if (flags === 0) return write;
  if (write.kind !== "insertBlocks" && write.kind !== "insertRows" && write.kind !== "insertBatch")
    reader.fail("only inserts can have the aligned flag or the inferred flag");
  return {
    ...write,
    ...((flags & IS_ALIGNED) !== 0 && { isAligned: true }),
    ...((flags & IS_INFERRED) !== 0 && { isInferred: true }),
  };
}

/** `otherFlags` are additional allowed flags, which the caller interprets. */
function readHead(
  reader: ByteReader,
  otherFlags = 0,
): Omit<DecodedCommand, "command"> & { readonly insertFlags: number } {
  const version = reader.u8();
  if (version !== PAYLOAD_VERSION)
    throw new RingtideError("FORMAT_UNKNOWN", `unknown command format version ${version}`);
  const flags = reader.u8();
  const pathsNest = (flags & PATHS_NEST) !== 0;
  const insertFlags = flags & (IS_ALIGNED | IS_INFERRED);
  const request = readRequest(reader, flags & ~(PATHS_NEST | HAS_EPOCH | insertFlags | otherFlags));
  return { request, pathsNest, insertFlags, epoch: (flags & HAS_EPOCH) === 0 ? 0 : reader.u53() };
}

function readRequest(reader: ByteReader, flags: number): RequestId | undefined {
  if (flags === 0) return undefined;
  if ((flags & ~IS_RETRY) !== HAS_REQUEST) reader.fail(`invalid flags ${flags}`);
  const session = reader.u53();
  const sequence = reader.u53();
  const acknowledged = reader.u53();
  if (session === 0 || sequence === 0) reader.fail("a request without session or sequence");
  return { session, sequence, acknowledged, retry: (flags & IS_RETRY) !== 0 };
}

function readBody(reader: ByteReader, kind: number, numbered?: readonly KnownPath[]): Command & Write {
  switch (kind) {
    case KIND_CODES.insertBlocks:
      return { kind: "insertBlocks", blocks: readList(reader, 12, readDeviceBlock) };
    case BLOCKS_WITH_LOGICAL_TYPES:
      return { kind: "insertBlocks", blocks: readList(reader, 12, readBlockWithLogicalTypes) };
    case BATCH_AS_PLAIN_ROWS:
      return { kind: "insertBatch", batch: RowBuilder.batchOf(decodePlainRows(reader.raw(reader.remaining))) };
    case KIND_CODES.insertBatch:
      return { kind: "insertBatch", batch: new RowBatchReader(reader).readReceived() };
    case KIND_CODES.insertBatches:
      return { kind: "insertBatches", inserts: readBatchInserts(reader, (batches) => batches.readReceived(numbered)) };
    case KIND_CODES.insertRows:
      return { kind: "insertRows", rows: readList(reader, 16, readRow) };
    case KIND_CODES.insertPlain:
      return { kind: "insertPlain", inserts: readPlainInserts(reader) };
    case KIND_CODES.createSeries:
    case CREATE_EXTENDED:
      return { kind: "createSeries", series: readDefinitions(reader, kind === CREATE_EXTENDED) };
    case KIND_CODES.ensureSeries:
      return {
        kind: "ensureSeries",
        existing: reader.u8() === 1 ? "replace" : "keep",
        series: readDefinitions(reader, true),
      };
    case KIND_CODES.alterSeries:
      return { kind: "alterSeries", path: reader.text(), alteration: readAlteration(reader) };
    case KIND_CODES.deactivateTemplate:
      return { kind: "deactivateTemplate", template: reader.text() || undefined, patterns: readTexts(reader) };
    case FILTERED_DELETION:
    case CHOSEN_DELETION:
      return readRestrictedDeletion(reader, kind);
    case DELETION_WITH_TIMES:
      return readDeletionWithTimes(reader);
    case EMPTYING_DELETION:
      return readEmptyingDeletion(reader);
    case EMPTIED_DEVICES:
      return { kind: "expireDevices", devices: readTexts(reader) };
    case MARKED_DELETION:
      return readMarkedDeletion(reader);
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
    case KIND_CODES.expireDevices:
      return { kind: "expireDevices", flushIndex: reader.u53(), devices: readTexts(reader) };
    case KIND_CODES.widenSeries:
      return readWidening(reader, "integerToDouble");
    case WIDENING_CODES.int32ToInt64:
      return readWidening(reader, "int32ToInt64");
    case WIDENING_CODES.floatToDouble:
      return readWidening(reader, "floatToDouble");
    case KIND_CODES.replaceFile:
      return readReplacement(reader);
    case KIND_CODES.dropStorageGroup:
      return { kind: "dropStorageGroup", storageGroup: reader.text() };
    default:
      return readHorizonCommand(reader, kind);
  }
}

function readHorizonCommand(reader: ByteReader, kind: number): Command & Write {
  switch (kind) {
    case KIND_CODES.nameHistory:
      return { kind: "nameHistory", name: reader.u53() };
    case KIND_CODES.setHorizons:
      return {
        kind: "setHorizons",
        horizons: readList(reader, 12, (one) => ({ deviceId: one.u32(), time: one.i64() })),
      };
    default:
      return reader.fail(`unknown command kind ${kind}`);
  }
}

function readWidening(reader: ByteReader, change: TypeChange): Command & Write {
  const examinedIndex = reader.u53();
  const series = readList(reader, 12, (one) => ({ id: one.u53(), device: one.text() }));
  return { kind: "widenSeries", change, examinedIndex, series };
}

function readReplacement(reader: ByteReader): Command & Write {
  const file = { index: reader.u53(), digest: reader.text() };
  const sizeBytes = reader.u53();
  const by = sizeBytes === 0 ? undefined : { sizeBytes, digest: reader.text(), points: reader.u53() };
  return { kind: "replaceFile", file, by };
}

function readRestrictedDeletion(reader: ByteReader, outerKind: number): Command & Write {
  const restriction =
    outerKind === CHOSEN_DELETION
      ? { chosen: readIdRuns(reader) }
      : { filter: { condition: reader.text(), scope: reader.u8() === 0 ? undefined : readTexts(reader) } };
  const kind = reader.u8();
  const command = kind > MARKED_DELETION ? undefined : readBody(reader, kind);
  if (command?.kind === "deleteSeries" || command?.kind === "deleteData") return { ...command, ...restriction };
  return reader.fail("only a deletion of series or points can be restricted");
}

function readEmptyingDeletion(reader: ByteReader): Command & Write {
  const kind = reader.u8();
  const command = kind > CHOSEN_DELETION ? undefined : readBody(reader, kind);
  if (command?.kind === "deleteData") return { ...command, removesEmpty: true };
  return reader.fail("only a deletion of points can remove empty devices");
}

function readDeletionWithTimes(reader: ByteReader): Command & Write {
  const times = readJson(reader);
  if (!isDeletedTimes(times)) return reader.fail("the times of a deletion are invalid");
  const tested = { measurements: readTexts(reader), checksums: readList(reader, 4, (one) => one.u32()) };
  const kind = reader.u8();
  const command = kind > CHOSEN_DELETION ? undefined : readBody(reader, kind);
  if (command?.kind !== "deleteData") return reader.fail("only a deletion of points can have times");
  return { ...command, times, ...(tested.measurements.length > 0 && { tested }) };
}

function readJson(reader: ByteReader): unknown {
  const text = reader.text();
  try {
    return JSON.parse(text);
  } catch {
    return reader.fail("invalid JSON");
  }
}

function readMarkedDeletion(reader: ByteReader): Command & Write {
  const mark = { number: reader.u53(), name: reader.u53() };
  const kind = reader.u8();
  const command = kind >= MARKED_DELETION ? undefined : readBody(reader, kind);
  if (command !== undefined && ("patterns" in command || command.kind === "dropStorageGroup"))
    return { ...command, mark };
  return reader.fail("only a deletion can have a number");
}

function readList<T>(reader: ByteReader, minBytesEach: number, readItem: (reader: ByteReader) => T): T[] {
  const count = reader.count(minBytesEach);
  const items: T[] = [];
  for (let i = 0; i < count; i++) items.push(readItem(reader));
  return items;
}

function readBatchInserts<Device extends string | number>(
  reader: ByteReader,
  readBatch: (batches: RowBatchReader) => RowBatch<Device>,
): BatchInsert<Device>[] {
  const batches = new RowBatchReader(reader);
  return readList(reader, REQUEST_BYTES, () => {
    const flags = reader.u8();
    const request =
      readRequest(reader, flags & ~(IS_ALIGNED | IS_INFERRED | IS_CONVERTED)) ??
      reader.fail("a shared insert without a request");
    return {
      request,
      batch: readBatch(batches),
      isAligned: (flags & IS_ALIGNED) !== 0,
      isInferred: (flags & IS_INFERRED) !== 0,
      isConverted: (flags & IS_CONVERTED) !== 0,
    };
  });
}

function readPlainInserts(reader: ByteReader): InsertPlainCommand["inserts"] {
  const inserts: InsertPlainCommand["inserts"][number][] = [];
  for (let left = reader.count(REQUEST_BYTES); left > 0; left--) {
    const request = readRequest(reader, reader.u8()) ?? reader.fail("a plain insert without a request");
    inserts.push({ request, rows: readPlainRows(reader, inserts.at(-1)?.rows.at(-1)) });
  }
  return inserts;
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

function readBlockWithLogicalTypes(reader: ByteReader): DeviceBlock {
  const block = readDeviceBlock(reader);
  return { ...block, meanings: block.measurements.map(() => readExtras(reader).meaning) };
}

function readDefinitions(reader: ByteReader, extended: boolean): SeriesDefinition[] {
  return readList(reader, 13, () => readDefinition(reader, extended));
}
