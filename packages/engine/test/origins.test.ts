import { describe, expect, it } from "vitest";
import { type KnownSplit, Origins, PASSING_GROUPS, WHOLE_DEVICE } from "../src/feeds/origins.ts";

const note = (index: number, minor: number) => ({
  feedPosition: { index, name: 2 ** 52 + index },
  cut: 2 ** 50 + 1,
  place: { major: 2 ** 45, minor },
  epoch: 0,
  isInherited: false,
});

it("keeps the notes of many origins apart, in little memory", () => {
  const origins = new Origins([
    { feed: 1, group: 5, note: note(10, 1) },
    { feed: 2, group: 5, note: note(11, 2) },
    { feed: 1, group: 6, note: note(12, 3) },
  ]);
  origins.note({ feed: 1, group: 7 }, note(13, 4));
  origins.note({ feed: 1, group: 5 }, note(14, 5));
  const noted = (feed: number, group: number, index: number, minor: number) => {
    const { feedPosition, cut, place } = note(index, minor);
    const missing = origins.missing({ feed, group }, { feedPosition, cut, splits: [] });
    if (missing === "mismatch") return "mismatch";
    return [minor - 1, minor, minor + 1].map((at) => missing({ ...place, minor: at }));
  };
  const UP_TO = [false, false, true];
  expect([noted(1, 5, 14, 5), noted(2, 5, 11, 2), noted(1, 6, 12, 3), noted(1, 7, 13, 4)]).toEqual(
    Array(4).fill(UP_TO),
  );
  expect(noted(1, 5, 10, 1)).toBe("mismatch");
  expect(origins.capture()).toEqual([
    { feed: 1, group: 7, note: note(13, 4) },
    { feed: 1, group: 5, note: note(14, 5) },
  ]);
  expect(origins.capture()).toEqual([]);
  origins.forget(1);
  origins.note({ feed: 1, group: 6 }, note(20, 1));
  expect(origins.capture()).toEqual([
    { feed: 1, group: 5, note: undefined },
    { feed: 1, group: 6, note: note(20, 1) },
    { feed: 1, group: 7, note: undefined },
  ]);
});

it("restarts a partly imported device when the files differ, but never a complete one", () => {
  const origins = new Origins([{ feed: 1, group: 5, note: note(10, 2) }]);
  const { feedPosition, cut, place } = note(10, 1);
  const misses = (minor: number, itsCut: number) => {
    const missing = origins.missing({ feed: 1, group: 5 }, { feedPosition, cut: itsCut, splits: [] });
    return missing !== "mismatch" && missing({ ...place, minor });
  };
  expect([misses(1, cut), misses(1, cut + 1)]).toEqual([false, true]);
  origins.note({ feed: 1, group: 5 }, note(10, WHOLE_DEVICE));
  expect([misses(1, cut), misses(1, cut + 1), misses(WHOLE_DEVICE, cut + 1)]).toEqual([false, false, false]);
});

it("refuses a feed that claims more groups than a cluster has", () => {
  const known = Array.from({ length: 16_384 }, (_, group) => ({ feed: 1, group, note: note(1, 1) }));
  const origins = new Origins(known);
  const range = { feedPosition: { index: 1, name: 1 }, cut: 1, splits: [] };
  expect(origins.missing({ feed: 1, group: 20_000 }, range)).toBe("mismatch");
  expect(origins.missing({ feed: 2, group: 20_000 }, range)).not.toBe("mismatch");
});

it("records no more groups than a cluster has, also when a feed lists splits of many", () => {
  const known = Array.from({ length: 16_000 }, (_, group) => ({ feed: 1, group, note: note(1, 1) }));
  const origins = new Origins(known);
  origins.noteSplits(
    1,
    Array.from({ length: 1000 }, (_, i) => ({ group: 15_500 + i, epoch: 5, parts: [] })),
  );
  expect(origins.capture()).toHaveLength(884);
  expect(origins.isTooOld({ feed: 1, group: 16_383 }, 4)).toBe(true);
  expect(origins.isTooOld({ feed: 1, group: 16_384 }, 4)).toBe(false);
});

