import { globSync } from "node:fs";
import { connect } from "@ringtide/client";
import { asRingtideError } from "@ringtide/common";
import { CATALOGUE, type Occasion } from "@ringtide/testkit";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { Cluster } from "../../robustness/support/cluster.ts";
import { died, type Kill, SETTINGS, type Target, verifyAfter } from "../../robustness/support/kills.ts";
import { Load } from "../../robustness/support/load.ts";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
import { filesEverywhere } from "../../support/cluster.ts";
import { beginMove, disksOf, move, placesOf } from "../../support/disks.ts";

/* Kills a node with SIGKILL at each step of adding a data directory and of moving a replica, while clients write. */

const GROUP = { name: "data(1,0)", number: 16 };
const LIMIT_MS = 15 * 60_000;

/** A move passes these steps twice, with a different state on disk each time. */
const TWICE = /^(move\.dir\.sync|group\.dir\.remove)\./;
/** At these points, `identity.json` already names the new directory. */
const RECORDED = ["identity.replace.after 1", "group.dir.remove.before 2", "group.dir.remove.after 2"];

function targetsOf(occasion: Occasion): readonly Target[] {
  return CATALOGUE.filter(({ occasions }) => occasions.includes(occasion)).flatMap(({ name }) =>
    (TWICE.test(name) ? [1, 2] : [1]).map((hit) => ({ name, occasion, hit })),
  );
}

/** Starts three nodes with data files and writers. Node 1 has `directories` data directories. */
async function underLoad(directories: number) {
  // A compaction during a move would change which steps it passes.
  const cluster = await Cluster.create({ program: "failpoints", settings: { ...SETTINGS, compaction_files: "1000" } });
  onTestFinished(() => cluster.end());
  const node = cluster.node(1);
  for (let disk = 2; disk <= directories; disk++) node.dataDirectories.push(`${node.spec.directory}/disk${disk}`);
  await cluster.revive();
  const load = await Load.start({ addresses: cluster.addresses, writers: 3, textBytes: 100, paceMs: 100 });
  onTestFinished(() => load.stop());
  const session = await connect({ addresses: cluster.addresses });
  onTestFinished(() => session.close());
  for (let files = 0; files < 2; files++) {
    await load.goesOn("a flush");
    await session.execute("FLUSH");
  }
  await filesEverywhere(cluster.addresses);
  return { cluster, node, load };
}

/** Checks the rows and files of all nodes, and that the catalog lists every failpoint that they passed. */
async function verifyRun(cluster: Cluster, kills: readonly Kill[], load: Load): Promise<void> {
  const rows = await verifyAfter(kills, cluster, load);
  const known = new Set(CATALOGUE.map(({ name }) => name));
  expect(Array.from(cluster.hits().keys()).filter((name) => !known.has(name))).toEqual([]);
  console.log(`${kills.length} kills, ${rows} acknowledged rows, none lost`);
}

function foldersOf({ dataDirectories }: NodeProcess): readonly string[] {
  return dataDirectories.flatMap((directory) => globSync(`${directory}/{groups,moving}/${GROUP.number}`));
}

it(
  "a node that is killed during a move has the whole replica in exactly one directory",
  async () => {
    const { cluster, node, load } = await underLoad(2);
    const kills: Kill[] = [];
    const places = async () => {
      const from = (await placesOf(node)).get(GROUP.name) ?? "";
      return { from, to: node.dataDirectories.find((directory) => directory !== from) ?? "" };
    };
    // This also pauses automatic moves, which would otherwise take turns with the requested ones.
    await move(node, GROUP.name, (await places()).to);
    for (const target of targetsOf("move")) {
      const step = `${target.name} ${target.hit}`;
      const { from, to } = await places();
      await node.order({ die: target });
      await beginMove(node, GROUP.name, to).catch((error: unknown) => {
        // The node may die before it responds.
        if (!asRingtideError(error).code.startsWith("NET_")) throw error;
      });
      await eventually(`the node dies at ${step}`, () => !node.isRunning);
      kills.push(await died(node, target));
      await cluster.restart(node);

      const expected = RECORDED.includes(step) ? to : from;
      expect((await places()).from, step).toBe(expected);
      expect(foldersOf(node), step).toEqual([`${expected}/groups/${GROUP.number}`]);
      // The other nodes would make up for a lost file, so check that none was needed.
      expect(node.log, step).not.toMatch(/a data file is damaged|snapshot installed/);
      await load.goesOn(step);
    }
    await move(node, GROUP.name, (await places()).to);
    await verifyRun(cluster, kills, load);
  },
  LIMIT_MS,
);

it(
  "a node that is killed while it adds a data directory starts again, and can use the directory",
  async () => {
    const { cluster, node, load } = await underLoad(1);
    const kills: Kill[] = [];
    for (const target of targetsOf("disk")) {
      const added = `${node.spec.directory}/disk${node.dataDirectories.length + 1}`;
      await node.kill();
      node.dataDirectories.push(added);
      node.start(target);
      await eventually(`the node dies at ${target.name}`, () => !node.isRunning);
      kills.push(await died(node, target));
      await cluster.restart(node);
      expect((await disksOf(node)).disks.map(({ directory }) => directory)).toEqual(node.dataDirectories);
      await move(node, GROUP.name, added);
    }
    await verifyRun(cluster, kills, load);
  },
  LIMIT_MS,
);
