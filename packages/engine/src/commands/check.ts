import {
  type Clock,
  isNode,
  MAX_PATH_LENGTH,
  Pacer,
  PathPattern,
  type Precision,
  type RequestId,
  RingtideError,
  splitPath,
  splitSeries,
} from "@ringtide/common";
import {
  type BlockView,
  checkBlock,
  DataType,
  type EncoderVersion,
  encodeBlock,
  firstNonDate,
  MAX_BLOCK_COLUMNS,
  MAX_BLOCK_DECODED_BYTES,
  MAX_TIME,
  openBlock,
  type SeriesType,
  seriesTypeOf,
  typeName,
} from "@ringtide/tsfile";
import type {
  CheckedWrite,
  DeviceBlock,
  DeviceSpan,
  ImportCommand,
  LooseValue,
  SchemaView,
  Series,
  Write,
  WriteRules,
  WrittenRow,
} from "../api.ts";
import { decodeWrite, encodeCommand } from "./commands.ts";
import { checkDefinition } from "./definitions.ts";
import { checkMeaning, noDate } from "./meanings.ts";
import { checkAlias } from "./properties.ts";
import { castLoose, fitLoose, refusalOf, typeMismatch } from "./values.ts";

/** The last tick of the year 9999. Nanoseconds of 64 bits do not reach that year. */
export const LAST_TICKS: Readonly<Record<Precision, bigint>> = {
  ms: 253_402_300_799_999n,
  us: 253_402_300_799_999_999n,
  ns: MAX_TIME,
};
const NAMES: Readonly<Record<Precision, string>> = { ms: "milliseconds", us: "microseconds", ns: "nanoseconds" };
/**
 * TIME_OUT_OF_RANGE for rows beyond the year 9999. The likely cause is a time in a finer unit than the cluster's, and
 * the message says so. Such a row would stay the last one of its device.
 */
function refuseLate(spans: Iterable<DeviceSpan>, precision: Precision): void {
  const last = LAST_TICKS[precision];
  for (const { device, to } of spans) {
    if (to <= last) continue;
    const meant = precision === "ms" && to / 1000n <= last ? "us" : "ns";
    throw new RingtideError(
      "TIME_OUT_OF_RANGE",
      `${device}: time ${to} lies beyond the year 9999; this looks like ${NAMES[meant]}, and the cluster keeps ${NAMES[precision]}. Nodes with allow_times_after_9999 take such times`,
      { details: { device, time: to, precision, meant } },
    );
  }
}

/** What a check needs of a schema. */
type KnownSeries = Pick<SchemaView, "find">;

/**
 * Limit for the decoded size of all blocks of a write. Encoded blocks may be far smaller, and the check decodes all of
 * them.
 */
const MAX_DECODED_BYTES = 256 * 1024 * 1024;

/** The most characters in the texts of a row. In UTF-8 they fit in a block, together with the rest of the row. */
const MAX_ROW_TEXT = MAX_BLOCK_DECODED_BYTES / 4;

export interface CheckOptions {
  readonly maxEntryBytes: number;
  /** The cluster's precision. If given, times beyond the year 9999 are refused. */
  readonly timeLimit: Precision | undefined;
  /** True when the replica has applied all that was acknowledged. Then types are checked, too. */
  readonly isCurrent: boolean;
  /** The newest rules if left out. */
  readonly rules?: WriteRules;
  /**
   * False for a repeat of a write that took effect: it was accepted then, so it must not be refused now. If left out,
   * every retry counts as such a repeat.
   */
  readonly isNew?: (request: RequestId) => boolean;
  /** Throws for an import that does not go on from what the replica has of its source. */
  readonly checkOrigin?: (command: ImportCommand) => unknown;
}

/** Throws for a value that does not fit the type of its series. False means that types are not checked. */
type TypeCheck = false | ((value: LooseValue, type: SeriesType, path: string) => unknown);

