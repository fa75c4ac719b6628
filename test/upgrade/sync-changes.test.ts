import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { succeeded } from "../support/backups.ts";
import { caughtUp, endTestCluster, startTestCluster } from "../support/cluster.ts";
import { portsFor } from "../support/ports.ts";
import { runScript } from "../support/scripts.ts";
import { nodesOfRelease, SEEDS } from "./support/released-nodes.ts";
import { ReleasedPrograms } from "./support/released-programs.ts";

/* Syncs deletions and properties both ways between a current cluster and a 0.3.0 cluster that is being upgraded. */

type Site = Pick<NodeProcess, "rpc" | "sync" | "dataDirectory">;

const DAY = 86_400_000;
const NOW = Date.now();
/** Enough devices that every node leads a group with some of them. */
const DEVICES = Array.from({ length: 8 }, (_, i) => `d${i}`);

const programs = new ReleasedPrograms("7e4ced9c");
const home = mkdtempSync(join(tmpdir(), "ringtide-test-"));
let nodes: readonly NodeProcess[] = [];
let state: LocalClusterState;
let older: NodeProcess;
let today: Site;

beforeAll(async () => {
  const ports = await portsFor(SEEDS);
  nodes = nodesOfRelease(programs, home, ports);
  older = nodes[0] as NodeProcess;
  await Promise.all(nodes.map((node) => node.startAs("released")));
  state = await startTestCluster({ nodes: 1, flags: { cluster_name: "today" } });
  const { rpc = "", sync = "", dataDirectory = "" } = state.nodes[0] ?? {};
  today = { rpc, sync, dataDirectory };
});
afterAll(async () => {
  await Promise.all(nodes.map((node) => node.kill()));
  await endTestCluster(state);
  programs.remove();
  rmSync(home, { recursive: true, force: true });
});

/** Returns the rows of the last statement. */
async function run({ rpc }: Site, ...statements: readonly string[]) {
  const session = await connect({ addresses: [rpc] });
  try {
    for (const sql of statements.slice(0, -1)) await session.execute(sql);
    return await (await session.execute(statements.at(-1) ?? "")).toArray();
  } finally {
    await session.close();
  }
}

/** Runs one sync round, and returns the sync client's stderr. */
async function send(from: Site, to: Site, group: string): Promise<string> {
  const flags = ["--home", home, "--data_dirs", from.dataDirectory, "--server_port", `${addressOf(to.sync).port}`];
  const what = ["--target_path", "root.far", "--sync_storage_groups", `root.${group}`, "--once"];
  return (await succeeded(runScript("start-sync-client.sh", [...flags, ...what]))).err;
}

/**
 * The source syncs three rows per device, sets a TTL of one day, deletes in every way, and syncs again. The target has
 * a tag of its own.
 */
async function story(source: Site, target: Site, group: string, meanwhile: () => Promise<void> = async () => {}) {
  const each = (sql: (device: string) => string) => DEVICES.map((device) => sql(`${group}.${device}`));
  const create = each((device) => `CREATE TIMESERIES root.far.${device}.s WITH DATATYPE=DOUBLE TAGS(hall=7)`);
  await run(target, `SET STORAGE GROUP TO root.far.${group}`, ...create);
  await run(
    source,
    ...each((device) => `INSERT INTO root.${device}(time, s) VALUES (1, 1), (${NOW - 1}, 1), (${NOW}, 1)`),
  );
  await send(source, target, group);
  await run(
    source,
    `SET TTL TO root.${group} ${DAY}`,
    `DELETE FROM root.${group}.** WHERE time = ${NOW}`,
    `DELETE FROM root.${group}.d0.s`,
    `DELETE TIMESERIES root.${group}.d1.s`,
    `ALTER TIMESERIES root.${group}.d2.s ADD TAGS unit=rpm`,
  );
  await meanwhile();
  const said = await send(source, target, group);
  const counts = await run(target, `SELECT count(s) FROM root.far.${group}.*`);
  const tags = (await run(target, `SHOW TIMESERIES root.far.${group}`)).map(({ values }) => values[6]);
  return { said, counts: counts[0]?.values.map(Number), tags: tags.slice(0, 3) };
}

async function upgrade(some: readonly NodeProcess[]): Promise<void> {
  for (const node of some) {
    await node.stop();
    await node.startAs("today");
    await caughtUp(nodes.map(({ rpc }) => rpc));
  }
}

const OWN = '{"hall":"7"}';
const MERGED = '{"hall":"7","unit":"rpm"}';
/** d0 and d1 have lost the rows that were visible at the source. */
const LIMITED = [1, 1, 2, 2, 2, 2, 2, 2];
/** 0.3.0 does not record which rows were visible, so only the deletion with a start time takes effect. */
const HELD_BACK = DEVICES.map(() => 2);

it("a 0.3.0 target keeps its older rows, and the tags of series that the source does not alter", async () => {
  const { said, ...left } = await story(today, older, "a");
  expect(left).toEqual({ counts: LIMITED, tags: [OWN, OWN, '{"unit":"rpm"}'] });
  expect(said).toContain("the series is kept, because a 0.3.0 target cannot check");
});

it("a cluster with nodes of both releases logs nothing that 0.3.0 cannot apply", async () => {
  await upgrade([older]);
  expect(await story(today, older, "b")).toMatchObject({ counts: LIMITED });
  expect(await story(older, today, "c")).toMatchObject({ counts: HELD_BACK, tags: [OWN, OWN, MERGED] });
  await caughtUp(nodes.map(({ rpc }) => rpc));
});

it("deletions from before the upgrade are held back and reported, and later ones are limited", async () => {
  const { said, ...left } = await story(older, today, "d", () => upgrade(nodes.slice(1)));
  expect(left).toEqual({ counts: HELD_BACK, tags: [OWN, OWN, MERGED] });
  expect(said).toContain("deletions held back in 2 series");
  await eventually("the cluster has version 4", async () =>
    nodes.some(({ output }) => output.includes("newer version of the cluster")),
  );
  await caughtUp(nodes.map(({ rpc }) => rpc));
  expect(await story(older, today, "e")).toMatchObject({ counts: LIMITED, tags: [OWN, OWN, MERGED] });
  expect(await story(today, older, "f")).toMatchObject({ counts: LIMITED, tags: [OWN, OWN, MERGED] });
});
