import { statSync } from "node:fs";
import { basename, join } from "node:path";
import { addressOf, killNode, type LocalClusterState, restartNode } from "@ringtide/cli";
import { connect, type JobReport, tabletFromArrays, type VerifyReport } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { endTestCluster, filesEverywhere, ledAtHome, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { dataFilesIn, flip } from "../../support/damage.ts";
import { type Finished, runScript, Script } from "../../support/scripts.ts";

/** The tests share this cluster, and each continues from the state that the previous one left. */
let state: LocalClusterState;
const DEVICES = 6;
const ROWS = 20_000;

beforeAll(async () => {
  state = await startTestCluster({ flags: { compaction_files: "1000" } });
  await ledAtHome(rpcAddresses(state));
  const session = await connect({ addresses: rpcAddresses(state) });
  for (let half = 0; half < 2; half++) {
    const times = Array.from({ length: ROWS }, (_, i) => half * ROWS + i);
    for (let device = 0; device < DEVICES; device++) {
      const values = times.map((time) => Math.sin(time * (device + 1)));
      const columns = [{ name: "v", type: "DOUBLE" as const, values }];
      await session.insert(tabletFromArrays({ device: `root.plant.d${device}`, times, columns }));
    }
    await session.execute("FLUSH");
  }
  await session.close();
  await filesEverywhere(rpcAddresses(state));
});
afterAll(() => endTestCluster(state));

function at(node: number): readonly string[] {
  const { host, port } = addressOf(state.nodes[node - 1]?.rpc ?? "");
  return ["-h", host, "-p", String(port)];
}

const nodetool = (node: number, ...args: readonly string[]): Promise<Finished> =>
  runScript("nodetool.sh", [...at(node), ...args]);

/** Flips a bit in the middle of the last data file of a node. Returns its name. */
function rot(node: number): string {
  const directory = state.nodes[node - 1]?.dataDirectory ?? "";
  const path = join(directory, "groups", dataFilesIn(directory).sort().at(-1) ?? "");
  flip(path, statSync(path).size >> 1);
  return basename(path);
}

it("verify --deep finds a flipped bit that no query has read, and the file is repaired", async () => {
  const file = rot(2);
  expect(await nodetool(1, "verify")).toMatchObject({ code: 0 });
  const { code, out, err } = await nodetool(1, "verify", "--deep");
  expect(out, err).toMatch(new RegExp(`damaged: ${file} of data\\(.*\\) on node 2`));
  expect(code).toBe(1);
  await eventually("it is mended", async () => (await nodetool(3, "verify", "--deep")).code === 0, { limitMs: 30_000 });
});

it("a repair resumes after kill -9 of nodetool, of the node it contacted, and of the node being repaired", async () => {
  const file = rot(2);
  const program = new Script("nodetool.sh", [...at(1), "repair", "--limit", "200000"]);
  await eventually("it has begun", async () => program.err.includes("--status"), { limitMs: 20_000 });
  expect(await nodetool(3, "repair")).toMatchObject({
    code: 1,
    err: expect.stringMatching(/JOB_RUNNING: nodetool repair has been running since/),
  });
  await program.end();
  await killNode(state.directory, 1);
  await killNode(state.directory, 2);
  const { code, out } = await nodetool(3, "repair", "--status");
  expect(out).toMatch(/│ 1 +│ unknown/);
  expect(code).toBe(2);
  await restartNode(state.directory, 1);
  await restartNode(state.directory, 2);
  let report: JobReport | undefined;
  await eventually(
    "it ends by itself",
    async () => {
      const answer = await nodetool(1, "--json", "repair", "--status");
      report = (JSON.parse(answer.out) as { job: JobReport }).job;
      return answer.code === 0;
    },
    { limitMs: 60_000 },
  );
  expect(report).toMatchObject({ state: "done", damages: [{ node: 2, text: file, isMended: true }] });
  const { groups } = JSON.parse((await nodetool(1, "--json", "verify")).out) as VerifyReport;
  expect(groups.flatMap(({ replicas }) => replicas.flatMap(({ problems }) => problems))).toEqual([]);
});

it("reports that a storage group without devices has nothing to repair", async () => {
  const session = await connect({ addresses: rpcAddresses(state).slice(0, 1) });
  await session.execute("SET STORAGE GROUP TO root.empty");
  await session.close();
  const { err } = await nodetool(1, "repair", "-sg", "root.empty");
  expect(err).toContain("database root.empty has no devices");
});

it("rejects an unknown node, group or storage group, and names it", async () => {
  const [node, group, storageGroup, trial] = await Promise.all([
    nodetool(1, "repair", "--node", "9"),
    nodetool(1, "repair", "--group", "data(9,0)"),
    nodetool(1, "repair", "-sg", "root.none"),
    nodetool(1, "repair", "--dry-run"),
  ]);
  expect(node.err).toContain("the cluster has no node 9; its nodes are 1, 2, 3");
  expect(group.err).toContain("there is no data group 'data(9,0)'");
  expect(storageGroup.err).toContain("there is no database root.none");
  expect(trial.out).toMatch(/repair will take about .*:\n {2}node 1 will read .*all replicas agree/s);
});

it("a repair ends by comparing the replicas of every group", async () => {
  const { code, out, err } = await nodetool(1, "--json", "repair");
  expect(code, out + err).toBe(0);
  const { groups } = JSON.parse(out) as VerifyReport;
  expect(groups.map(({ comparedAt }) => typeof comparedAt)).toEqual(["number", "number", "number"]);
});
