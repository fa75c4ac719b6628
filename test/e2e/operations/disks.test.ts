import { globSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { type LocalClusterState, type LocalNode, stopCluster } from "@ringtide/cli";
import { connect, type DisksReport, type DoctorReport } from "@ringtide/client";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { restoreCluster, succeeded } from "../../support/backups.ts";
import { endTestCluster, filesEverywhere, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { disksOf, move, nodetoolAt, placesOf } from "../../support/disks.ts";
import { columnOf, ExportPrograms } from "../../support/export/programs.ts";
import { PROJECT, runScript } from "../../support/scripts.ts";

/* Nodes with two data directories on one file system. test/machine/several-disks.test.ts uses separate ones. */

const DEVICES = Array.from({ length: 12 }, (_, i) => `root.plant.d${i}`);
const FLAGS = { data_dirs: "data,disk2" };
let cluster: LocalClusterState;
let first: LocalNode;
let second: LocalNode;

const secondDirectoryOf = ({ dataDirectory }: LocalNode) => `${dirname(dataDirectory)}/disk2`;

async function run(state: LocalClusterState, ...statements: readonly string[]): Promise<readonly unknown[]> {
  const session = await connect({ addresses: rpcAddresses(state) });
  onTestFinished(() => session.close());
  let values: readonly unknown[] = [];
  for (const sql of statements) values = (await (await session.execute(sql)).toArray())[0]?.values ?? [];
  return values;
}

beforeAll(async () => {
  cluster = await startTestCluster({ nodes: 2, flags: FLAGS });
  [first, second] = cluster.nodes as [LocalNode, LocalNode];
  const session = await connect({ addresses: rpcAddresses(cluster) });
  for (const device of DEVICES) await session.execute(`INSERT INTO ${device}(time, s) VALUES (1, 1), (2, 2)`);
  await session.execute("FLUSH");
  await session.close();
  await filesEverywhere(rpcAddresses(cluster));
});
afterAll(() => endTestCluster(cluster));

it("nodetool disks and the metrics show each directory with its replica", async () => {
  await expect.poll(async () => (await nodetoolAt(first, "disks")).out.match(/data\(\d,0\)/g)).toHaveLength(4);
  const { nodes } = JSON.parse((await nodetoolAt(first, "disks", "2", "--json")).out) as DisksReport;
  const replicas = [{ group: expect.stringMatching(/^data/), bytes: expect.any(Number) }];
  const disks = [second.dataDirectory, secondDirectoryOf(second)].map((directory) => ({
    directory,
    level: 0,
    replicas,
  }));
  expect(nodes).toMatchObject([{ node: 2, disks, lost: [] }]);
  const metrics = await (await fetch(`http://${second.http}/metrics`)).text();
  for (const { directory, replicas: [replica] = [] } of nodes[0]?.disks ?? [])
    expect(metrics).toContain(`ringtide_data_dir_files_bytes{directory="${directory}"} ${replica?.bytes}\n`);
});

it("a node warns that its directories share a file system", () => {
  const line = readFileSync(first.logFile, "utf8").match(/.*share a file system.*/g);
  expect(line).toEqual([expect.stringContaining(JSON.stringify([first.dataDirectory, secondDirectoryOf(first)]))]);
});

it("restores a backup into both directories", async () => {
  const store = `${cluster.directory}/store`;
  await succeeded(runScript("backup.sh", ["--to", store, "-h", first.rpc]));
  const restored = await restoreCluster({ nodes: 1, words: ["--from", store], flags: FLAGS });
  onTestFinished(() => endTestCluster(restored));
  const { disks } = await disksOf(restored.nodes[0] as LocalNode);
  expect(disks.map(({ replicas }) => replicas.length)).toEqual([1, 1]);
  expect(await run(restored, "SELECT sum(s) FROM root.plant.*")).toEqual(DEVICES.map(() => 3));
  await stopCluster(restored.directory);
  expect(globSync(`${restored.directory}/node-1/*/restoring`)).toEqual([]);
});

it("move-disk moves a replica of another node, and doctor calls the empty directory no problem", async () => {
  const to = secondDirectoryOf(second);
  const [group = ""] = Array.from(await placesOf(second)).find(([, directory]) => directory !== to) ?? [];
  const moved = await succeeded(nodetoolAt(first, "move-disk", group, "2", `${to}/`, "--json"));
  expect(JSON.parse(moved.out)).toMatchObject({ group, from: second.dataDirectory, to, changed: true, state: "moved" });
  expect(globSync(`${second.dataDirectory}/groups/*`)).toEqual([]);
  expect((await nodetoolAt(first, "move-disk", group, "2", "disk2")).out).toBe(
    `${group} of node 2 is already in ${to}\n`,
  );
  await expect
    .poll(() => nodetoolAt(first, "doctor"))
    .toMatchObject({ code: 0, out: expect.stringMatching(/^note: /) });
  const { remarks } = JSON.parse((await nodetoolAt(first, "doctor", "--json")).out) as DoctorReport;
  expect(remarks).toMatchObject([{ remark: "disk-empty", text: expect.stringContaining(second.dataDirectory) }]);
});

it.each([
  [["data(9,0)", "1", "disk2"], /^NODE_UNKNOWN: node 1 has no replica of 'data\(9,0\)'; it has data/],
  [["meta", "1", "disk2"], /^UNSUPPORTED: the meta group/],
  [["data(1,0)", "7", "disk2"], /^NODE_UNKNOWN: there is no node 7/],
  [["data(1,0)", "1", "disk3"], /^CONFIG_INVALID_VALUE: 'disk3' is not a data directory of node 1: choose one of /],
])("move-disk rejects %j", async (words, message) => {
  expect(await nodetoolAt(first, "move-disk", ...words)).toMatchObject({
    code: 1,
    err: expect.stringMatching(message),
  });
});

it("the collector takes a node's whole list, links on the replica's disk, and removes links that were left there", async () => {
  const other = secondDirectoryOf(second);
  for (const group of (await placesOf(second)).keys()) await move(second, group, other);
  mkdirSync(`${other}/export/links/1`, { recursive: true });
  writeFileSync(`${other}/export/links/1/left`, "");
  const programs = await ExportPrograms.of(cluster);
  onTestFinished(() => programs.end());
  programs.collector(0, "--data_dirs", `${other},${second.dataDirectory}`);
  programs.tool(1);
  await expect
    .poll(() => programs.helper("create", "-t", "root.plant", "-m", "2", "-d", programs.lake))
    .toMatchObject({ code: 0 });
  await expect.poll(() => columnOf(programs.lake, "root.plant", "s")).toHaveLength(2 * DEVICES.length);
  await expect
    .poll(() => globSync("*/export/links{,/*}", { cwd: dirname(other) }).filter((path) => path.startsWith("disk2")))
    .toEqual(["disk2/export/links"]);
});

it.each([
  ["start-data-collector.sh", "--data_dirs"],
  ["start-sync-client.sh", "--data_dirs"],
  ["set-root-password.sh", "--data"],
])("%s explains that it needs the first directory", async (script, flag) => {
  expect(await runScript(script, [flag, secondDirectoryOf(first)])).toMatchObject({
    code: 1,
    err: expect.stringContaining("disk2 is not the first data directory of its node"),
  });
});

it("a node refuses a new data directory that is a broken symbolic link", async () => {
  const home = `${cluster.directory}/other`;
  mkdirSync(home);
  symlinkSync("nowhere", `${home}/disk2`);
  const flags = ["-c", `${PROJECT}/conf`, "--home", home, "--data_dirs", "data/, ./disk2/"];
  expect(await runScript("start-node.sh", flags)).toMatchObject({
    code: 1,
    err: expect.stringContaining(`data_dirs lists ${home}/disk2, which is a file or a broken symbolic link`),
  });
});
