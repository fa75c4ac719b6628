import { readdirSync } from "node:fs";
import { NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { createInlineCompute, nullLogger, PathPattern, utf8Bytes } from "@ringtide/common";
import { createDisk, createMetrics, openLevelKv, systemClock } from "@ringtide/common/node";
import { Engine, IndexCache } from "@ringtide/engine";
import { eventually, HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { connectPinned } from "../robustness/support/pinned-session.ts";
import { caughtUp, filesEverywhere } from "../support/cluster.ts";
import { hasSwitchedTo, releasedNodes } from "./support/released-nodes.ts";

const DEVICES = Array.from({ length: 12 }, (_, i) => `root.trimmed.d${i}`);

/** Reads the checkpoints of a stopped node. */
async function storedBy({ dataDirectory }: NodeProcess) {
  const kv = await openLevelKv(`${dataDirectory}/kv`);
  const ports = { disk: createDisk(), clock: systemClock };
  const stored = { histories: 0, horizons: {} as Record<string, bigint> };
  for (const name of readdirSync(`${dataDirectory}/groups`)) {
    const engine = await Engine.open({
      ...ports,
      kv,
      group: Number(name),
      directory: `${dataDirectory}/groups/${name}`,
      kvPrefix: utf8Bytes(`group/${name}/`),
      compute: createInlineCompute(ports),
      logger: nullLogger,
      metrics: createMetrics(),
      indexCache: new IndexCache(0),
      slotStrategy: { name: "device-hash", slotCount: 10_000, salt: 2333 },
      autoCreateSeries: false,
      maxEntryBytes: 0,
    });
    if (engine.changes.hasBegun) stored.histories++;
    for (const { path, time } of await engine.changes.horizons([new PathPattern("root.**")]))
      stored.horizons[path] = time;
    await engine.close();
  }
  await kv.close();
  return stored;
}

it("no horizon is stored beside 0.6.0, and the last upgrade puts each at the first point of its device", async () => {
  const { nodes } = await releasedNodes("baef76a0c");
  const [first, ...others] = nodes as [NodeProcess, ...NodeProcess[]];
  const addresses = nodes.map(({ rpc }) => rpc);
  const upgrade = async (node: NodeProcess): Promise<void> => {
    await node.startAs("today");
    await caughtUp(addresses);
  };
  const execute = async (...statements: readonly string[]): Promise<void> => {
    const session = await connectPinned(first.rpc, HANG_LIMIT_MS);
    for (const sql of statements) await session.execute(sql);
    await session.close();
  };
  await Promise.all(nodes.map((node) => node.startAs("released")));
  await expect.poll(() => hasSwitchedTo(6, nodes)).toBe(true);
  await first.stop();
  await upgrade(first);
  await execute(
    ...DEVICES.map((device) => `INSERT INTO ${device}(time, s) VALUES (1, 1), (20, 2), (30, 3)`),
    "DELETE FROM root.trimmed.** WHERE time < 10",
    "FLUSH",
  );
  await filesEverywhere(addresses);
  await first.stop();
  expect(await storedBy(first)).toEqual({ histories: 0, horizons: {} });

  await upgrade(first);
  for (const node of others) {
    await node.stop();
    await upgrade(node);
  }
  await expect.poll(() => hasSwitchedTo(NEWEST_CLUSTER_VERSION, nodes)).toBe(true);
  const begunGroups = (): number => new Set(nodes.flatMap(({ output }) => groupsWithHistory(output))).size;
  const groups = readdirSync(`${first.dataDirectory}/groups`).length;
  await eventually("all groups have their horizons", async () => begunGroups() === groups);
  await execute("DELETE FROM root.trimmed.d0 WHERE time >= 15 AND time < 25", "FLUSH");
  await filesEverywhere(addresses);
  await first.stop();
  const horizons = Object.fromEntries(DEVICES.map((device, i) => [device, i === 0 ? 25n : 20n]));
  expect(await storedBy(first)).toEqual({ histories: groups, horizons });
});

function groupsWithHistory(output: string): readonly string[] {
  const lines = output.split("\n").filter((line) => line.includes('"message":"tracking changes"'));
  return lines.map((line) => (JSON.parse(line) as { readonly group: string }).group);
}
