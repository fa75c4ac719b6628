import { ByteReader, ByteWriter, RingtideError } from "@ringtide/common";
import { DataType, MIN_TIME } from "@ringtide/tsfile";
import type {
  DeletionItem,
  FeedPosition,
  ImportCommand,
  ImportItem,
  Origin,
  PropertyChange,
  RangePlace,
  SeriesProperties,
} from "../api.ts";
import { isSamePosition } from "../feeds/feed.ts";
import { isAheadNumber, type Origins } from "../feeds/origins.ts";
import { readExtras, writeExtras } from "../store/extras.ts";

/**
 * Returns the item that must be applied before any other of a change range. It names a synthetic device derived from
 * the origin, so one group checks it for the whole cluster. That group rejects an origin that was cloned or rolled
 * back, before any row arrives.
 */
export function beginRange({ feed, group }: Origin, done: FeedPosition | undefined): ImportItem {
  return { kind: "begin", place: { major: 0, minor: 0 }, device: `root.f${feed}.g${group}`, measurements: [], done };
}

/**
 * Returns the items that the group has not applied yet. Throws SOURCE_SPLIT if they were read before a split whose
 * parts have sent data since, and SOURCE_MISMATCH if the group has recorded a conflicting change range.
 */
export function missingOf(command: ImportCommand, origins: Origins): readonly ImportItem[] {
  const { origin, feedPosition, splits, items } = command;
  const epoch = Math.max(0, ...splits.filter(({ group }) => group === origin.group).map((split) => split.epoch));
  if (origins.isTooOld(origin, epoch))
    throw new RingtideError(
      "SOURCE_SPLIT",
      `group ${origin.group} of the source has split since these changes were read`,
    );
  for (const item of items) if (item.kind === "begin") requireNext(origin, feedPosition, item.done, origins);
  const isMissing = origins.missing(origin, command);
  if (isMissing === "mismatch")
    throw new RingtideError(
      "SOURCE_MISMATCH",
      `group ${origin.group} of the source already sent a different change range at or after its log entry ${feedPosition.index}`,
    );
  return items.filter(({ place }) => isMissing(place));
}

/** Checks that a change range follows the last one received, or is that same range. */
function requireNext(
  { feed, group }: Origin,
  feedPosition: FeedPosition,
  done: FeedPosition | undefined,
  origins: Origins,
): void {
  const last = origins.lastRange({ feed, group });
  if (last === undefined || isSamePosition(last, done) || isSamePosition(last, feedPosition)) return;
  const from = done?.index ?? 0;
  // The changes in between arrived under the group's regular number.
  if (isAheadNumber(group) && from > last.index) return;
  const reason =
    from > last.index
      ? `this cluster has lost the changes after entry ${last.index}, for example through a forced quorum; make the source send everything again`
      : `the last change range received from it was a different one, up to entry ${last.index}`;
  throw new RingtideError(
    "SOURCE_MISMATCH",
    `group ${group} of the source resumes after its log entry ${from}, but ${reason}`,
  );
}

const ITEM_CODES = { deletion: 1, series: 2, rows: 3, begin: 4 } as const satisfies Record<ImportItem["kind"], number>;
/** Rows followed by their columns' logical types, needed to recreate a series that the target cluster has dropped. */
const ROWS_WITH_LOGICAL_TYPES = 5;
/** These two need sync protocol 2 and cluster version 4. */
const GUARDED_DELETION = 6;
const CHANGED_SERIES = 7;
const CHANGE_BITS = { before: 1, isAliasFreed: 2, isNameFreed: 4, isReported: 8 } as const;

function codeOf(item: ImportItem): number {
  if (item.kind === "rows" && item.meanings !== undefined) return ROWS_WITH_LOGICAL_TYPES;
  if (item.kind === "deletion" && item.isGuarded === true) return GUARDED_DELETION;
  return item.kind === "series" && item.change !== undefined ? CHANGED_SERIES : ITEM_CODES[item.kind];
}

