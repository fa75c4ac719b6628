import {
  ByteReader,
  ByteWriter,
  batchesByPath,
  encodedMessage,
  type ReadMessage,
  RingtideError,
  type UnencodedMessage,
} from "@ringtide/common";
import type { BlockCounts } from "@ringtide/engine";
import {
  type Column,
  type ColumnBatch,
  DataType,
  digestOf,
  type LastByDevice,
  type LastNames,
  lastNamesOf,
  rowsOf,
} from "@ringtide/tsfile";
import type { ReadBlocks } from "../api.ts";
import { batchBytes, seriesTypeFrom } from "../columns.ts";
import type { Finding } from "../findings.ts";
import { LastBatch, type SentNames } from "../last-points.ts";
import type { DevicesMessage, ResolvedSeries, RowsMessage, SetsMessage } from "../model.ts";
import { readBatch, writeBatch } from "./batch.ts";
import { DEVICES, readDevices } from "./devices.ts";
import { readList, readOptional, writeList, writeOptional } from "./lists.ts";
import { MESSAGE_VERSION, ROW_READERS } from "./rows.ts";
import { NUMBERED_SETS, readNumberedSets, readSetsMessage, SETS, UnencodedSets } from "./sets.ts";

export type Message =
  /** The group's series in path order. They may span several messages; `last` marks the final one. */
  | {
      readonly kind: "series";
      readonly series: readonly ResolvedSeries[];
      readonly last: boolean;
      /** The number of all selected series, if only some are named. */
      readonly total?: number | undefined;
    }
  /** The group's block counts so far. */
  | { readonly kind: "blocks"; readonly blocks: ReadBlocks }
  /** The findings since the previous such message. */
  | { readonly kind: "findings"; readonly findings: readonly Finding[] }
  | RowsMessage
  | DevicesMessage
  | SetsMessage;

/** The second byte of a message. Rows have the kinds 2 to 5, devices the kind 8, and tag sets 9 and 12. */
const SERIES = 1;
const COUNTS = 6;
/** All last points of a group, with their names unless the coordinator has them cached. */
const POINTS = 7;
/** Rows of a large SELECT LAST as `LastByDevice`. */
const POINTS_BY_DEVICE = 10;
/** Sent only if the fragment has `reportsFindings`. */
const FINDINGS = 11;
/** The number of series to process before yielding to the event loop. */
const SERIES_PER_MESSAGE = 1024;

/** Flags of a SERIES message. */
const IS_LAST = 1;
const IS_NUMBERED = 2;
const HAS_TAGS = 4;
const HAS_ALIASES = 8;
const HAS_TOTAL = 16;

type SeriesMessage = Extract<Message, { kind: "series" }>;

/** What a message of series takes without them, and a series without its names and patterns. */
const SERIES_MESSAGE_BYTES = 7;
const SERIES_BYTES = 13;

/** A message that a coordinator on the same node takes as it is. */
class LocalMessage implements UnencodedMessage {
  readonly message: Message;
  readonly length: number;
  readonly encode: () => Uint8Array;

  constructor(message: Message, length: number, encode: () => Uint8Array) {
    this.message = message;
    this.length = length;
    this.encode = encode;
  }
}

function seriesMessage(message: SeriesMessage): LocalMessage {
  let length = SERIES_MESSAGE_BYTES;
  for (const { path, patterns } of message.series) length += SERIES_BYTES + path.length + 4 * patterns.length;
  return new LocalMessage(message, length, () => writeSeries(message));
}

function writeSeries({ series, last, total }: SeriesMessage): Uint8Array {
  const isNumbered = series[0]?.number !== undefined;
  const hasTags = series[0]?.tags !== undefined;
  const hasAliases = series.some(({ storedPath }) => storedPath !== undefined);
  const added = (hasTags ? HAS_TAGS : 0) | (hasAliases ? HAS_ALIASES : 0) | (total === undefined ? 0 : HAS_TOTAL);
  const out = new ByteWriter(series.length * 32 + 16);
  out.u8(MESSAGE_VERSION).u8(SERIES);
  out.u8((last ? IS_LAST : 0) | (isNumbered ? IS_NUMBERED : 0) | added);
  let device = "";
  writeList(out, series, (one) => {
    // The device is written only with the first of its series.
    out.text(one.device === device ? "" : one.device);
    device = one.device;
    out.text(one.measurement).u8(one.type);
    writeList(out, one.patterns, (pattern) => out.u32(pattern));
    if (isNumbered) out.u53(one.number ?? 0);
    if (hasTags) out.text(one.tags ?? "");
    if (hasAliases) writeOptional(out, one.storedPath, (path) => out.text(path));
  });
  if (total !== undefined) out.u53(total);
  return out.view();
}

/** Returns at least one message. */
export function* encodeSeries(series: readonly ResolvedSeries[], total?: number): Generator<ReadMessage> {
  const parts = series.length <= 1 ? [series] : batchesByPath(series, SERIES_PER_MESSAGE, ({ path }) => path);
  let count = 0;
  for (const part of parts) {
    count += part.length;
    yield seriesMessage({ kind: "series", series: part, last: count === series.length, total });
  }
}

/** Returns the names of last points, together with the digest of their wire encoding. */
export async function digestedNames(columns: readonly [Column, ...Column[]]): Promise<LastNames> {
  const batch = { rows: rowsOf(columns[0]), times: undefined, columns };
  return lastNamesOf(BigInt.asIntN(64, await digestOf(namesBytes(batch))), batch);
}

