import {
  type Clock,
  isNode,
  MAX_PATH_LENGTH,
  Pacer,
  PathPattern,
  type Precision,
  pathTooLongError,
  type RequestId,
  RingtideError,
  splitPath,
  splitSeries,
} from "@ringtide/common";
import {
  checkBlock,
  type DataType,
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
  WrittenRow,
} from "../api.ts";
import { decodeWrite, encodeCommand } from "./commands.ts";
import { checkDefinition } from "./definitions.ts";
import { checkLogicalType, noDate } from "./logical-types.ts";
import { checkAlias } from "./properties.ts";
import { type BlockFacts, type BlockNames, RowFacts } from "./row-blocks.ts";
import { fitLoose, refusalOf, typeMismatch } from "./values.ts";
import { refusalOfIntegers, takesNarrower } from "./widening.ts";

/** The largest timestamp: the end of the year 9999, or for ns the 64-bit maximum. */
export const LAST_TICKS: Readonly<Record<Precision, bigint>> = {
  ms: 253_402_300_799_999n,
  us: 253_402_300_799_999_999n,
  ns: MAX_TIME,
};
const NAMES: Readonly<Record<Precision, string>> = { ms: "milliseconds", us: "microseconds", ns: "nanoseconds" };
/**
 * Throws TIME_OUT_OF_RANGE for rows after the year 9999: such a row would stay its device's last row forever. The
 * likely cause is a timestamp in a finer unit than the cluster's, and the message says so.
 */
function refuseLate(spans: Iterable<DeviceSpan>, precision: Precision): void {
  const last = LAST_TICKS[precision];
  for (const { device, to } of spans) {
    if (to <= last) continue;
    const meant = precision === "ms" && to / 1000n <= last ? "us" : "ns";
    throw new RingtideError(
      "TIME_OUT_OF_RANGE",
      `${device}: time ${to} is beyond the year 9999; this looks like ${NAMES[meant]}, and the cluster uses ${NAMES[precision]}. Set allow_times_after_9999 to accept such times`,
      { details: { device, time: to, precision, meant } },
    );
  }
}

type KnownSeries = Pick<SchemaView, "find">;

/** Limits the decoded size of a write's blocks. The check decodes them all, and they may be tiny when encoded. */
const MAX_DECODED_BYTES = 256 * 1024 * 1024;

/** The maximum text length of a row, in characters. As UTF-8, this fits in a block with the rest of the row. */
const MAX_ROW_TEXT = MAX_BLOCK_DECODED_BYTES / 4;

export interface CheckOptions {
  readonly maxEntryBytes: number;
  /** The cluster's precision. If given, times beyond the year 9999 are refused. */
  readonly timeLimit: Precision | undefined;
  /** True when the replica has applied all acknowledged entries. Value types are then checked too. */
  readonly isCurrent: boolean;
  /**
   * False for a duplicate of a write that took effect: it was accepted then, so it must not be rejected now. By
   * default, every retry counts as such a duplicate.
   */
  readonly isNew?: (request: RequestId) => boolean;
  /** Throws for an import that does not continue from the replica's position in that source. */
  readonly checkOrigin?: (command: ImportCommand) => unknown;
}

/** Throws for a value that is incompatible with its series' type. `false` disables type checks. */
type TypeCheck = false | ((value: LooseValue, type: SeriesType, path: string) => unknown);

interface NamedBlock {
  readonly measurements: readonly string[];
  readonly view: BlockFacts;
}

/** The findings of a check so far; see `CheckedWrite`. */
interface Found {
  readonly spans: DeviceSpan[];
  readonly creates: Set<string>;
  readonly deletes: PathPattern[];
  /** By device: the types of the series that the blocks create, or its only such block so far. */
  readonly types: Map<string, Map<string, DataType> | NamedBlock>;
  /** The last list of measurements that was valid. The rows of a fleet share one list. */
  validNames?: readonly string[];
  /** One error for each column whose type does not match its series. */
  readonly mismatches: RingtideError[];
}

/**
 * Validates a payload before it enters the log. A payload that passes never makes `apply` throw. Each step handles at
 * most one block.
 *
 * Names that are already in `schema` are not validated again. If the schema is current, a value of the wrong type is
 * rejected here, as `apply` would reject it. Retries are exempt: they may have taken effect under an earlier schema.
 */