/** True for item types added after release 0.3.0. The leader checks them against its state before proposing them. */
export function isChecked(item: ImportItem): boolean {
  return codeOf(item) >= GUARDED_DELETION;
}

/**
 * Handles a deletion from release 0.3.0, which did not record the rows that it removed. Without a lower bound it may
 * cover rows that its source never had, so it is guarded. With a lower bound it applies as issued.
 */
export function guardedIfOpen(item: DeletionItem): DeletionItem {
  return item.from === MIN_TIME ? { ...item, isGuarded: true } : item;
}

/** The leader reads every series of a guarded deletion, so a chunk or entry has at most this many, or one item. */
export const MAX_GUARDED_SERIES = 4096;

export function guardedSeriesOf(item: ImportItem): number {
  return codeOf(item) === GUARDED_DELETION ? item.measurements.length : 0;
}

export function writeImport(writer: ByteWriter, { origin, feedPosition, cut, splits, items }: ImportCommand): void {
  writer.u53(origin.feed).u32(origin.group).u53(feedPosition.index).u53(feedPosition.name).u53(cut).u32(splits.length);
  for (const { group, epoch, parts } of splits) {
    writer.u32(group).u53(epoch).u32(parts.length);
    for (const part of parts) writer.u32(part);
  }
  writeItems(writer, items);
}

function writeItems(writer: ByteWriter, items: readonly ImportItem[]): void {
  writer.u32(items.length);
  for (const item of items) {
    const { place, device, measurements } = item;
    const meanings = item.kind === "rows" ? item.meanings : undefined;
    writer.u8(codeOf(item));
    writer.u53(place.major).u53(place.minor).text(device).u32(measurements.length);
    for (const measurement of measurements) writer.text(measurement);
    writeContent(writer, item);
    if (meanings !== undefined) for (const i of measurements.keys()) writeExtras(writer, { meaning: meanings[i] });
  }
}

function writeContent(writer: ByteWriter, item: ImportItem): void {
  switch (item.kind) {
    case "begin":
      writer.u53(item.done?.index ?? 0).u53(item.done?.name ?? 0);
      break;
    case "deletion":
      writer
        .u8(item.dropsSeries ? 1 : 0)
        .i64(item.from)
        .i64(item.to);
      break;
    case "series":
      writer.u8(item.type).text(item.encoding).text(item.compression);
      writeExtras(writer.u8(item.isAligned === true ? 1 : 0), item);
      if (item.change !== undefined) writeChange(writer, item.change);
      break;
    case "rows":
      writer.bytes(item.block);
      break;
  }
}

function writeChange(writer: ByteWriter, change: PropertyChange): void {
  const names = Object.keys(CHANGE_BITS) as (keyof PropertyChange)[];
  writer.u8(names.reduce((bits, name) => bits | (change[name] ? CHANGE_BITS[name] : 0), 0));
  if (change.before !== undefined) writeExtras(writer, change.before);
}

function readChange(reader: ByteReader): PropertyChange {
  const bits = reader.u8();
  return {
    before: bits & CHANGE_BITS.before ? readExtras(reader) : undefined,
    isAliasFreed: (bits & CHANGE_BITS.isAliasFreed) !== 0,
    isNameFreed: (bits & CHANGE_BITS.isNameFreed) !== 0,
    isReported: (bits & CHANGE_BITS.isReported) !== 0,
  };
}

/** Covers an item's numbers, lengths and encoding names. */
const ITEM_HEAD_BYTES = 64;
/** The maximum UTF-8 size of one UTF-16 code unit. */
const UNIT_BYTES = 3;
const LOGICAL_TYPE_BYTES = 2;

/** An upper bound for the encoded size of an item. */
export function itemBytes(item: ImportItem): number {
  const names = item.measurements.reduce((bytes, { length }) => bytes + 4 + UNIT_BYTES * length, 0);
  const content =
    item.kind === "rows"
      ? item.block.length + LOGICAL_TYPE_BYTES * (item.meanings?.length ?? 0)
      : item.kind === "series"
        ? propertyBytes(item) + (item.change === undefined ? 0 : 2 + propertyBytes(item.change.before ?? {}))
        : 0;
  return ITEM_HEAD_BYTES + UNIT_BYTES * item.device.length + names + content;
}

