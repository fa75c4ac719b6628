import {
  blockBatch,
  encodeBlock,
  knownEncoderVersion,
  MAX_BLOCK_COLUMNS,
  MAX_BLOCK_ROWS,
  openBlock,
  selectColumns,
  sliceBatch,
} from "@ringtide/tsfile";
import type { DeviceBlock, ImportItem } from "../api.ts";

/** The positions reserved for each row: one for every column that a block can have. */
const COLUMN_ROOM = MAX_BLOCK_COLUMNS;
/**
 * The distance between the `minor` positions of adjacent items. It gives each part of a divided item its own position,
 * which encodes how much of the item remains, and so means the same however the item is divided.
 */
export const ITEM_ROOM = MAX_BLOCK_ROWS * COLUMN_ROOM;

type Halves = readonly [ImportItem, ImportItem];

/**
 * Divides an item into two with the same combined effect; the first gets an earlier position. Returns undefined if the
 * item is indivisible, or if a faulty sync client left no free position before it.
 */
export function divideItem(item: ImportItem): Halves | undefined {
  const halves = divideRows(item) ?? divideSeries(item);
  return halves !== undefined && halves[0].place.minor > 0 ? halves : undefined;
}

function divideRows(item: ImportItem): Halves | undefined {
  if (item.kind !== "rows") return undefined;
  const { rows, encoderVersion } = openBlock(item.block);
  if (rows < 2) return undefined;
  const batch = blockBatch(item.block);
  const middle = rows >>> 1;
  const part = (from: number, to: number): ImportItem => ({
    ...item,
    place: before(item, (rows - to) * COLUMN_ROOM),
    block: encodeBlock(sliceBatch(batch, from, to), knownEncoderVersion(encoderVersion)),
  });
  return [part(0, middle), part(middle, rows)];
}

function divideSeries(item: ImportItem): Halves | undefined {
  const { measurements } = item;
  if (measurements.length < 2 || item.kind === "series" || item.kind === "begin") return undefined;
  const middle = measurements.length >>> 1;
  const part = (from: number, to: number): ImportItem => {
    const place = before(item, measurements.length - to);
    const some = { place, measurements: measurements.slice(from, to) };
    if (item.kind !== "rows") return { ...item, ...some };
    const columns = some.measurements.map((_, i) => from + i);
    return { ...withOnlyColumns(item, columns), place };
  };
  return [part(0, middle), part(middle, measurements.length)];
}

export function withOnlyColumns<Rows extends DeviceBlock>(rows: Rows, kept: readonly number[]): Rows {
  const { measurements, block, meanings } = rows;
  return {
    ...rows,
    measurements: kept.map((i) => measurements[i] as string),
    block: selectColumns(block, kept),
    ...(meanings && { meanings: kept.map((i) => meanings[i]) }),
  };
}

function before({ place: { major, minor } }: ImportItem, distance: number): ImportItem["place"] {
  return { major, minor: minor - distance };
}
