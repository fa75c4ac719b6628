import type { Feed, ReplicaStorage } from "@ringtide/engine";
import { beforeEach, expect, it } from "vitest";
import { FeedProgress } from "../../src/data/feed-progress.ts";

const DAY_MS = 86_400_000;
const HOUR_MS = 3_600_000;
const BEGAN_MS = Date.UTC(2026, 0, 1);
const settings = { kind: "sync", since: new Date(BEGAN_MS).toISOString() } as const;

let nowMs: number;
let silentMs: number | undefined;
let feeds: readonly Feed[];
let hasNews: boolean;

beforeEach(() => {
  [nowMs, silentMs, feeds, hasNews] = [0, undefined, [], true];
});

const storage = {
  feeds: () => feeds,
  files: () => [],
  memtableBytes: 0,
  hasNewsAfter: () => hasNews,
} as Partial<ReplicaStorage> as ReplicaStorage;

function makeProgress(): FeedProgress {
  return new FeedProgress({
    storage: () => storage,
    metaState: { feeds: [{ id: 1, settings }] },
    silentMs: () => silentMs,
    clock: { monotonicMs: () => nowMs, wallMs: () => BEGAN_MS + nowMs },
  });
}

/** The replica leads from `fromMs` to `toMs`. */
function waitingAfter(progress: FeedProgress, fromMs: number, toMs: number): number | undefined {
  for (nowMs = fromMs; nowMs <= toMs; nowMs += 10_000) progress.tick();
  nowMs = toMs;
  const seconds = progress.status()[0]?.secondsWaiting;
  return seconds === undefined ? undefined : seconds * 1000;
}

function feedWith(feedPositions: Partial<Pick<Feed, "done" | "end">>): Feed {
  return {
    ...{ id: 1, done: undefined, end: undefined, missedDeletions: 0, lost: undefined },
    ...feedPositions,
    note: new Uint8Array(0),
  };
}

it("reports how long rows have waited unrequested, even for a group that was never requested", () => {
  const progress = makeProgress();
  expect(waitingAfter(progress, 0, HOUR_MS / 2), "a new leader cannot know yet").toBeUndefined();
  expect(waitingAfter(progress, HOUR_MS / 2, 2 * HOUR_MS)).toBe(2 * HOUR_MS);
  const end = { index: 5, name: 1, nextSeriesId: 1, flushedMs: BEGAN_MS + HOUR_MS };
  feeds = [feedWith({ end })];
  expect(waitingAfter(progress, 2 * HOUR_MS, 3 * HOUR_MS)).toBe(2 * HOUR_MS);
  silentMs = 10_000;
  expect(waitingAfter(progress, 3 * HOUR_MS, 4 * HOUR_MS)).toBe(10_000);
  hasNews = false;
  feeds = [feedWith({ done: end })];
  expect(waitingAfter(progress, 4 * HOUR_MS, 5 * HOUR_MS)).toBeUndefined();
});

it("keeps counting after a leader change", () => {
  const flushedMs = BEGAN_MS;
  feeds = [feedWith({ done: { index: 5, name: 1, nextSeriesId: 1, flushedMs } })];
  const progress = makeProgress();
  expect(waitingAfter(progress, 9 * DAY_MS, 9 * DAY_MS + HOUR_MS / 2)).toBeUndefined();
  expect(waitingAfter(progress, 9 * DAY_MS + HOUR_MS / 2, 9 * DAY_MS + HOUR_MS)).toBe(9 * DAY_MS + HOUR_MS);
});
