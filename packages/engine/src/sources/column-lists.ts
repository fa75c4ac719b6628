/** Stands for a list in which all series are missing. */
export const NO_SERIES = -1;
/** Stands for a list that has not been looked up. */
export const UNKNOWN_LIST = -2;

/**
 * Says in which columns rows have the series of their devices. A list has the column of each series, or -1. Devices that
 * leave out values have their series in many orders.
 */
export class ColumnLists {
  /** The lists, one after another, up to `length`. */
  columns: Int16Array = new Int16Array(0);
  length = 0;

  /** Adds the first `width` of these columns as a list, unless the previous one has them. Returns its start. */
  add(found: readonly number[], width: number): number {
    const start = this.length;
    let isSame = start >= width;
    let isEmpty = true;
    for (let i = 0; i < width; i++) {
      isSame &&= found[i] === this.columns[start - width + i];
      isEmpty &&= found[i] === -1;
    }
    if (isEmpty) return NO_SERIES;
    if (isSame) return start - width;
    this.length += width;
    if (this.length > this.columns.length) {
      const larger = new Int16Array(this.length + start);
      larger.set(this.columns);
      this.columns = larger;
    }
    for (let i = 0; i < width; i++) this.columns[start + i] = found[i] as number;
    return start;
  }
}

/** The lists of a pack's members for one list of series. Scans share it, and add the members that they read. */
export class MemberColumns extends ColumnLists {
  /** The start of each member's list. */
  readonly starts: Int32Array;

  constructor(members: number) {
    super();
    this.starts = new Int32Array(members).fill(UNKNOWN_LIST);
  }
}
