import type { Column } from "@ringtide/tsfile";

type Present = Column["present"];

/** Returns the presence bitmap of the rows that are non-null in both columns. */
export function inBoth(a: Present, b: Present): Present {
  if (a === undefined || a === b) return b;
  if (b === undefined) return a;
  const both = new Uint8Array(a.length);
  for (let i = 0; i < both.length; i++) both[i] = (a[i] as number) & (b[i] as number);
  return both;
}

/** Returns the presence bitmap of the rows that are non-null in all columns. */
export function inAll(columns: readonly Column[]): Present {
  let present: Present;
  for (const column of columns) present = inBoth(present, column.present);
  return present;
}

/** Returns the presence bitmap of the rows that are non-null in any column. */
export function inAny(columns: readonly Column[]): Present {
  const [first, ...others] = columns;
  if (first === undefined || columns.some((column) => column.present === undefined)) return undefined;
  const any = (first.present as Uint8Array).slice();
  for (const { present } of others)
    for (let i = 0; i < any.length; i++) any[i] = (any[i] as number) | (present?.[i] as number);
  return any;
}

export function hasValue(present: Present, row: number): boolean {
  return present === undefined || (((present[row >>> 3] as number) >>> (row & 7)) & 1) === 1;
}

/** Clears the presence bits of the rows for which `fits` is 0. */
export function withoutUnfit(present: Present, fits: Uint8Array): Present {
  if (!fits.includes(0)) return present;
  const left = new Uint8Array((fits.length + 7) >>> 3);
  for (let row = 0; row < fits.length; row++)
    if (fits[row] === 1 && hasValue(present, row)) left[row >>> 3] = (left[row >>> 3] as number) | (1 << (row & 7));
  return left;
}
