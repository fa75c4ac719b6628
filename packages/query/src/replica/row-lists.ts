/* Lists of numbers, such as the rows of a table of devices. */

export function rowsAt(rows: Uint32Array, positions: Uint32Array): Uint32Array {
  const taken = new Uint32Array(positions.length);
  for (let at = 0; at < taken.length; at++) taken[at] = rows[positions[at] as number] as number;
  return taken;
}

export function joined(lists: readonly Uint32Array[]): Uint32Array {
  const all = new Uint32Array(lists.reduce((count, { length }) => count + length, 0));
  let count = 0;
  for (const list of lists) {
    all.set(list, count);
    count += list.length;
  }
  return all;
}
