/* The state of a cluster, such as its placement and its marks, is kept when all nodes are stopped and then upgraded. */

import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { addressOf } from "@ringtide/cli";
import { fetchRing, fetchStatus, type LogsReport, type MovesReport, operate } from "@ringtide/client";
import { SeededRandom } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { caughtUp, filesEverywhere, NO_TIMEOUTS } from "../support/cluster.ts";
import { wallClockOptions } from "../support/wall-clock.ts";
import { answerOf } from "./support/answers.ts";
import { releasedNodes } from "./support/released-nodes.ts";
import type { ReleasedPrograms } from "./support/released-programs.ts";
import { at } from "./support/tags.ts";

const SITES = ["east", "east", "west"];
/** Enough devices that every group has some. */
const DEVICES = 12;

async function upgradeAll(
  nodes: readonly NodeProcess[],
  flagsOf: (node: NodeProcess) => string[] = () => [],
): Promise<void> {
  await Promise.all(nodes.map((node) => node.stop()));
  await Promise.all(nodes.map((node) => node.startAs("today", flagsOf(node))));
  await caughtUp(nodes.map(({ rpc }) => rpc));
}

async function writeAndFlush(programs: ReleasedPrograms, { rpc }: NodeProcess, devices: number): Promise<void> {
  const session = await (await programs.client()).connect({ addresses: [rpc], ...NO_TIMEOUTS });
  try {
    for (let i = 0; i < devices; i++) await session.execute(`INSERT INTO root.plant.d${i}(time, s) VALUES (1, 1.5)`);
    await session.execute("FLUSH");
  } finally {
    await session.close();
  }
}

it("a cluster that 0.4.0 has placed well moves no data", async () => {
  const { programs, nodes } = await releasedNodes("24583581");
  const [first] = nodes as [NodeProcess];
  const flagsOf = (node: NodeProcess) => ["--default_replica_num", "2", "--location", `${SITES[nodes.indexOf(node)]}`];
  await Promise.all(nodes.map((node) => node.startAs("released", flagsOf(node))));
  const released = await programs.client();
  const address = addressOf(first.rpc);
  const members = async () => (await fetchRing(address)).groups.map((group) => group.members);
  await expect.poll(members).toEqual(Array(3).fill(expect.arrayContaining([3])));
  await expect.poll(() => released.operate(address, { do: "moves" })).toMatchObject({ moves: [], waiting: [] });
  // One device makes the sizes of the groups as uneven as possible.
  await writeAndFlush(programs, first, 1);
  const placed = await members();

  // The nodes record their weights at different times, so the weight must be too close to 1 to cause a move.
  await upgradeAll(nodes, (node) => [...flagsOf(node), "--weight", "1.01"]);
  await expect
    .poll(async () => (await fetchStatus(address)).nodes.map(({ weight }) => weight))
    .toEqual([1.01, 1.01, 1.01]);
  expect(await operate<MovesReport>(address, { do: "moves" })).toMatchObject({ moves: [], waiting: [] });
  expect(await members()).toEqual(placed);
  expect((await fetchStatus(address)).sites?.map(({ site }) => site)).toEqual(["east", "west"]);
});

it("one of the four nodes that vote in a meta group of 0.4.0 becomes a learner", async () => {
  const { programs, nodes } = await releasedNodes("24583581", 4);
  const [first, , , added] = nodes as [NodeProcess, NodeProcess, NodeProcess, NodeProcess];
  await Promise.all(nodes.slice(0, -1).map((node) => node.startAs("released")));
  const released = await programs.client();
  const address = addressOf(first.rpc);
  await expect.poll(() => released.operate(address, { do: "pause", isPaused: true })).toBeDefined();
  await added.startAs("released");
  const counts = async (ask: typeof operate) => {
    const [meta] = (await ask<LogsReport>(address, { do: "logs" })).groups;
    return { voters: meta?.voters.length, learners: meta?.learners.length };
  };
  await expect.poll(() => counts(released.operate)).toEqual({ voters: 4, learners: 0 });
  await upgradeAll(nodes);
  await expect.poll(() => counts(operate)).toEqual({ voters: 3, learners: 1 });
});

