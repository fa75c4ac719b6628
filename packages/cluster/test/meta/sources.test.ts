import * as v from "valibot";
import { expect, it } from "vitest";
import { SOURCE_COMMAND, type SourcePlan, Sources } from "../../src/meta/sources.ts";

const SOURCE: SourcePlan = {
  ...{ feed: 7, clusterUuid: "edge", clusterName: "factory 7", targetPath: "root.f7" },
  passesOn: [{ clusterUuid: "machine", path: "root.m" }],
};

it("keeps the last report of each source, and leaves no trace in a cluster that never had one", () => {
  const sources = new Sources();
  expect([sources.store(), sources.byFeed.size]).toEqual([{}, 0]);
  const note = (source: SourcePlan) => sources.execute({ kind: "noteSource", ...source });
  expect(note(SOURCE)).toEqual({ ok: true, affected: 1 });
  expect(note(SOURCE)).toEqual({ ok: true, affected: 0 });
  const renamed = { ...SOURCE, clusterName: "factory seven" };
  expect(note(renamed)).toEqual({ ok: true, affected: 1 });
  const copy = new Sources();
  copy.restore(JSON.parse(JSON.stringify(sources.store())));
  expect(copy.byFeed).toEqual(new Map([[7, renamed]]));
  expect(copy.execute({ kind: "noteSource", ...renamed })).toEqual({ ok: true, affected: 0 });
  expect(copy.execute({ kind: "forgetSource", feed: 7 })).toEqual({ ok: true, affected: 1 });
  expect(copy.execute({ kind: "forgetSource", feed: 7 })).toEqual({ ok: true, affected: 0 });
  expect(copy.store()).toEqual({ sources: [] });
});

it("rejects sources beyond the limit, but accepts updates of known ones", () => {
  const sources = new Sources();
  const sourceOf = (feed: number) => ({ ...SOURCE, feed, passesOn: [] });
  sources.restore({ sources: Array.from({ length: 10_000 }, (_, i) => sourceOf(i + 1)) });
  expect(sources.execute({ kind: "noteSource", ...sourceOf(10_001) })).toMatchObject({ code: "UNSUPPORTED" });
  expect(sources.execute({ kind: "noteSource", ...SOURCE })).toMatchObject({ affected: 1 });
  const passesOn = Array.from({ length: 10_000 }, (_, i) => ({ clusterUuid: `c${i}`, path: "root" }));
  expect(sources.execute({ kind: "noteSource", ...sourceOf(8), passesOn })).toMatchObject({ code: "UNSUPPORTED" });
  expect(sources.byFeed.size).toBe(10_000);
});

it("accepts only well-formed commands", () => {
  const command = { kind: "noteSource", ...SOURCE };
  expect(v.parse(SOURCE_COMMAND, { ...command, more: 1 })).toEqual(command);
  for (const fields of [
    { ...command, feed: 0 },
    { ...command, feed: "7" },
    { ...command, clusterUuid: "" },
    { ...command, targetPath: undefined },
    { ...command, passesOn: undefined },
    { ...command, passesOn: [null] },
    { ...command, passesOn: [{ clusterUuid: "a" }] },
    { kind: "forgetSource" },
  ])
    expect(v.is(SOURCE_COMMAND, fields)).toBe(false);
});
