import { type Column, type ColumnValues, DataType, isPresent, type TextVector } from "@ringtide/tsfile";

/** Rows [from, to) of a batch. */
export interface RowRange {
  readonly from: number;
  readonly to: number;
}

/** Returns a copy of the column without the values in these row ranges, which must ascend and not overlap. */
export function withoutValues(column: Column, rows: number, ranges: readonly RowRange[]): Column {
  if (ranges.length === 0) return column;
  const present = new Uint8Array((rows + 7) >> 3);
  let row = 0;
  const keepUpTo = (end: number) => {
    for (; row < end; row++)
      if (isPresent(column, row)) present[row >> 3] = (present[row >> 3] as number) | (1 << (row & 7));
  };
  for (const { from, to } of ranges) {
    keepUpTo(from);
    row = to;
  }
  keepUpTo(rows);
  return { ...zeroed(column, ranges), present };
}

/** Clears the removed cells: a cell without a value must hold 0 or the empty string. */
function zeroed(column: ColumnValues, ranges: readonly RowRange[]): ColumnValues {
  switch (column.type) {
    case DataType.BOOLEAN:
      return { type: column.type, values: filled(column.values.slice(), 0, ranges) };
    case DataType.INT32:
      return { type: column.type, values: filled(column.values.slice(), 0, ranges) };
    case DataType.INT64:
      return { type: column.type, values: filled(column.values.slice(), 0n, ranges) };
    case DataType.FLOAT:
      return { type: column.type, values: filled(column.values.slice(), 0, ranges) };
    case DataType.DOUBLE:
      return { type: column.type, values: filled(column.values.slice(), 0, ranges) };
    case DataType.TEXT:
    case DataType.BLOB:
      return { type: column.type, values: emptied(column.values, ranges) };
  }
}

function filled<V, A extends { fill(value: V, from: number, to: number): unknown }>(
  values: A,
  zero: V,
  ranges: readonly RowRange[],
): A {
  for (const { from, to } of ranges) values.fill(zero, from, to);
  return values;
}

function emptied({ offsets, bytes }: TextVector, ranges: readonly RowRange[]): TextVector {
  const startOf = (row: number) => offsets[row] as number;
  const cutBytes = ranges.reduce((sum, { from, to }) => sum + startOf(to) - startOf(from), 0);
  const rest = new Uint8Array(bytes.length - cutBytes);
  const moved = offsets.slice();
  let cut = 0;
  let kept = 0;
  let row = 0;
  for (const { from, to } of ranges) {
    rest.set(bytes.subarray(kept, startOf(from)), kept - cut);
    for (; row < from; row++) moved[row] = startOf(row) - cut;
    moved.fill(startOf(from) - cut, from, to);
    row = to;
    kept = startOf(to);
    cut += kept - startOf(from);
  }
  rest.set(bytes.subarray(kept), kept - cut);
  for (; row < offsets.length; row++) moved[row] = startOf(row) - cut;
  return { offsets: moved, bytes: rest };
}