export function* checkPayload(
  payload: Uint8Array,
  schema: KnownSeries,
  options: CheckOptions,
): Generator<void, CheckedWrite> {
  const { maxEntryBytes, timeLimit, isCurrent, isNew = () => false, checkOrigin } = options;
  if (payload.length > maxEntryBytes)
    throw new RingtideError("TABLET_TOO_LARGE", `the write has ${payload.length} bytes; the limit is ${maxEntryBytes}`);
  const { request, epoch, write, numbers } = decodeWrite(payload);
  const isFirst = request?.retry !== true;
  const found: Found = {
    spans: [],
    creates: new Set(),
    deletes: [],
    types: new Map(),
    mismatches: [],
  };
  const isLimited = numbers === undefined || numbers === "exact";
  // With the other number rules, `fitRows` reports all incompatible values.
  const checksTypes = isCurrent && isFirst && isLimited;
  const checkType = checksTypes && fitLoose;
  if (write.kind === "import") {
    checkOrigin?.(write);
    yield* checkImport(write, schema, checkType, found);
  } else yield* checkWrite(write, schema, checkType, found);
  if (isLimited && timeLimit !== undefined && (isFirst || isNew(request))) refuseLate(found.spans, timeLimit);
  const { spans, creates, deletes } = found;
  return {
    ...{ spans, creates, deletes },
    request,
    epoch,
    rows: write.kind === "insertRows" ? write.rows : undefined,
    numbers: numbers ?? "exact",
    ...(write.kind === "insertRows" && write.isAligned && { isAligned: true }),
  };
}

function takesTooMuch(): RingtideError {
  return new RingtideError(
    "TABLET_TOO_LARGE",
    `the blocks of the write exceed ${MAX_DECODED_BYTES} bytes when decoded; send fewer per request`,
  );
}

/**
 * Checks an import, including the types of items that the replica has already applied. It may have applied one without
 * a rejected column, and the response that named the column may have been lost.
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
    if (item.kind !== kind)
      throw new RingtideError("FRAME_MALFORMED", "all items of an import must be of the same kind");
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
    case "insertBatch":
      for (const [row, device] of command.batch.devices.entries()) {
        const facts = new RowFacts(command.batch, row, device);
        checkDeviceBlock(facts, () => facts, schema, checkType, found);
        yield;
      }
      refuseMismatches(found.mismatches);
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
      // The series are below the matched devices, even if the pattern has a fixed depth.
      for (const text of command.patterns) {
        const { path, ignoresQuotes } = PathPattern.fromLog(text);
        found.deletes.push(new PathPattern(path, ignoresQuotes));
      }
      break;
    case "deleteSeries":
      for (const pattern of command.patterns) found.deletes.push(PathPattern.fromLog(pattern));
      break;
    case "deleteData":
      for (const pattern of command.patterns) PathPattern.fromLog(pattern);
      if (command.from > command.to)
        throw new RingtideError("TIME_OUT_OF_RANGE", `the time range from ${command.from} to ${command.to} is empty`);
      break;
    case "insertBatches":
    case "insertPlain":
      throw new RingtideError(
        "FRAME_MALFORMED",
        "the inserts of a shared entry are accepted or declined individually and cannot be checked as one write",
      );
    case "expireData":
    case "expireDevices":
    case "widenSeries":
    case "replaceFile":
    case "nameHistory":
    case "setHorizons":
      throw new RingtideError("FRAME_MALFORMED", `only the leader can issue the command ${command.kind}`);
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
    decodedBytes += checkDeviceBlock(block, () => checkBlock(block.block), schema, checkType, found).decodedBytes;
    if (decodedBytes > MAX_DECODED_BYTES) throw takesTooMuch();
    yield;
  }
  refuseMismatches(found.mismatches);
}

/** `open` validates the values. It is called after the names are checked, so that their errors come first. */
function checkDeviceBlock(
  { device, measurements, meanings }: BlockNames,
  open: () => BlockFacts,
  schema: KnownSeries,
  checkType: TypeCheck,
  found: Found,
): BlockFacts {
  const known = checkNames(device, measurements, schema, found);
  const view = open();
  const isCreating = known.includes(undefined);
  if (isCreating) found.creates.add(device);
  found.spans.push({ device, from: view.base + BigInt(view.firstTime), to: view.base + BigInt(view.lastTime) });
  if (view.columnCount !== measurements.length)
    throw new RingtideError(
      "TABLET_SHAPE",
      `block of ${device}: ${measurements.length} measurements but ${view.columnCount} columns`,
    );
  const created = isCreating && checkType ? createdTypes(found, device, { measurements, view }) : undefined;
  known.forEach((series, i) => {
    const have = view.type(i);
    const meaning = meanings?.[i];
    if (meaning !== undefined) checkLogicalType(`${device}.${measurements[i]}`, { type: have, meaning });
    const other =
      (series === undefined ? meaning : series.meaning) === "DATE" ? firstNonDate(view.column(i)) : undefined;
    if (other !== undefined) found.mismatches.push(noDate(`${device}.${measurements[i]}`, other));
    if (!checkType || series?.type === have) return;
    const measurement = measurements[i] as string;
    if (takesNarrower(series, have)) {
      const refusal = refusalOfIntegers(`${device}.${measurement}`, view, i);
      if (refusal !== undefined) found.mismatches.push(refusal);
      return;
    }
    const want = series === undefined ? (created?.get(measurement) ?? have) : seriesTypeOf(series);
    if (want !== have) found.mismatches.push(typeMismatch(`${device}.${measurement}`, typeName(have), want));
    else created?.set(measurement, have);
  });
  return view;
}

