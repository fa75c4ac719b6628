import type { CopySettings } from "@ringtide/proto";
import * as v from "valibot";
import { expect, it } from "vitest";
import { FEED_COMMAND, Feeds } from "../../src/meta/feeds.ts";

const settings: CopySettings = { kind: "sync", clusterUuid: "c-1", clusterName: "centre", targetPath: "root.f7" };

it("a feed keeps its id for as long as it exists, and leaves no trace in a cluster that never had one", () => {
  const feeds = new Feeds();
  expect([feeds.store(), feeds.list]).toEqual([{}, []]);
  expect(feeds.execute({ kind: "createFeed", id: 7, name: "centre", settings })).toEqual({ ok: true, affected: 1 });
  expect(feeds.execute({ kind: "createFeed", id: 8, name: "centre", settings })).toEqual({ ok: true, affected: 0 });
  const copy = new Feeds();
  copy.restore(feeds.store());
  expect(copy.list).toEqual([{ id: 7, name: "centre", settings, isPaused: false }]);
  expect(copy.execute({ kind: "dropFeed", name: "centre" })).toEqual({ ok: true, affected: 1 });
  expect(copy.execute({ kind: "dropFeed", name: "centre" })).toEqual({ ok: true, affected: 0 });
  expect(copy.list).toEqual([]);
});

it("pauses one feed and resumes it", () => {
  const feeds = new Feeds();
  for (const [id, name] of ["a", "b"].entries()) feeds.execute({ kind: "createFeed", id: id + 1, name, settings });
  const pause = (name: string, isPaused: boolean) => feeds.execute({ kind: "pauseFeed", name, isPaused });
  expect(pause("b", true)).toEqual({ ok: true, affected: 1 });
  expect(pause("b", true)).toEqual({ ok: true, affected: 0 });
  expect(pause("c", true)).toEqual({ ok: true, affected: 0 });
  expect(feeds.list.map(({ name, isPaused }) => [name, isPaused])).toEqual([
    ["a", false],
    ["b", true],
  ]);
  expect(pause("b", false)).toEqual({ ok: true, affected: 1 });
  expect(feeds.list.some(({ isPaused }) => isPaused)).toBe(false);
});

it("drops ahead feeds together with the feed that they belong to", () => {
  const feeds = new Feeds();
  for (const [id, name] of ["a", "b"].entries()) feeds.execute({ kind: "createFeed", id: id + 1, name, settings });
  for (const id of ["1", "2"])
    feeds.execute({ kind: "createFeed", id: 7, name: `${id}-ahead-16`, settings: { kind: "ahead", of: id } });
  feeds.execute({ kind: "dropFeed", name: "a" });
  expect(feeds.list.map(({ name }) => name)).toEqual(["b", "2-ahead-16"]);
});

it("rejects feeds beyond the limit, and malformed commands", () => {
  const feeds = new Feeds();
  const outcomes = Array.from({ length: 65 }, (_, i) =>
    feeds.execute({ kind: "createFeed", id: i + 1, name: `copy ${i}`, settings }),
  );
  expect(outcomes.filter(({ ok }) => ok)).toHaveLength(64);
  expect(outcomes.at(-1)).toMatchObject({ ok: false, code: "UNSUPPORTED" });
  for (const fields of [
    { kind: "createFeed", name: "a", settings },
    { kind: "createFeed", name: "", id: 1, settings },
    { kind: "createFeed", name: "a", id: 1 },
    { kind: "createFeed", name: "a", id: 1, settings: { kind: "other" } },
    { kind: "createFeed", name: "a", id: 1, settings: { kind: "sync", address: 5 } },
    { kind: "createFeed", name: "a", id: 1, settings: { kind: "sync", address: "x".repeat(5000) } },
    { kind: "pauseFeed", name: "a" },
    { kind: "x", name: "a" },
  ])
    expect(v.is(FEED_COMMAND, fields)).toBe(false);
  const command = { kind: "createFeed", name: "a", id: 1, settings: { kind: "export", address: "h:1" } };
  expect(v.parse(FEED_COMMAND, { ...command, more: 2 })).toEqual(command);
});
