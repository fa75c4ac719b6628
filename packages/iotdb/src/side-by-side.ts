import { RingtideError } from "@ringtide/common";

/** Returns the indexes of parallel lists. Throws TABLET_SHAPE if their lengths differ. */
export function sideBySide(...lists: readonly { readonly length: number }[]): readonly number[] {
  const [first] = lists;
  if (lists.some(({ length }) => length !== first?.length))
    throw new RingtideError(
      "TABLET_SHAPE",
      `the lists of the request differ in length: ${lists.map((list) => list.length)}`,
    );
  return Array.from({ length: first?.length ?? 0 }, (_, i) => i);
}

export function at<T>(list: readonly T[], i: number): T {
  return list[i] as T;
}
