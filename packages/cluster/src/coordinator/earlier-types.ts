import type { DeviceBlock, LooseValue, WrittenRow } from "@ringtide/engine";
import { DataType, openBlock, type Typed } from "@ringtide/tsfile";

/*
 * Until all nodes support STRING, BLOB, DATE and TIMESTAMP, inserts behave as they do on the older nodes: they create
 * TEXT, INT32 and INT64 series.
 */

export function withoutLogicalTypes({ device, measurements, block }: DeviceBlock): DeviceBlock {
  return { device, measurements, block };
}

export function withoutTicks(row: WrittenRow): WrittenRow {
  const plain = (value: LooseValue): LooseValue =>
    value.kind === "text" ? { kind: "text", value: value.value } : value;
  return { ...row, values: row.values.map(plain) };
}

/** Throws BLOCK_MALFORMED if the block's header is invalid. */
export function blockHasBlobs({ block }: DeviceBlock): boolean {
  const view = openBlock(block);
  return Array.from({ length: view.columnCount }, (_, i) => view.type(i)).includes(DataType.BLOB);
}

export function rowHasBlobs({ values }: WrittenRow): boolean {
  return values.some(({ kind }) => kind === "blob");
}

export function hasLaterType({ type, meaning }: Typed): boolean {
  return type === DataType.BLOB || meaning !== undefined;
}
