import {
  type Column,
  clearBit,
  concatColumns,
  decodedBytesOf,
  fullPresence,
  hasBit,
  type Pack,
  type PackRows,
  pooledValues,
  takeColumn,
} from "@ringtide/tsfile";

/** Approximate memory of a column's objects. */
const COLUMN_BYTES = 400;

/** The last point of each member of a pack, in one column. */
export interface LastOfMembers {
  /** Has no value for a member without points. */
  readonly values: Column;
  /** Undefined if each point is at its member's last time. */
  readonly times: Float64Array | undefined;
}

/** By column. They are a small part of a pack's rows, so they can stay cached when those do not. */
export type PackLasts = readonly (LastOfMembers | undefined)[];

export function bytesOfLasts({ members }: Pack, lasts: PackLasts): number {
  let bytes = 8 * lasts.length;
  for (const one of lasts)
    if (one !== undefined)
      bytes +=
        COLUMN_BYTES +
        decodedBytesOf({ rows: members, times: undefined, columns: [one.values] }) +
        (one.times?.byteLength ?? 0);
  return bytes;
}

export function lastsIn(rows: PackRows, at: number): LastOfMembers {
  const { starts, members } = rows.pack;
  const present = rows.presence(at);
  const lastRows = new Uint32Array(members);
  for (let member = 0; member < members; member++) {
    let row = (starts[member + 1] as number) - 1;
    while (!hasBit(present, row) && row > (starts[member] as number)) row--;
    lastRows[member] = row;
  }
  // The taken values may share their buffer, which the cache must not keep.
  const values = concatColumns([rows.take(at, lastRows)]);
  if (present === undefined) return { values, times: undefined };
  const times = rows.times();
  return { values, times: Float64Array.from(lastRows, (row) => times[row] as number) };
}

/** The values that these members have in their last rows. */
export function inLastRows({ lastTimes }: Pack, { values, times }: LastOfMembers, members: Uint32Array): Column {
  const taken = takeColumn(values, members, pooledValues);
  if (times === undefined) return taken;
  let { present } = taken;
  for (let i = 0; i < members.length; i++) {
    if (times[members[i] as number] === lastTimes[members[i] as number]) continue;
    present ??= fullPresence(members.length);
    clearBit(present, i);
  }
  return { ...taken, present };
}