/** Returns the types in the device's earlier blocks with new series. Most devices have none, and need no map. */
function createdTypes({ types }: Found, device: string, block: NamedBlock): Map<string, DataType> | undefined {
  const earlier = types.get(device);
  if (earlier instanceof Map) return earlier;
  const created = earlier && new Map(earlier.measurements.map((name, i) => [name, earlier.view.type(i)]));
  types.set(device, created ?? block);
  return created;
}

/** Throws the first error. If there are several, its details list all affected series. */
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
      `a row of ${device} has ${measurements.length} values; the limit is ${MAX_BLOCK_COLUMNS}`,
    );
  const textLength = values.reduce(
    (length, one) => length + (one.kind === "text" || one.kind === "blob" ? one.value.length : 0),
    0,
  );
  if (textLength > MAX_ROW_TEXT)
    throw new RingtideError(
      "TABLET_TOO_LARGE",
      `a row of ${device} has ${textLength} characters of text; the limit is ${MAX_ROW_TEXT}`,
    );
  const known = checkNames(device, measurements, schema, found);
  if (time !== undefined) found.spans.push({ device, from: time, to: time });
  if (!checkType) return;
  known.forEach((series, i) => {
    if (series === undefined) return;
    checkType(values[i] as LooseValue, seriesTypeOf(series), `${device}.${series.measurement}`);
  });
}

/** Validates the names. Returns the series of each measurement, or undefined where it does not exist yet. */
function checkNames(
  device: string,
  measurements: readonly string[],
  schema: KnownSeries,
  found: Found,
): readonly (Series | undefined)[] {
  if (measurements.length === 0) throw new RingtideError("TABLET_SHAPE", `a write to ${device} has no measurements`);
  const known = measurements.map((measurement) => schema.find(device, measurement));
  const areValid = measurements === found.validNames;
  let isNewDevice = true;
  measurements.forEach((measurement, i) => {
    if (known[i] !== undefined) return;
    if (device.length + 1 + measurement.length > MAX_PATH_LENGTH) throw pathTooLongError(`${device}.${measurement}`);
    if (!(areValid || isNode(measurement)))
      throw new RingtideError(
        "PATH_INVALID",
        `'${measurement}' is not a valid measurement name: it must be a single path node`,
      );
    // All measurements have the same device, so the full path is checked once.
    if (isNewDevice) splitSeries(`${device}.${measurement}`);
    isNewDevice = false;
  });
  if (!areValid && new Set(measurements).size !== measurements.length)
    throw new RingtideError("TABLET_SHAPE", `a write to ${device} names a measurement twice`);
  found.validNames = measurements;
  return known;
}

/**
 * Re-encodes the blocks whose encoder is newer than `encoderVersion`. Returns the same payload if there are none.
 * Throws BLOCK_MALFORMED, TABLET_TOO_LARGE, or the errors of `decodeWrite`.
 */
export async function recoded(payload: Uint8Array, encoderVersion: EncoderVersion, clock: Clock): Promise<Uint8Array> {
  const { request, epoch, write } = decodeWrite(payload);
  const given = write.kind === "insertBlocks" ? write.blocks : write.kind === "import" ? write.items : [];
  const pacer = new Pacer(clock);
  /** The re-encoded blocks, by original block. */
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