/** What a check collects on its way; see CheckedWrite. */
interface Found {
  readonly spans: DeviceSpan[];
  readonly creates: Set<string>;
  readonly deletes: PathPattern[];
  /** The types of the series that the blocks create, by path. */
  readonly types: Map<string, DataType>;
  /** One for each column of another type than its series. */
  readonly mismatches: RingtideError[];
  hasBlobs: boolean;
}

/**
 * Checks a payload completely before it may enter the log. Nothing that passes makes `apply` throw. No step takes
 * longer than one block. Errors say what is wrong and where.
 *
 * Names that `schema` has are valid, which saves work. If the schema is current, a value of another type than its
 * series is refused, as `apply` would refuse it. This does not hold for retries: they may have taken effect under
 * another schema.
 */
export function* checkPayload(
  payload: Uint8Array,
  schema: KnownSeries,
  { maxEntryBytes, timeLimit, isCurrent, rules = "newest", isNew = () => false, checkOrigin }: CheckOptions,
): Generator<void, CheckedWrite> {
  if (payload.length > maxEntryBytes)
    throw new RingtideError(
      "TABLET_TOO_LARGE",
      `a write of ${payload.length} bytes, at most ${maxEntryBytes} are taken`,
    );
  const { request, epoch, write, numbers } = decodeWrite(payload);
  const settles = numbers !== undefined || rules === "newest";
  const isFirst = request?.retry !== true;
  const found: Found = {
    spans: [],
    creates: new Set(),
    deletes: [],
    types: new Map(),
    mismatches: [],
    hasBlobs: false,
  };
  const isLimited = numbers === undefined || numbers === "exact";
  // For other rows `fitRows` tells all values that do not fit.
  const checksTypes = isCurrent && isFirst && isLimited;
  const checkType = checksTypes && (settles ? fitLoose : castLoose);
  if (write.kind === "import") {
    checkOrigin?.(write);
    yield* checkImport(write, schema, checkType, found);
  } else yield* checkWrite(write, schema, checkType, found);
  if (settles && isLimited && timeLimit !== undefined && (isFirst || isNew(request)))
    refuseLate(found.spans, timeLimit);
  const { spans, creates, deletes } = found;
  return {
    ...{ spans, creates, deletes },
    request,
    epoch,
    rows: settles && write.kind === "insertRows" ? write.rows : undefined,
    numbers: numbers ?? "exact",
    ...(found.hasBlobs && { hasBlobs: true }),
    ...(write.kind === "insertRows" && write.isAligned && { isAligned: true }),
  };
}

function takesTooMuch(): RingtideError {
  return new RingtideError(
    "TABLET_TOO_LARGE",
    `the blocks of a write take more than ${MAX_DECODED_BYTES} bytes of memory: send fewer at a time`,
  );
}

/**
 * Types are checked also for what the replica has already. It may have taken that without a column, and the answer that
 * named the column may be lost.
 */
function* checkImport(
  { items }: ImportCommand,
  schema: KnownSeries,
  checkType: TypeCheck,
  found: Found,
): Generator<void> {
  const kind = items[0]?.kind;
  for (const item of items) {
    const { device, measurements } = item;
    if (item.kind !== kind) throw new RingtideError("FRAME_MALFORMED", "an import has items of one kind");
    if (item.kind !== "rows") for (const measurement of measurements) splitSeries(`${device}.${measurement}`);
    if (item.kind === "series") {
      checkDefinition(item);
      found.creates.add(item.path);
    }
    if (item.kind === "deletion" && item.dropsSeries) found.deletes.push(new PathPattern(device));
    yield;
  }
  const blocks = items.flatMap((item) => (item.kind === "rows" ? [item] : []));
  yield* checkBlocks(blocks, schema, checkType, found);
}