function namesBytes(names: ColumnBatch): Uint8Array {
  const out = new ByteWriter(batchBytes(names));
  writeBatch(out, names);
  return out.view();
}

export function encodePoints({ digest, names }: SentNames, points: ColumnBatch): Uint8Array {
  const out = new ByteWriter(batchBytes(points) + (names === undefined ? 0 : batchBytes(names)));
  writeOptional(out.u8(MESSAGE_VERSION).u8(POINTS).i64(digest), names, (batch) => out.bytes(namesBytes(batch)));
  writeBatch(out, points);
  return out.view();
}

/** The names get their own buffer, because they are cached and outlive the points. */
function readPoints(input: ByteReader): Message {
  const digest = input.i64();
  const names = readOptional(input, () => readBatch(new ByteReader(input.bytes(), "names of last points")));
  return { kind: "rows", device: 0, columns: undefined, named: { digest, names }, batch: readBatch(input) };
}

export function encodePointsByDevice(source: LastByDevice): ReadMessage {
  const length = batchBytes(source.devices) + batchBytes(source.measurements) + batchBytes(source.points);
  return new LocalMessage(pointsByDevice(source), length, () => writePointsByDevice(source, length));
}

function pointsByDevice(source: LastByDevice): Message {
  return { kind: "rows", device: 0, columns: undefined, batch: new LastBatch(source, "replica") };
}

function writePointsByDevice({ devices, measurements, points }: LastByDevice, length: number): Uint8Array {
  const out = new ByteWriter(length);
  out.u8(MESSAGE_VERSION).u8(POINTS_BY_DEVICE);
  // The measurements and devices come last, because `readBatch` allocates for all bytes that remain.
  for (const batch of [points, measurements, devices]) writeBatch(out, batch);
  return out.view();
}

function readPointsByDevice(input: ByteReader): Message {
  const source = { points: readBatch(input), measurements: readBatch(input), devices: readBatch(input) };
  if (source.points.columns[1]?.type !== DataType.INT64) input.fail("last points without times");
  return pointsByDevice(source);
}

export function encodeCounts({ inRange, decoded, rows, files }: BlockCounts): Uint8Array {
  const out = new ByteWriter(40).u8(MESSAGE_VERSION).u8(COUNTS);
  return out.u53(inRange).u53(decoded).u53(rows).u53(files.size).finish();
}

export function* encodeFindings(findings: readonly Finding[]): Generator<Uint8Array> {
  for (const part of batchesByPath(findings, SERIES_PER_MESSAGE, ({ device, measurement }) => device + measurement)) {
    const out = new ByteWriter().u8(MESSAGE_VERSION).u8(FINDINGS);
    writeList(out, part, ({ kind, device, measurement, time, values }) => {
      out.text(kind).text(device).text(measurement).i64(time);
      writeList(out, values, (value) => out.f64(value));
    });
    yield out.view();
  }
}

function readFindings(input: ByteReader): Message {
  const findings = readList(input, 24, () => ({
    kind: input.text(),
    device: input.text(),
    measurement: input.text(),
    time: input.i64(),
    values: readList(input, 8, () => input.f64()),
  }));
  return { kind: "findings", findings };
}

export function decodeMessage(sent: ReadMessage): Message {
  if (sent instanceof UnencodedSets || sent instanceof LocalMessage) return sent.message;
  const input = new ByteReader(encodedMessage(sent), "query reply");
  const version = input.u8();
  if (version !== MESSAGE_VERSION) {
    throw new RingtideError(
      "FORMAT_UNKNOWN",
      `query reply has version ${version}; this node supports ${MESSAGE_VERSION}`,
    );
  }
  const kind = input.u8();
  const read = READERS[kind];
  const message = read === undefined ? input.fail(`unknown kind ${kind}`) : read(input);
  input.end();
  return message;
}

function readSeries(input: ByteReader): Message {
  const flags = input.u8();
  const isNumbered = (flags & IS_NUMBERED) !== 0;
  let device = "";
  const series = readList(input, 13, () => {
    const written = input.text();
    if (written !== "") device = written;
    const measurement = input.text();
    return {
      path: `${device}.${measurement}`,
      device,
      measurement,
      type: seriesTypeFrom(input.u8()),
      patterns: readList(input, 4, () => input.u32()),
      ...(isNumbered && { number: input.u53() }),
      ...((flags & HAS_TAGS) !== 0 && { tags: input.text() }),
      ...((flags & HAS_ALIASES) !== 0 && readOptional(input, () => ({ storedPath: input.text() }))),
    };
  });
  return {
    kind: "series",
    series,
    last: (flags & IS_LAST) !== 0,
    ...((flags & HAS_TOTAL) !== 0 && { total: input.u53() }),
  };
}

const READERS: Readonly<Record<number, (input: ByteReader) => Message>> = {
  ...ROW_READERS,
  [SERIES]: readSeries,
  [DEVICES]: readDevices,
  [SETS]: readSetsMessage,
  [NUMBERED_SETS]: readNumberedSets,
  [COUNTS]: (input) => ({
    kind: "blocks",
    blocks: { inRange: input.u53(), decoded: input.u53(), rows: input.u53(), files: input.u53() },
  }),
  [FINDINGS]: readFindings,
  [POINTS]: readPoints,
  [POINTS_BY_DEVICE]: readPointsByDevice,
};
