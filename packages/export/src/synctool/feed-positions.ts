import type { Transaction } from "@ringtide/delta";
import type { ChangeFeedPosition, Slots } from "@ringtide/proto";

/*
 * A table records its progress in its commits, as a feed position per range of slots. It is not recorded per group,
 * because groups split, whereas a slot always has an owner. The transaction names are stored: do not change them.
 */

/** The table has all changes of the slots [from, to) up to this feed position. */
export interface Reached {
  readonly from: number;
  readonly to: number;
  readonly feedPosition: ChangeFeedPosition;
}

const NAME = /^ringtide:(\d+):(\d+)-(\d+)$/;

export function transactionsOf(feed: number, { from, to, feedPosition }: Reached): readonly Transaction[] {
  const appId = `ringtide:${feed}:${from}-${to - 1}`;
  return [
    { appId, version: feedPosition.index },
    { appId: `${appId}:name`, version: feedPosition.name },
  ];
}

/** Returns the name of the transaction that counts the rows exported from a group. */
export function rowCounterOf(feed: number, group: number): string {
  return `ringtide:${feed}:rows:${group}`;
}

/**
 * Returns every position that a table has recorded for these slots, over the chosen feeds. Where ranges overlap, the later
 * one applies.
 */
export function reachedIn(
  transactions: ReadonlyMap<string, number>,
  takesFeed: (feed: number) => boolean,
  slots: Slots,
): readonly Reached[] {
  return Array.from(transactions).flatMap(([appId, index]) => {
    const [, feed, first, last] = NAME.exec(appId) ?? [];
    if (feed === undefined || !takesFeed(Number(feed))) return [];
    const feedPosition = { index, name: transactions.get(`${appId}:name`) ?? 0 };
    return slotsWithin(slots, Number(first), Number(last) + 1).map(([from, to]) => ({ from, to, feedPosition }));
  });
}

/** Returns the intersection of the slots with [from, to). */
export function slotsWithin(slots: Slots, from: number, to: number): Slots {
  return slots
    .map(([first, end]) => [Math.max(first, from), Math.min(end, to)] as const)
    .filter(([first, end]) => first < end);
}
