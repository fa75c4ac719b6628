import { sleep } from "@ringtide/common";
import type { Caller } from "@ringtide/session";
import { beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { BodyWrite } from "../src/lines/body.ts";
import { ExportFile } from "../src/lines/export-file.ts";
import { NameCache } from "../src/lines/name-cache.ts";
import { RecentLines } from "../src/lines/recent-lines.ts";
import type { Report } from "../src/lines/report.ts";
import { BatchWriter } from "../src/rows/batch-writer.ts";
import type { ParsedRows } from "../src/rows/parsed-rows.ts";
import { TestNode } from "./mqtt/support.ts";

/** Three nodes with one replica each, so that the first knows only some devices. */

let node: TestNode;
let caller: Caller;
beforeAll(async () => {
  node = await TestNode.start(3, { default_replica_num: "1", enable_auto_create_schema: "false" });
  const serving = node.host.serving();
  const logIn = serving.sessions.logIn({ user: "root", password: "root", from: "client:1", endpoint: "influx" });
  caller = { node: serving, principal: await node.run(logIn) };
  await node.sql("CREATE DATABASE root.db");
  for (let i = 0; i < 6; i++) await node.sql(`CREATE TIMESERIES root.db.m${i}.v WITH DATATYPE=DOUBLE`);
});

/** Writes a body. A number among its parts is a pause of the sender, in ms. */
function write(
  parts: readonly (string | number)[],
  writer = new BatchWriter(node.host, "line"),
  logInMs = 0,
  keepOnly?: (bytes: number) => void,
): Promise<Report> {
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for (const part of parts)
      if (typeof part === "number") await sleep(node.host.clock, part);
      else yield new TextEncoder().encode(part);
  }
  const cache = new NameCache();
  return node.run(
    new BodyWrite(
      { host: node.host, cache, recentLines: () => new RecentLines(), writer },
      { ...caller, logInMs },
      new ExportFile("db", ""),
      "ms",
    ).run(chunks(), keepOnly),
  );
}

it.each([
  ["no template", [], 3],
  ["a template", ["CREATE SCHEMA TEMPLATE t (v DOUBLE)", "SET SCHEMA TEMPLATE t TO root.db.m9"], 7],
])("refuses thousands of unknown series in a few inserts, with %s", async (_, statements, maxInserts) => {
  for (const statement of statements) await node.sql(statement);
  const inserts = vi.spyOn(caller.node.sessions, "insertNumbered");
  onTestFinished(() => inserts.mockRestore());
  const value = statements.length;
  const report = await write([Array.from({ length: 600 }, (_, i) => `m${i} v=${value},a=1,b=1,c=1 1\n`).join("")]);
  expect(inserts.mock.calls.length).toBeLessThanOrEqual(maxInserts);
  expect(report).toMatchObject({ points: 6, badLines: 600, codes: new Set(["PATH_NOT_FOUND"]) });
  expect(report.first[0]?.message).toContain("root.db.m0.a does not exist");
  expect(Object.values(await node.values("root.db"))).toEqual(Array(6).fill([value]));
});

/** Every row fills a batch, which takes 3 s to write. */
class SlowWriter extends BatchWriter {
  override get maxBatchBytes(): number {
    return 1;
  }

  override async write(as: Caller, batch: ParsedRows): ReturnType<BatchWriter["write"]> {
    await sleep(node.host.clock, 3000);
    return super.write(as, batch);
  }
}

it("responds within 4 s of the last byte, although two batches are pending", async () => {
  const sinceMs = node.nowMs;
  const writing = write(["m0 v=1 1\n", "m0 v=2 2\n"], new SlowWriter(node.host, "line"));
  await expect(writing).rejects.toMatchObject({ code: "WRITE_TIMEOUT" });
  expect(node.nowMs - sinceMs).toBeLessThan(4000);
});

it("responds within 4 s, including a slow login", async () => {
  const sinceMs = node.nowMs;
  const writing = write(["m0 v=1 1"], new SlowWriter(node.host, "line"), 2000);
  await expect(writing).rejects.toMatchObject({ code: "WRITE_TIMEOUT" });
  expect(node.nowMs - sinceMs).toBeLessThan(2000);
});

it("does not count a wait against a sender that was still sending", async () => {
  const body = ["m0 v=1 1\n", "m0 v=2 2\n", 2900, "m0 v=3 3"];
  expect(await write(body, new SlowWriter(node.host, "line"))).toMatchObject({ points: 3 });
});

it.each([
  ["slow sender returns its memory if others wait for it", 1500, 2000, [256 * 1024]],
  ["slow sender keeps its memory if nobody waits", 1500, 1, []],
  ["fast sender keeps its memory", 100, 200, []],
])("a %s", async (_, pauseMs, waitMs, expected) => {
  const memory = sleep(node.host.clock, waitMs);
  const waiting = caller.node.sessions.writeGate.waitFor({ user: "root", protocol: "line" }, 1, memory, {
    waitedMs: 0,
    isContinued: false,
  });
  const kept: number[] = [];
  const parts = [`m0 v=1 1\n${`#${"x".repeat(1022)}\n`.repeat(600)}`, pauseMs, "m1 v=", "1 1\n"];
  expect(await write(parts, undefined, 0, (bytes) => kept.push(bytes))).toMatchObject({ points: 2, badLines: 0 });
  await node.run(waiting);
  expect(kept).toEqual(expected);
});
