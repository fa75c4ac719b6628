import type { Transaction } from "@ringtide/delta";
import type { CopyBorder, Slots } from "@ringtide/proto";

/*
 * How far a table is stands in its commits: for runs of slots, the border of a feed. Not for groups: these split, and slots
 * always belong to somebody.
 */

/** The table has everything of the slots [from, to) up to the border. */
export interface Reached {
  readonly from: number;
  readonly to: number;
  readonly border: CopyBorder;
}

const NAME = /^ringtide:(\d+):(\d+)-(\d+)$/;

export function transactionsOf(feed: number, { from, to, border }: Reached): readonly Transaction[] {
  const appId = `ringtide:${feed}:${from}-${to - 1}`;
  return [
    { appId, version: border.index },
    { appId: `${appId}:name`, version: border.name },
  ];
}

/** The transaction that counts the rows which a table has got from a group. */
export function rowCounterOf(feed: number, group: number): string {
  return `ringtide:${feed}:rows:${group}`;
}

/** What a table has ever reached of these slots. Of runs that overlap, the later border holds. */
export function reachedIn(transactions: ReadonlyMap<string, number>, feed: number, slots: Slots): readonly Reached[] {
  return Array.from(transactions).flatMap(([appId, index]) => {
    const [, of, first, last] = NAME.exec(appId) ?? [];
    if (Number(of) !== feed) return [];
    const border = { index, name: transactions.get(`${appId}:name`) ?? 0 };
    return slotsWithin(slots, Number(first), Number(last) + 1).map(([from, to]) => ({ from, to, border }));
  });
}

/** Those of the slots that lie in [from, to). */
export function slotsWithin(slots: Slots, from: number, to: number): Slots {
  return slots
    .map(([first, end]) => [Math.max(first, from), Math.min(end, to)] as const)
    .filter(([first, end]) => first < end);
}
