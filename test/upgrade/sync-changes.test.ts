import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { succeeded } from "../support/backups.ts";
import { caughtUp, endTestCluster, startTestCluster } from "../support/cluster.ts";
import { portsFor } from "../support/ports.ts";
import { runScript } from "../support/scripts.ts";
import { hasSwitchedTo, nodesOfRelease, SEEDS } from "./support/released-nodes.ts";
import { ReleasedPrograms } from "./support/released-programs.ts";
import { PREVIOUS } from "./support/releases.ts";

/* Syncs deletions and properties both ways between a current cluster and one of the previous release that is being upgraded. */

type Site = Pick<NodeProcess, "rpc" | "sync" | "dataDirectory">;

const DAY = 86_400_000;
const NOW = Date.now();
/** Enough devices that every node leads a group with some of them. */
const DEVICES = Array.from({ length: 8 }, (_, i) => `d${i}`);

const programs = new ReleasedPrograms(PREVIOUS.commit);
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

/** Runs one sync round. */
async function send(from: Site, to: Site, group: string): Promise<void> {
  const flags = ["--home", home, "--data_dirs", from.dataDirectory, "--server_port", `${addressOf(to.sync).port}`];
  const what = [
    "--target_path",
    "root.far",
    "--sync_storage_groups",
    `root.${group}`,
    "--compression",
    "gzip",
    "--once",
  ];
  await succeeded(runScript("start-sync-client.sh", [...flags, ...what]));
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
  await send(source, target, group);
  const counts = await run(target, `SELECT count(s) FROM root.far.${group}.*`);
  const tags = (await run(target, `SHOW TIMESERIES root.far.${group}`)).map(({ values }) => values[6]);
  return { counts: counts[0]?.values.map(Number), tags: tags.slice(0, 3) };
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
const SYNCED = { counts: [1, 1, 2, 2, 2, 2, 2, 2], tags: [OWN, OWN, MERGED] };

it(`a cluster of ${PREVIOUS.number} is a target and a source`, async () => {
  expect(await story(today, older, "a")).toEqual(SYNCED);
  expect(await story(older, today, "b")).toEqual(SYNCED);
});

it("a cluster with nodes of both releases is a target and a source", async () => {
  await upgrade([older]);
  expect(await story(today, older, "c")).toEqual(SYNCED);
  expect(await story(older, today, "d")).toEqual(SYNCED);
  await caughtUp(nodes.map(({ rpc }) => rpc));
});

it("changes from before the upgrade are synced after it", async () => {
  const finishUpgrade = async (): Promise<void> => {
    await upgrade(nodes.slice(1));
    await eventually("the cluster has the newest version", () => hasSwitchedTo(NEWEST_CLUSTER_VERSION, nodes));
  };
  expect(await story(older, today, "e", finishUpgrade)).toEqual(SYNCED);
  expect(await story(today, older, "f")).toEqual(SYNCED);
});
