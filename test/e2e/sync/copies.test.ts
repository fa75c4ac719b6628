import { existsSync, statSync } from "node:fs";
import { type LocalClusterState, restartNode } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { createDisk, systemClock } from "@ringtide/common/node";
import { RangeReader } from "@ringtide/engine";
import type { ChangeFeed, CopyCommand, CopyLinks, CopyNext, CopySource } from "@ringtide/proto";
import { openBlock } from "@ringtide/tsfile";
import { afterAll, beforeAll, expect, it } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { askToCopy, beginCopy } from "../../support/copy-client.ts";

const EVERY = { everyMs: 10_000 };

let state: LocalClusterState;
beforeAll(async () => {
  state = await startTestCluster({ nodes: 1, flags: { bind_address: "0.0.0.0" } });
});
afterAll(() => endTestCluster(state));

function directory(): string {
  return state.nodes[0]?.dataDirectory ?? "";
}

function ask<T>(command: CopyCommand, as?: Readonly<Record<string, string>>): Promise<T> {
  return askToCopy<T>(directory(), command, as);
}

async function write(...values: readonly string[]): Promise<void> {
  const session = await connect({ addresses: [state.nodes[0]?.rpc ?? ""] });
  for (const value of values) await session.execute(`INSERT INTO root.a.d(time, s) VALUES (${value})`);
  await session.close();
}

/** Reads all changes that a sync target is missing. Returns the number of rows, and the groups that had changes. */
async function take(feed: number, centre: string) {
  const { groups, slotStrategy, encoderVersion } = await ask<CopySource>({ do: "greet" });
  const done: number[] = [];
  let rows = 0;
  for (const { group } of groups) {
    const { state: found, end } = await ask<CopyNext>({ do: "next", feed, group, ...EVERY });
    if (found !== "range" || end === undefined) continue;
    const links = await ask<CopyLinks>({ do: "link", supportsDeviceTags: true, feed, group, end, centre });
    expect(await ask<CopyLinks>({ do: "link", supportsDeviceTags: true, feed, group, end, centre })).toEqual(links);
    const ports = { disk: createDisk(), clock: systemClock };
    const reader = await RangeReader.open({
      ...ports,
      group,
      directory: links.directory,
      slotStrategy,
      encoderVersion,
    });
    expect(reader.totalBytes).toBe(links.bytes);
    for await (const item of reader.items()) if (item.kind === "rows") rows += openBlock(item.block).rows;
    await ask({ do: "unlink", group, centre });
    expect(existsSync(links.directory)).toBe(false);
    const note = `copied ${centre}`;
    expect(await ask<CopyNext>({ do: "next", feed, group, finished: end, note, ...EVERY })).toEqual({
      epoch: 0,
      splits: [],
      state: "idle",
      done: end,
      note,
    });
    done.push(group);
  }
  return { rows, groups: done };
}

it("gives the owner's programs the changes that a sync target is missing, between feed positions", async () => {
  for (const name of ["owner-key", "owner-door.json"])
    expect(statSync(`${directory()}/${name}`).mode & 0o777).toBe(0o600);
  await beginCopy(directory());
  const settings = { kind: "sync", clusterName: "centre", targetPath: "root.f7" } as const;
  const feed = await ask<ChangeFeed>({ do: "begin", name: "other", settings });
  expect(feed).toEqual({ id: expect.any(Number) as number, name: "other", settings, isPaused: false });
  expect(await ask({ do: "begin", name: "other", settings: { kind: "sync" } })).toEqual(feed);
  await write("1, 1", "2, 2", "3, 3");
  const first = await take(feed.id, "centre-1");
  expect(first).toEqual({ rows: 3, groups: [expect.any(Number)] });
  expect(await take(feed.id, "centre-1")).toEqual({ rows: 0, groups: [] });
  await write("4, 4");
  expect(await take(feed.id, "centre-1")).toEqual({ rows: 1, groups: first.groups });
  expect(await ask({ do: "end", name: "other" })).toEqual({ changed: true });
  const group = first.groups[0] ?? 0;
  await expect(ask({ do: "next", feed: feed.id, group, ...EVERY })).rejects.toMatchObject({ code: "BORDER_UNKNOWN" });
});

it("serves only the owner, even while the cluster requires no passwords", async () => {
  for (const as of [{ "ringtide-password": "root" }, { "ringtide-user": "" }, { "ringtide-user": "ann" }])
    await expect(ask({ do: "greet" }, as)).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
});

it("rejects invalid commands, and creates no hard links outside its directory", async () => {
  const end = { index: 1, name: 1 };
  const { groups } = await ask<CopySource>({ do: "greet" });
  const group = groups[0]?.group ?? 0;
  for (const centre of ["..", ".", "../../x", "a/b", "", "a b"])
    await expect(ask({ do: "link", supportsDeviceTags: true, feed: 1, group, end, centre })).rejects.toMatchObject({
      code: "CONFIG_INVALID_VALUE",
    });
  const refused = [
    [{ do: "nothing" }, "UNSUPPORTED"],
    [{ do: "begin", name: "x", settings: { kind: "theft" } }, "FRAME_MALFORMED"],
    [{ do: "next", feed: 1, group, ...EVERY }, "BORDER_UNKNOWN"],
    [{ do: "link", supportsDeviceTags: true, feed: 1, group, end: 5, centre: "x" }, "CONFIG_INVALID_VALUE"],
    [{ do: "link", supportsDeviceTags: true, feed: 1, group, end, centre: "x" }, "BORDER_UNKNOWN"],
    [{ do: "link", supportsDeviceTags: true, feed: 1, group: 77, end, centre: "x" }, "NOT_LEADER"],
  ] as const;
  for (const [command, code] of refused)
    await expect(ask(command as CopyCommand), JSON.stringify(command)).rejects.toMatchObject({ code });
});

it("leaves a group that has moved away to the sync clients of other nodes", async () => {
  const feed = await ask<ChangeFeed>({ do: "begin", name: "moved", settings: { kind: "sync" } });
  const answer = await ask<CopyNext>({ do: "next", feed: feed.id, group: 77, ...EVERY });
  expect(answer).toMatchObject({ state: "elsewhere" });
});

it("releases hard links when the node restarts", async () => {
  const feed = await ask<ChangeFeed>({ do: "begin", name: "late", settings: { kind: "sync" } });
  await write("5, 5");
  const { groups } = await ask<CopySource>({ do: "greet" });
  let linked = "";
  for (const { group } of groups) {
    const { end } = await ask<CopyNext>({ do: "next", feed: feed.id, group, ...EVERY });
    if (end === undefined) continue;
    linked = (await ask<CopyLinks>({ do: "link", supportsDeviceTags: true, feed: feed.id, group, end, centre: "c" }))
      .directory;
  }
  expect(existsSync(linked)).toBe(true);
  state = await restartNode(state.directory, 1);
  expect(existsSync(linked)).toBe(false);
  expect((await ask<CopySource>({ do: "greet" })).feeds).toContainEqual(feed);
});