function propertyBytes({ alias, tags, attributes, settings }: SeriesProperties): number {
  let bytes = alias === undefined ? 0 : 4 + UNIT_BYTES * alias.length;
  for (const pairs of [tags, attributes, settings])
    for (const [key, value] of pairs ?? []) bytes += 12 + UNIT_BYTES * (key.length + value.length);
  return bytes;
}

/** Encodes the items of a change range for transfer between clusters. */
export function encodeItems(items: readonly ImportItem[]): Uint8Array {
  // Sizing the buffer up front avoids copies: chunks are large and put pressure on the garbage collector.
  const writer = new ByteWriter(items.reduce((bytes, item) => bytes + itemBytes(item), 4));
  writeItems(writer, items);
  return writer.view();
}

/** The blocks are unvalidated views of `bytes`. Throws FRAME_MALFORMED if the bytes are not a list of items. */
export function decodeItems(bytes: Uint8Array): readonly ImportItem[] {
  const reader = new ByteReader(bytes, "change range items");
  const items = readItems(reader);
  if (items.some(({ kind }) => kind === "begin")) reader.fail("unexpected begin item");
  reader.end();
  return items;
}

/** The blocks are views of the reader's bytes. Throws FRAME_MALFORMED if these are not an import. */
export function readImport(reader: ByteReader): ImportCommand {
  const origin = { feed: reader.u53(), group: reader.u32() };
  const feedPosition = { index: reader.u53(), name: reader.u53() };
  const cut = reader.u53();
  const splits = Array.from({ length: reader.count(16) }, () => ({
    group: reader.u32(),
    epoch: reader.u53(),
    parts: Array.from({ length: reader.count(4) }, () => reader.u32()),
  }));
  return { kind: "import", origin, feedPosition, cut, splits, items: readItems(reader) };
}

function readItems(reader: ByteReader): readonly ImportItem[] {
  return Array.from({ length: reader.count(25) }, () => readItem(reader));
}

function readItem(reader: ByteReader): ImportItem {
  const code = reader.u8();
  const place: RangePlace = { major: reader.u53(), minor: reader.u53() };
  const device = reader.text();
  const measurements = Array.from({ length: reader.count(4) }, () => reader.text());
  const common = { place, device, measurements };
  switch (code) {
    case ITEM_CODES.begin: {
      const done = { index: reader.u53(), name: reader.u53() };
      return { ...common, kind: "begin", done: done.name === 0 ? undefined : done };
    }
    case ITEM_CODES.deletion:
    case GUARDED_DELETION: {
      const deletion = { dropsSeries: reader.u8() === 1, from: reader.i64(), to: reader.i64() };
      return { ...common, kind: "deletion", ...deletion, ...(code === GUARDED_DELETION && { isGuarded: true }) };
    }
    case ITEM_CODES.series:
    case CHANGED_SERIES: {
      const type = reader.u8();
      if (measurements.length !== 1 || !Object.values<number>(DataType).includes(type))
        reader.fail("malformed series item");
      const path = `${device}.${measurements[0]}`;
      return {
        ...common,
        kind: "series",
        path,
        type: type as DataType,
        encoding: reader.text(),
        compression: reader.text(),
        ...(reader.u8() === 1 && { isAligned: true }),
        ...readExtras(reader),
        ...(code === CHANGED_SERIES && { change: readChange(reader) }),
      };
    }
    case ITEM_CODES.rows:
      return { ...common, kind: "rows", block: reader.bytes() };
    case ROWS_WITH_LOGICAL_TYPES:
      return {
        ...common,
        kind: "rows",
        block: reader.bytes(),
        meanings: measurements.map(() => readExtras(reader).meaning),
      };
    default:
      return reader.fail(`unknown item kind ${code}`);
  }
}