function* checkWrite(
  command: Exclude<Write, ImportCommand>,
  schema: KnownSeries,
  checkType: TypeCheck,
  found: Found,
): Generator<void> {
  switch (command.kind) {
    case "insertBlocks":
      yield* checkBlocks(command.blocks, schema, checkType, found);
      break;
    case "insertRows":
      for (const row of command.rows) checkRow(row, schema, checkType, found);
      break;
    case "createSeries":
    case "ensureSeries":
      for (const definition of command.series) {
        checkDefinition(definition);
        found.creates.add(definition.path);
      }
      break;
    case "alterSeries": {
      const { device } = splitSeries(command.path);
      const { alteration } = command;
      if (alteration.kind === "upsert" && alteration.alias !== undefined) checkAlias(device, alteration.alias);
      break;
    }
    case "deactivateTemplate":
      // The series lie below the devices, also below those of a fixed depth.
      for (const pattern of command.patterns) found.deletes.push(new PathPattern(new PathPattern(pattern).path));
      break;
    case "deleteSeries":
      for (const pattern of command.patterns) found.deletes.push(new PathPattern(pattern));
      break;
    case "deleteData":
      for (const pattern of command.patterns) new PathPattern(pattern);
      if (command.from > command.to)
        throw new RingtideError("TIME_OUT_OF_RANGE", `a range from ${command.from} to ${command.to} has no times`);
      break;
    case "insertPlain":
      throw new RingtideError(
        "FRAME_MALFORMED",
        "plain inserts are taken or declined one by one, not checked as a whole",
      );
    case "expireData":
      throw new RingtideError("FRAME_MALFORMED", "leaders delete what has expired, and nobody asks them to");
    case "replaceFile":
      throw new RingtideError("FRAME_MALFORMED", "leaders replace files, and nobody asks them to by a write");
    case "dropStorageGroup":
      splitPath(command.storageGroup);
      found.deletes.push(new PathPattern(command.storageGroup));
      break;
  }
}

function* checkBlocks(
  blocks: readonly DeviceBlock[],
  schema: KnownSeries,
  checkType: TypeCheck,
  found: Found,
): Generator<void> {
  let decodedBytes = 0;
  for (const block of blocks) {
    decodedBytes += checkDeviceBlock(block, schema, checkType, found).decodedBytes;
    if (decodedBytes > MAX_DECODED_BYTES) throw takesTooMuch();
    yield;
  }
  refuseMismatches(found.mismatches);
}

function checkDeviceBlock(
  { device, measurements, block, meanings }: DeviceBlock,
  schema: KnownSeries,
  checkType: TypeCheck,
  found: Found,
): BlockView {
  const known = checkNames(device, measurements, schema);
  const view = checkBlock(block);
  if (known.includes(undefined)) found.creates.add(device);
  found.spans.push({ device, from: view.base + BigInt(view.firstTime), to: view.base + BigInt(view.lastTime) });
  if (view.columnCount !== measurements.length)
    throw new RingtideError(
      "TABLET_SHAPE",
      `block of ${device}: ${measurements.length} measurements but ${view.columnCount} columns`,
    );
  known.forEach((series, i) => {
    const have = view.type(i);
    const meaning = meanings?.[i];
    if (have === DataType.BLOB) found.hasBlobs = true;
    if (meaning !== undefined) checkMeaning(`${device}.${measurements[i]}`, { type: have, meaning });
    const other =
      (series === undefined ? meaning : series.meaning) === "DATE" ? firstNonDate(view.column(i)) : undefined;
    if (other !== undefined) found.mismatches.push(noDate(`${device}.${measurements[i]}`, other));
    if (!checkType || series?.type === have) return;
    const path = `${device}.${measurements[i]}`;
    const want = series?.type ?? found.types.get(path) ?? have;
    if (want !== have)
      found.mismatches.push(typeMismatch(path, typeName(have), series === undefined ? want : seriesTypeOf(series)));
    else found.types.set(path, have);
  });
  return view;
}

/** Throws the first of the errors. If there are more, its details name all series. */
function refuseMismatches(mismatches: readonly RingtideError[]): void {
  const [first] = mismatches;
  if (first === undefined) return;
  if (mismatches.length === 1) throw first;
  throw refusalOf(
    first,
    mismatches.map(({ message, details: { path, have, want } }) => {
      return { path: String(path), message, have: String(have), want: String(want) };
    }),
  );
}