it("a replica that 0.4.0 has marked as differing returns to service", async () => {
  const { programs, nodes } = await releasedNodes("24583581");
  const [marked] = nodes as [NodeProcess];
  await Promise.all(nodes.map((node) => node.startAs("released")));
  await writeAndFlush(programs, marked, DEVICES);
  await caughtUp(nodes.map(({ rpc }) => rpc));
  await marked.stop();
  // The release leaves this mark if it stops before a replaced replica is back in service.
  const group = Math.max(...readdirSync(`${marked.dataDirectory}/groups`).map(Number));
  const path = `${marked.dataDirectory}/aside/marks.json`;
  mkdirSync(`${marked.dataDirectory}/aside`, { recursive: true });
  writeFileSync(path, JSON.stringify([[group, { is: "begun", sinceMs: Date.now() }]]));
  await upgradeAll(nodes);
  await expect.poll(() => JSON.parse(readFileSync(path, "utf8"))).toMatchObject([[group, { is: "done" }]]);
});

it("a probation that 0.5.0 began a day ahead is shortened", async () => {
  const { nodes } = await releasedNodes("f7d665ff");
  const [first, , last] = nodes as [NodeProcess, NodeProcess, NodeProcess];
  const args = ["--dead_node_after_ms", "500"];
  const environment = { NODE_OPTIONS: wallClockOptions(Date.now() + 86_400_000) };
  const startAhead = (node: NodeProcess): Promise<void> => {
    node.startWith({ version: "released", args, environment });
    return node.prints("ready: clients on");
  };
  const states = async () => ((await fetchStatus(addressOf(first.rpc))).notices ?? []).map(({ state }) => state);
  await Promise.all(nodes.map(startAhead));
  for (let deaths = 0; deaths < 2; deaths++) {
    await last.kill();
    await expect.poll(states).toEqual(["dead"]);
    await startAhead(last);
    await expect.poll(states).not.toContain("dead");
  }
  await expect.poll(states).toEqual(["probation"]);
  await upgradeAll(nodes, () => args);
  await expect.poll(states).toEqual([]);
});

it("large groups with the files of 0.3.0 split by size, and keep every row", async () => {
  const { programs, nodes } = await releasedNodes("7e4ced9c");
  const [first] = nodes as [NodeProcess];
  const addresses = nodes.map(({ rpc }) => rpc);
  await Promise.all(nodes.map((node) => node.startAs("released")));
  const session = await (await programs.client()).connect({ addresses, ...NO_TIMEOUTS });
  onTestFinished(() => session.close());
  // About 1.3 MB for each of three groups, and half of that after a split. Random values do not compress.
  const random = new SeededRandom(1);
  const times = Array.from({ length: 2000 }, (_, row) => row);
  for (let device = 0; device < 240; device++) {
    const values = times.map(() => random.between(0, 1) / 3);
    await session.insert({ device: `root.large.d${device}`, times, columns: [{ name: "s", type: "DOUBLE", values }] });
  }
  await session.execute("FLUSH");
  await filesEverywhere(addresses);
  const sql = "SELECT s FROM root.large.* ALIGN BY DEVICE";
  const before = JSON.stringify((await answerOf(session, sql)).rows);
  await session.close();

  await upgradeAll(nodes, () => ["--group_split_bytes", "900000"]);
  await expect.poll(async () => (await fetchRing(addressOf(first.rpc))).groups.length).toBe(6);
  const { rows } = await at(first.rpc, (current) => answerOf(current, sql));
  expect(rows.length).toBe(480_000);
  expect(JSON.stringify(rows) === before, "the rows are those from before the upgrade").toBe(true);
});
