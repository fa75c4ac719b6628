import { addressOf } from "@ringtide/cli";
import { connect, operate, parseAddress } from "@ringtide/client";
import { NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { expect, it, onTestFinished } from "vitest";
import { InfluxClient } from "../e2e/influxql/support.ts";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { succeeded } from "../support/backups.ts";
import { caughtUp, endTestCluster, startTestCluster } from "../support/cluster.ts";
import { runScript } from "../support/scripts.ts";
import { greet, syncConnection } from "../support/sync-client.ts";
import { comparedFrom } from "./support/asking.ts";
import { hasSwitchedTo, releasedNodes } from "./support/released-nodes.ts";
import { PREVIOUS } from "./support/releases.ts";
import { at } from "./support/tags.ts";

/* A current cluster syncs to one of the previous release, which holds its upgrade, returns, and then completes the upgrade. */

const HOLD = ["--hold_upgrade_at", PREVIOUS.number];
const OUTCOME = { tagged: 2, isOrphan: true, isSynced: true };

/** Returns the rows of the last statement. */
function run({ rpc }: { readonly rpc: string }, ...statements: readonly string[]): Promise<readonly string[]> {
  return at(rpc, async (session) => {
    for (const sql of statements.slice(0, -1)) await session.execute(sql);
    const result = await session.execute(statements.at(-1) ?? "", { consistency: "strong" });
    return (await result.toArray()).map(({ values }) => values.join(" "));
  });
}

async function startSites() {
  const { nodes, home } = await releasedNodes(PREVIOUS.commit);
  await Promise.all(nodes.map((node) => node.startAs("released")));
  const state = await startTestCluster({ nodes: 1, flags: { cluster_name: "source" } });
  onTestFinished(() => endTestCluster(state));
  const { rpc = "", dataDirectory = "" } = state.nodes[0] ?? {};
  const send = async ({ sync }: NodeProcess): Promise<void> => {
    const flags = ["--home", home, "--data_dirs", dataDirectory, "--server_port", `${addressOf(sync).port}`];
    await succeeded(runScript("start-sync-client.sh", [...flags, "--target_path", "root", "--once"]));
  };
  const restart = async (some: readonly NodeProcess[], version: "released" | "today", flags: string[] = []) => {
    await Promise.all(some.map((node) => node.stop()));
    await Promise.all(some.map((node) => node.startAs(version, flags)));
    await caughtUp(nodes.map((node) => node.rpc));
  };
  return { nodes, home, source: { rpc }, send, restart };
}

/** Syncs a tagged device, and causes deletions by a dropped user and by sync. */
async function work(sites: Awaited<ReturnType<typeof startSites>>, target: NodeProcess, name: string) {
  const { source, send } = sites;
  const device = `root.plant.${name}`;
  const now = Date.now();
  await run(source, `INSERT INTO ${device}(time, a) VALUES (${now}, 1)`, `ALTER DEVICE ${device} UPSERT TAGS(line=x)`);
  await send(target);
  await run(target, `INSERT INTO ${device}(time, b) VALUES (${now}, 1)`);
  // Polling would hide a difference that is repaired meanwhile. This throws if replicas differ.
  await comparedFrom(target);
  await run(target, `CREATE USER ${name} 'secret'`, `GRANT USER ${name} PRIVILEGES DELETE_TIMESERIES ON root.plant`);
  const user = await connect({ addresses: [target.rpc], user: name, password: "secret" });
  const { notes } = await user.execute(`DELETE FROM ${device}.b`).finally(() => user.close());
  await run(source, `DELETE FROM ${device}.a`);
  await send(target);
  const list = (await run(target, `DROP USER ${name}`, "FLUSH", "SHOW DELETIONS")).join("\n");
  return {
    tagged: Number(await run(target, `COUNT TIMESERIES ${device} WHERE line = x`)),
    isOrphan: list.includes(`${name} (dropped)`),
    isSynced: list.includes("synced from source"),
    undo: String(/UNDO DELETION \d+/.exec(notes.join())),
  };
}

/** Greets as a site, whose contact and default policy only an upgraded cluster may put into its meta log. */
async function greetAsSite({ sync }: NodeProcess): Promise<void> {
  const connection = syncConnection(addressOf(sync));
  const paths = ["root.site:s07.hall"];
  const greeting = { targetPath: "root.site:s07", storageGroups: paths, defaultPolicies: paths, lag: { ms: 0 } };
  await greet(connection, greeting).finally(() => connection.close());
}

/** Fills the target path that the release's manual recommends, and returns a check that InfluxQL answers as it did. */
async function plainTargetOn(node: NodeProcess): Promise<() => Promise<void>> {
  const connection = syncConnection(addressOf(node.sync));
  const storageGroups = ["root.f7.line1", "root.f7.hall"];
  await greet(connection, { feed: 7, clusterName: "f7", targetPath: "root.f7", storageGroups }).finally(() =>
    connection.close(),
  );
  const points = { "line1.m1": 10, "line1.m2": 30, "hall.oven.line:a": 200, "hall.room": 20 };
  const insert = ([device, v]: [string, number]) => `INSERT INTO root.f7.${device}(time, v) VALUES (1, ${v}.0)`;
  await run(node, ...Object.entries(points).map(insert));
  return async () => {
    const client = new InfluxClient(`http://${node.http}`, "f7");
    expect(await client.rows("SELECT mean(v) FROM line1")).toEqual([[0, 20]]);
    expect(await client.rows("SELECT mean(v) FROM hall WHERE device =~ /oven/")).toEqual([[0, 200]]);
  };
}

async function expectMergingRefused({ http }: NodeProcess): Promise<void> {
  expect((await new InfluxClient(`http://${http}`, "f7").ask("SELECT mean(v) FROM hall")).error).toMatch(/would merge/);
}

it(`a sync target of ${PREVIOUS.number} keeps device tags and deletion records while it is mixed, held and rolled back`, async () => {
  const sites = await startSites();
  const { nodes, home, restart } = sites;
  const [first, ...others] = nodes as [NodeProcess, ...NodeProcess[]];
  await run(first, "CREATE DATABASE root.plant WITH TTL=86400000");
  const archive = { path: "root.plant", mode: "FULL_AND_CONTINUOUS", destination: `file://${home}/archive` } as const;
  await operate(parseAddress(first.rpc), { do: "createExport", ...archive, isArchive: true });
  const expectSameAnswers = await plainTargetOn(first);
  await expectSameAnswers();

  await restart([first], "today", HOLD);
  await expectSameAnswers();
  await expectMergingRefused(first);
  await greetAsSite(first);
  await run(first, "INSERT INTO root.site:s07.hall.oven(time, temp) VALUES (1, 200.5)");
  const mixed = await work(sites, first, "mixed");
  await restart(others, "today", HOLD);
  const held = await work(sites, first, "held");
  // The end of a synced deletion is recorded shortly after it.
  await expect.poll(async () => (await run(first, "SHOW DELETIONS")).join()).not.toContain("from source  gone");
  const list = await run(first, "SHOW DELETIONS");
  await restart(nodes, "released");
  for (const node of nodes) await expect.poll(() => run(node, "SHOW DELETIONS")).toEqual(list);
  for (const { undo, ...outcome } of [mixed, held]) {
    expect(outcome).toEqual(OUTCOME);
    expect(await run(first, undo)).toEqual(["1 0 0 0 0 0"]);
  }
  await expect.poll(() => comparedFrom(first)).toBe("agrees");

  await restart(nodes, "today");
  await expect.poll(() => hasSwitchedTo(NEWEST_CLUSTER_VERSION, nodes)).toBe(true);
  expect(await work(sites, first, "upgraded")).toMatchObject(OUTCOME);
  await expectSameAnswers();
  await expectMergingRefused(first);
  const columns = await run(first, "SHOW MEASUREMENT COLUMNS root.hall.oven");
  expect(columns.map((row) => row.split(" ", 3).join(" "))).toEqual(["hall oven site", "hall oven temp"]);
  await greetAsSite(first);
  const siteReport = async () =>
    (await operate(parseAddress(first.rpc), { do: "sync" })).sources.find(({ clusterName }) => clusterName === "edge");
  await expect.poll(siteReport).toHaveProperty("secondsBehind");
  for (const node of nodes) expect(node.log).not.toMatch(/replicas differ|FORMAT_UNKNOWN/);
});
