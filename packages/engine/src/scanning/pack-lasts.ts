import { type Column, isPresent, type Pack, type PackRows, takeColumn } from "@ringtide/tsfile";

/** A pack's members may be spread over several runs of a scan. This many packs are kept from one run to the next. */
const KEPT_PACKS = 8;

/** The last point of each member of a pack, in one column. */
export interface LastOfMembers {
  /** Has no value for a member without points. */
  readonly values: Column;
  /** Undefined if each point is at its member's last time. */
  readonly times: Float64Array | undefined;
}

/** Extracts the last points from packs. They are a small part of a pack's rows, which need not stay in memory. */
export class PackLasts {
  readonly #packs = new Map<Pack, (LastOfMembers | undefined)[]>();

  /** Returns a function that finds the last points of a column. */
  of(rows: PackRows): (column: number) => LastOfMembers {
    const columns = this.#packs.get(rows.pack) ?? [];
    this.#packs.delete(rows.pack);
    this.#packs.set(rows.pack, columns);
    if (this.#packs.size > KEPT_PACKS) this.#packs.delete(this.#packs.keys().next().value as Pack);
    return (column) => {
      columns[column] ??= lastsIn(rows, column);
      return columns[column];
    };
  }
}

function lastsIn(rows: PackRows, at: number): LastOfMembers {
  const { starts, members } = rows.pack;
  const column = rows.borrowColumn(at);
  const lastRows = new Uint32Array(members);
  for (let member = 0; member < members; member++) {
    let row = (starts[member + 1] as number) - 1;
    while (!isPresent(column, row) && row > (starts[member] as number)) row--;
    lastRows[member] = row;
  }
  const values = takeColumn(column, lastRows);
  if (column.present === undefined) return { values, times: undefined };
  const times = rows.times();
  return { values, times: Float64Array.from(lastRows, (row) => times[row] as number) };
}
