import { describe, expect, it } from "vitest";
import {
  decodeFeed,
  decodeFeedUpdate,
  encodeFeed,
  encodeFeedUpdate,
  type FeedNews,
  type FeedPosition,
} from "../src/feeds/feed.ts";
import { FeedTable } from "../src/feeds/feed-table.ts";
import { decodeKeptDeletions, encodeKeptDeletion } from "../src/feeds/kept-deletions.ts";

const NOTE = Uint8Array.of(1, 2);

function news(id: number, has?: FeedPosition, note?: Uint8Array): FeedNews {
  return { id, has, note };
}

describe("the feed table", () => {
  it("advances a feed only when its consumer confirms the exact position at which the range ends", () => {
    const table = new FeedTable([], []);
    const close = (index: number, feedPosition: number, ...some: FeedNews[]) =>
      table.flush(index, { feedPosition, news: some, flushedMs: 0, gone: [] }, 5);
    close(10, 111, news(1));
    const end = { index: 10, name: 111, nextSeriesId: 5, flushedMs: 0 };
    expect(table.list).toEqual([
      { id: 1, done: undefined, end, missedDeletions: 0, lost: undefined, note: new Uint8Array(0) },
    ]);
    // The same log index with another name: the consumer followed another incarnation of this group.
    close(20, 222, news(1, { index: 10, name: 999 }));
    expect(table.list[0]).toMatchObject({ done: undefined, end });
    close(30, 333, news(1, { index: 10, name: 111 }, NOTE));
    expect(table.list[0]).toMatchObject({ done: end, end: { index: 30, name: 333 }, note: NOTE });
    // A duplicate has no effect, and the note stays.
    close(40, 444, news(1, { index: 10, name: 111 }));
    expect(table.list[0]).toMatchObject({ done: end, end: { index: 30, name: 333 }, note: NOTE });
    expect(table.newestPosition).toBe(30);
  });

  it("reports a feed's losses until they are acknowledged, and then only later ones", () => {
    const table = new FeedTable([], [], 10);
    const close = (index: number, ...some: FeedNews[]) =>
      table.flush(index, { feedPosition: index, news: some, flushedMs: 0, gone: [] }, 5);
    close(10, news(1), news(2));
    const lose = (index: number, from: bigint) => {
      table.lose([1, 2], { from, to: from + 5n });
      table.keep(index, new Uint8Array(20));
    };
    lose(11, 100n);
    const [first, second] = table.list;
    expect(first).toMatchObject({ lost: { from: 100n, to: 105n }, missedDeletions: 11 });
    const update = { feedPosition: 0, news: [{ ...news(1), acknowledgesLosses: true }], flushedMs: 0, gone: [] };
    expect(decodeFeedUpdate(encodeFeedUpdate(update))).toEqual(update);
    table.flush(12, update, 5);
    expect(table.list).toEqual([{ ...first, lost: undefined, missedDeletions: 0 }, second]);
    lose(13, 300n);
    expect(table.list).toMatchObject([
      { lost: { from: 300n, to: 305n }, missedDeletions: 13 },
      { lost: { from: 100n, to: 305n }, missedDeletions: 13 },
    ]);
  });

  it("lets a new feed begin where the range of another one ends", () => {
    const table = new FeedTable([], []);
    const first = { index: 10, name: 7 };
    table.flush(10, { feedPosition: 7, news: [news(1)], flushedMs: 0, gone: [] }, 5);
    table.flush(
      20,
      { feedPosition: 8, news: [news(2, first), news(3, { index: 10, name: 9 })], flushedMs: 0, gone: [] },
      6,
    );
    expect(table.list).toMatchObject([
      { id: 1, done: undefined, end: first },
      { id: 2, done: { ...first, nextSeriesId: 5 }, end: { index: 20, name: 8 } },
      { id: 3, done: undefined, end: { index: 20, name: 8 } },
    ]);
  });

  it("gives the same position to all feeds that wait for one", () => {
    const table = new FeedTable([], []);
    table.flush(10, { feedPosition: 0, news: [news(1), news(2)], flushedMs: 0, gone: [] }, 1);
    expect(table.newestPosition).toBe(0);
    table.flush(11, { feedPosition: 7, news: [], flushedMs: 0, gone: [] }, 1);
    expect(table.list.map(({ end }) => end?.index)).toEqual([11, 11]);
    table.flush(12, { feedPosition: 8, news: [], flushedMs: 0, gone: [1, 2] }, 1);
    expect(table.list).toEqual([]);
    expect(table.newestPosition).toBe(0);
  });

  it("keeps a deletion until every feed has it", () => {
    const table = new FeedTable([], []);
    expect(table.keepsDeletions).toBe(false);
    table.flush(10, { feedPosition: 7, news: [news(1), news(2)], flushedMs: 0, gone: [] }, 1);
    expect(table.keepsDeletions).toBe(true);
    table.keep(15, NOTE);
    const first = { index: 10, name: 7 };
    table.flush(20, { feedPosition: 8, news: [news(1, first), news(2, first)], flushedMs: 0, gone: [] }, 1);
    expect(table.capture().kept).toEqual([{ index: 15, encoded: NOTE }]);
    table.flush(30, { feedPosition: 9, news: [news(1, { index: 20, name: 8 })], flushedMs: 0, gone: [] }, 1);
    expect(table.capture().forgotten).toEqual([]);
    table.flush(40, { feedPosition: 0, news: [news(2, { index: 20, name: 8 })], flushedMs: 0, gone: [] }, 1);
    expect(table.capture().forgotten).toEqual([{ index: 15, bytes: 2 }]);
  });

  it("drops the oldest deletions above its limit, and records that for the feeds that miss them", () => {
    const table = new FeedTable([], [], 3);
    table.flush(10, { feedPosition: 7, news: [news(1)], flushedMs: 0, gone: [] }, 1);
    for (const index of [11, 12, 13]) table.keep(index, NOTE);
    expect(table.list[0]?.missedDeletions).toBe(12);
    expect(table.capture()).toMatchObject({ kept: [{ index: 13 }], forgotten: [] });

    const large = new FeedTable([], [], 320);
    large.flush(10, { feedPosition: 7, news: [news(1)], flushedMs: 0, gone: [] }, 1);
    const missed = Array.from({ length: 180 }, (_, i) => {
      large.keep(11 + i, NOTE);
      return large.list[0]?.missedDeletions;
    });
    // Many at once: each time, the whole list is copied.
    expect(Array.from(new Set(missed))).toEqual([0, 21, 32]);
  });

  it("records the times that a consumer will never receive", () => {
    const table = new FeedTable([], []);
    table.flush(10, { feedPosition: 7, news: [news(1), news(2)], flushedMs: 0, gone: [] }, 1);
    const lost = () => table.list.map((feed) => feed.lost);
    table.lose([1, 3], { from: 5n, to: 9n });
    table.lose([1], { from: 6n, to: 8n });
    // The third feed has not requested a range yet.
    expect(lost()).toEqual([{ from: 5n, to: 9n }, undefined, { from: 5n, to: 9n }]);
    table.lose([1, 2], { from: 3n, to: 12n });
    expect(lost()).toEqual([
      { from: 3n, to: 12n },
      { from: 3n, to: 12n },
      { from: 5n, to: 9n },
    ]);
    for (const feed of table.list) expect(decodeFeed(feed.id, encodeFeed(feed))).toEqual(feed);
  });

  it("keeps all that one entry deletes", () => {
    const table = new FeedTable([], []);
    table.flush(10, { feedPosition: 7, news: [news(1)], flushedMs: 0, gone: [] }, 1);
    const one = {
      dropsSeries: false,
      from: 1n,
      to: 2n,
      devices: [{ path: "root.a", measurements: ["s"] }],
      role: "unlimited" as const,
    };
    const other = { ...one, dropsSeries: true, devices: [{ path: "root.b", measurements: ["s", "t"] }] };
    for (const deletion of [one, other]) table.keep(11, encodeKeptDeletion(deletion));
    const [kept, ...more] = table.capture().kept;
    expect(more).toEqual([]);
    expect(decodeKeptDeletions(11, kept?.encoded ?? NOTE)).toEqual([one, other].map((all) => ({ index: 11, ...all })));
    table.flush(20, { feedPosition: 8, news: [news(1, { index: 10, name: 7 })], flushedMs: 0, gone: [] }, 1);
    table.flush(30, { feedPosition: 9, news: [news(1, { index: 20, name: 8 })], flushedMs: 0, gone: [] }, 1);
    expect(table.capture().forgotten).toEqual([{ index: 11, bytes: kept?.encoded.length }]);
  });

  it("decodes the feed updates that it encoded, and refuses other bytes", () => {
    const update = { feedPosition: 7, news: [news(1, { index: 9, name: 8 }, NOTE), news(2)], flushedMs: 0, gone: [3] };
    const bytes = encodeFeedUpdate(update);
    expect(decodeFeedUpdate(bytes)).toEqual(update);
    expect(() => decodeFeedUpdate(bytes.subarray(1))).toThrowError(/unknown version/);
    expect(() => decodeFeedUpdate(bytes.subarray(0, -1))).toThrowError(/feed update/);
  });
});
