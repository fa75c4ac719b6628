import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { DAMAGES } from "../support/file-damages.ts";
import { GROUP, newRequest, replicaOf } from "../support/nodes.ts";
import { RealNodes } from "../support/real-nodes.ts";
import { range, SMALL, timesAt, writeLarge } from "../support/small-logs.ts";

/** Tests damage to LevelDB's files, which the simulated key-value store does not have. */

/** Forms a cluster, and writes 60 rows. Resolves when every node has truncated its log. */
async function filled(count: number): Promise<RealNodes> {
  const nodes = await RealNodes.form(count, SMALL);
  await nodes.node(1).cluster.coordinator.writeMeta(newRequest(), { kind: "createStorageGroup", path: "root.sg0" });
  for (let time = 0; time < 60; time++) await writeLarge(nodes.node(1), time);
  await eventually("all nodes have truncated their logs", () =>
    [...nodes.running.values()].every((node) => replicaOf(node, GROUP).raft.status().firstIndex > 1),
  );
  return nodes;
}

/** Flips one bit in the middle of a file of the node's key-value store. */
function rot(nodes: RealNodes, id: number): string {
  const store = join(nodes.directory(id), "kv");
  const name =
    readdirSync(store).find((one) => one.endsWith(".ldb")) ??
    readdirSync(store).find((one) => one.startsWith("MANIFEST"));
  const file = join(store, name ?? "no file");
  const bytes = readFileSync(file);
  const at = bytes.length >> 1;
  bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
  writeFileSync(file, bytes);
  return file;
}

/** Starts node 3, and checks that it serves all groups, accepts a write and has all rows. */
async function expectRecovery(nodes: RealNodes): Promise<void> {
  const node = await nodes.start(3);
  await eventually("it serves", () => node.cluster.localStatus().replicas.every(({ serves }) => serves));
  await writeLarge(node, 60);
  await expect.poll(() => timesAt(node)).toEqual(range(61));
}

it("refuses to start when every replica is damaged, and names the damage", async () => {
  const nodes = await filled(3);
  await nodes.stop(1, 2, 3);
  const files = [1, 2, 3].map((id) => rot(nodes, id));
  const errors = await Promise.all([1, 2, 3].map((id) => nodes.start(id).catch((error: unknown) => error)));
  for (const [i, error] of errors.entries()) {
    expect(error).toMatchObject({ code: "DISK_CORRUPT" });
    expect(String(error)).toMatch(/is damaged at byte \d+.*rebuilt for .*data\(1,0\).*every replica is damaged/s);
    expect(String(error)).toContain(files[i]);
  }
});

it("refuses to start when there is no other replica, and leaves everything as it was", async () => {
  const nodes = await filled(1);
  await nodes.stop(1);
  const file = rot(nodes, 1);
  const before = readdirSync(nodes.directory(1)).sort();
  const error = await nodes.start(1).catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ code: "DISK_CORRUPT" });
  expect(String(error)).toContain(`${file} is damaged at byte`);
  expect(String(error)).toContain("no other node has a replica");
  expect(readdirSync(nodes.directory(1)).sort()).toEqual(before);
  // The node starts once the file is repaired, for example from a copy.
  const bytes = readFileSync(file);
  const at = bytes.length >> 1;
  bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
  writeFileSync(file, bytes);
  await nodes.start(1);
  await eventually("it serves", () => replicaOf(nodes.node(1), GROUP).raft.serves);
  expect(await timesAt(nodes.node(1))).toEqual(range(60));
});

it("rebuilds a store with a damaged table from the other replicas", async () => {
  const nodes = await filled(3);
  await nodes.stop(3);
  rot(nodes, 3);
  await expectRecovery(nodes);
});

it("starts with a damaged CURRENT or MANIFEST file", async () => {
  const nodes = await filled(3);
  const store = join(nodes.directory(3), "kv");
  for (const prefix of ["CURRENT", "MANIFEST-"])
    for (const damage of Object.values(DAMAGES)) {
      await nodes.stop(3);
      const file = join(store, readdirSync(store).find((name) => name.startsWith(prefix)) ?? "no file");
      writeFileSync(file, damage(readFileSync(file)));
      await expectRecovery(nodes);
    }
});
