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

/** Of each row. A block has no more columns. */
const COLUMN_ROOM = MAX_BLOCK_COLUMNS;
/**
 * The `minor` places of neighbouring items are so far apart. So parts of an item have places of their own, which say how much
 * of it is still to come: they mean the same however somebody else divides it.
 */
export const ITEM_ROOM = MAX_BLOCK_ROWS * COLUMN_ROOM;

type Halves = readonly [ImportItem, ImportItem];

/**
 * Two items that together do the same, the first one at a place before it. Undefined when there is nothing to divide, or no
 * room before the item, as a faulty sender may place it.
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

/** The rows with these of their columns. */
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