function checkRow(
  { device, time, measurements, values }: WrittenRow,
  schema: KnownSeries,
  checkType: TypeCheck,
  found: Found,
): void {
  if (measurements.length > MAX_BLOCK_COLUMNS)
    throw new RingtideError(
      "TABLET_SHAPE",
      `a row of ${device} has ${measurements.length} values, at most ${MAX_BLOCK_COLUMNS} are taken`,
    );
  const textLength = values.reduce(
    (length, one) => length + (one.kind === "text" || one.kind === "blob" ? one.value.length : 0),
    0,
  );
  if (textLength > MAX_ROW_TEXT)
    throw new RingtideError(
      "TABLET_TOO_LARGE",
      `a row of ${device} has texts of ${textLength} characters, at most ${MAX_ROW_TEXT} are taken`,
    );
  const known = checkNames(device, measurements, schema);
  if (time !== undefined) found.spans.push({ device, from: time, to: time });
  if (!checkType) return;
  known.forEach((series, i) => {
    if (series === undefined) return;
    checkType(values[i] as LooseValue, seriesTypeOf(series), `${device}.${series.measurement}`);
  });
}

/** Checks the names. Returns the existing series: one place for each measurement, undefined where there is none. */
function checkNames(
  device: string,
  measurements: readonly string[],
  schema: KnownSeries,
): readonly (Series | undefined)[] {
  if (measurements.length === 0) throw new RingtideError("TABLET_SHAPE", `a write to ${device} without measurements`);
  const known = measurements.map((measurement) => schema.find(device, measurement));
  let isNewDevice = true;
  measurements.forEach((measurement, i) => {
    if (known[i] !== undefined) return;
    const path = `${device}.${measurement}`;
    if (path.length > MAX_PATH_LENGTH || !isNode(measurement))
      throw new RingtideError("PATH_INVALID", `'${measurement}' is no measurement: it has to be one node of a path`);
    // All measurements have the same device, so the full path is checked once.
    if (isNewDevice) splitSeries(path);
    isNewDevice = false;
  });
  if (new Set(measurements).size !== measurements.length)
    throw new RingtideError("TABLET_SHAPE", `a write to ${device} names a measurement twice`);
  return known;
}

/**
 * Returns a payload without blocks of newer encoders than `encoderVersion`. Such blocks are encoded again; without any,
 * the payload itself is returned. Throws what `decodeWrite` throws, BLOCK_MALFORMED or TABLET_TOO_LARGE.
 */
export async function recoded(payload: Uint8Array, encoderVersion: EncoderVersion, clock: Clock): Promise<Uint8Array> {
  const { request, epoch, write } = decodeWrite(payload);
  const given = write.kind === "insertBlocks" ? write.blocks : write.kind === "import" ? write.items : [];
  const pacer = new Pacer(clock);
  /** By the block that it replaces. */
  const changed = new Map<Uint8Array, Uint8Array>();
  let decodedBytes = 0;
  for (const item of given) {
    if (!("block" in item)) continue;
    const view = openBlock(item.block);
    decodedBytes += view.decodedBytes;
    if (decodedBytes > MAX_DECODED_BYTES) throw takesTooMuch();
    if (view.encoderVersion > encoderVersion) changed.set(item.block, encodeBlock(view.batch(), encoderVersion));
    await pacer.pace();
  }
  if (changed.size === 0) return payload;
  const renewed = <T extends DeviceBlock>(one: T): T => ({ ...one, block: changed.get(one.block) ?? one.block });
  if (write.kind === "insertBlocks")
    return encodeCommand(request, { ...write, blocks: write.blocks.map(renewed) }, epoch);
  if (write.kind !== "import") return payload;
  const items = write.items.map((item) => (item.kind === "rows" ? renewed(item) : item));
  return encodeCommand(request, { ...write, items }, epoch);
}