it("keeps few notes of finished transfers, the same ones on each replica", () => {
  const alias = (i: number) => PASSING_GROUPS.first + ((i * 7919) % 5000);
  const known = Array.from({ length: 1000 }, (_, i) => ({ feed: 1, group: alias(i), note: note(1, 1) }));
  const forgotten = [known, known.toReversed()].map((some) => {
    const origins = new Origins(some);
    for (const group of [5, 2 ** 31 + 5, 2 ** 31 + 2 ** 30 + 5]) origins.note({ feed: 1, group }, note(1, 1));
    for (let i = 1000; i < 1010; i++) origins.note({ feed: 1, group: alias(i) }, note(1, 1));
    return new Set(origins.capture().flatMap((one) => (one.note === undefined ? [one.group] : [])));
  });
  expect(forgotten[0]?.size).toBe(10);
  expect(forgotten[1]).toEqual(forgotten[0]);
});

describe("parts of a group that has split", () => {
  const { feedPosition, cut, place } = note(10, 4);
  const at = (minor: number) => ({ ...place, minor });
  /** Group 5 has split at 100 into itself, 6 and 7, and again at 200 into itself and 8. */
  const FIRST = { group: 5, epoch: 100, parts: [6, 7] };
  const SECOND = { group: 5, epoch: 200, parts: [8] };
  const takes = (origins: Origins, group: number, splits: readonly KnownSplit[]) => {
    const missing = origins.missing({ feed: 1, group }, { feedPosition, cut, splits });
    return missing !== "mismatch" && [4, 5, 6].map((minor) => missing(at(minor)));
  };

  it("resume at their parent's position, whichever sends first", () => {
    const origins = new Origins([{ feed: 1, group: 5, note: note(10, 4) }]);
    const alone = new Origins([{ feed: 1, group: 5, note: note(10, 4) }]);
    alone.noteSplits(1, [{ group: 5, epoch: 100, parts: [] }, FIRST]);
    expect(takes(alone, 6, [FIRST]), "named twice").toEqual([false, true, true]);
    // No import has mentioned the split yet.
    expect(takes(origins, 6, [FIRST])).toEqual([false, true, true]);
    expect(takes(origins, 6, [])).toEqual([true, true, true]);
    origins.noteSplits(1, [FIRST]);
    origins.note({ feed: 1, group: 5 }, { feedPosition, cut, place: at(5) });
    for (const group of [6, 7]) expect(takes(origins, group, [FIRST])).toEqual([false, true, true]);
    // The second part has what the group has sent since the first split.
    origins.noteSplits(1, [FIRST, SECOND]);
    origins.note({ feed: 1, group: 5 }, { feedPosition, cut, place: at(6) });
    expect(takes(origins, 8, [FIRST, SECOND])).toEqual([false, false, true]);
    expect(takes(origins, 7, [FIRST])).toEqual([false, true, true]);
  });

  it("resume there also after a second split, when nothing has arrived since the first", () => {
    const THIRD = { group: 7, epoch: 150, parts: [9] };
    const origins = new Origins([{ feed: 1, group: 5, note: note(10, 4) }]);
    origins.noteSplits(1, [{ group: 9, epoch: 150, parts: [] }, THIRD, FIRST]);
    for (const group of [6, 7, 9]) expect(takes(origins, group, [FIRST])).toEqual([false, true, true]);
    expect([5, 7, 9].map((group) => origins.isTooOld({ feed: 1, group }, 99))).toEqual([true, true, true]);
    // The recorded progress is inherited, not the part's own, so its first range may begin anywhere.
    expect(origins.lastRange({ feed: 1, group: 6 })).toBeUndefined();
    origins.note({ feed: 1, group: 6 }, { feedPosition, cut, place });
    expect(origins.lastRange({ feed: 1, group: 6 })).toEqual(feedPosition);
  });
});
