import { cpSync, globSync, readFileSync, writeFileSync } from "node:fs";
import { type DoctorReport, operate, parseAddress } from "@ringtide/client";
import { NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { expect, it, onTestFinished } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { CountingQuery } from "../support/counting-query.ts";
import { portsFor } from "../support/ports.ts";
import { MixedCluster } from "./rolling/mixed-cluster.ts";
import { answerOf } from "./support/answers.ts";
import { comparedFrom, readAsUser } from "./support/asking.ts";
import { linesAreWritten } from "./support/line-protocol.ts";
import { hasSwitchedTo, nodesOfRelease, releasedNodes } from "./support/released-nodes.ts";
import { PREVIOUS } from "./support/releases.ts";
import { at, createUntagged, tagsAreFound, tagsWork } from "./support/tags.ts";
import { setTemplate, templateWorks } from "./support/templates.ts";
import { widenUnderWriters } from "./support/widening.ts";

const HOLD = ["--hold_upgrade_at", PREVIOUS.number];
const QUERIES = [
  "SELECT * FROM root.week.*",
  "SELECT count(*) FROM root.week.*",
  "SELECT LAST * FROM root.week.*",
  "SELECT * FROM root.week.widened.*",
  "SHOW TIMESERIES root.week.**",
  "SHOW ALL TTL",
  "LIST USER",
];

function run({ rpc }: NodeProcess, ...statements: readonly string[]): Promise<void> {
  return at(rpc, async (session) => {
    for (const sql of statements) await (await session.execute(sql)).toArray();
  });
}

function answersAt({ rpc }: NodeProcess): Promise<unknown[]> {
  return at(rpc, (session) => Promise.all(QUERIES.map((sql) => answerOf(session, sql, { consistency: "strong" }))));
}

/** Leaves changes in compacted files, in flushed files and in the log. */
function work(node: NodeProcess): Promise<void> {
  const inserts = (time: number) =>
    ["a", "b", "c", "d"].map((device) => `INSERT INTO root.week.${device}(time, v, s) VALUES (${time}, 1.5, 'on')`);
  const compacted = [...inserts(1), "FLUSH", ...inserts(2), "DELETE FROM root.week.a.v WHERE time = 1", "FULL MERGE"];
  const logged = [...inserts(4), "DELETE TIMESERIES root.week.b.s", "SET TTL TO root.week 3153600000000"];
  return run(node, ...compacted, ...inserts(3), "FLUSH", ...logged);
}

async function upgradeFindings({ rpc }: NodeProcess): Promise<string[]> {
  const { problems, remarks = [] } = await operate<DoctorReport>(parseAddress(rpc), { do: "doctor" });
  const names = [...problems.map(({ problem }) => problem), ...remarks.map(({ remark }) => `note: ${remark}`)];
  return names.filter((name) => name.includes("upgrade"));
}

function isFinished(nodes: readonly NodeProcess[]): boolean {
  return hasSwitchedTo(NEWEST_CLUSTER_VERSION, nodes);
}

it(`a held upgrade returns to ${PREVIOUS.number} under load, with equal answers`, async () => {
  const cluster = new MixedCluster();
  onTestFinished(() => cluster.end());
  const [first, second, third] = await cluster.start();
  // One node suffices to hold the upgrade, also if it does not lead.
  for (const node of cluster.nodes) await cluster.replace(node, "today", node === second ? HOLD : []);
  await work(first);
  await linesAreWritten(first, cluster);
  await widenUnderWriters(cluster, first.rpc, "root.week.widened");
  await createUntagged(first.rpc);
  await tagsWork(cluster.addresses);
  await setTemplate(third.rpc);
  expect(await readAsUser("held", first, second)).toBe("");
  const counting = await CountingQuery.create(cluster.addresses);
  await expect.poll(() => upgradeFindings(third)).toEqual(["note: upgrade-held"]);
  expect(isFinished(cluster.nodes)).toBe(false);
  const answers = await answersAt(first);

  for (const node of [second, first, third]) {
    await cluster.replace(node, "released");
    expect(await answersAt(node)).toEqual(answers);
  }
  await expect.poll(() => comparedFrom(first)).toBe("agrees");
  await tagsAreFound(cluster.addresses);
  await templateWorks("back", cluster.addresses);
  await counting.catchesUp();
  await counting.drop();
  await cluster.stopLoads();
  expect(cluster.failures).toEqual([]);
  for (const node of cluster.nodes) expect(node.log).not.toMatch(/replicas differ|FORMAT_UNKNOWN/);
});

it("the only node that holds an upgrade cannot be removed", async () => {
  const { nodes } = await releasedNodes(PREVIOUS.commit);
  const [first, holder] = nodes as [NodeProcess, NodeProcess];
  const flags = ["--default_replica_num", "1"];
  await Promise.all(nodes.map((node) => node.startAs("released", flags)));
  await Promise.all(nodes.map((node) => node.stop()));
  await Promise.all(nodes.map((node) => node.startAs("today", node === holder ? [...flags, ...HOLD] : flags)));
  await expect.poll(() => upgradeFindings(first)).toEqual(["note: upgrade-held"]);

  const remove = (node: number) => operate(parseAddress(first.rpc), { do: "remove", node });
  await expect(remove(2)).rejects.toThrow("removing node 2 would finish the upgrade");
  expect(await remove(3)).toMatchObject({ changed: true });
  expect(isFinished(nodes)).toBe(false);
});

it(`a single node returns to ${PREVIOUS.number} after a crash, and later finishes its upgrade without a restart`, async () => {
  const { programs, home } = await releasedNodes(PREVIOUS.commit);
  const conf = `${home}/conf`;
  const restoreConf = () => cpSync(programs.conf, conf, { recursive: true });
  const file = `${conf}/ringtide-cluster.properties`;
  const hold = () =>
    writeFileSync(
      file,
      readFileSync(file, "utf8").replace(/^hold_upgrade_at=.*/m, `hold_upgrade_at = ${PREVIOUS.number}\r`),
    );
  const [node] = nodesOfRelease(programs, home, await portsFor(1), conf) as [NodeProcess];
  onTestFinished(() => node.kill());
  const restart = async (version: "released" | "today") => {
    await node.kill();
    restoreConf();
    if (version === "today") hold();
    await node.startAs(version, ["--default_replica_num", "1"]);
  };
  await restart("released");
  await restart("today");
  await work(node);
  // LevelDB writes a table when it opens. A crash leaves its hard link, which the released version does not know.
  await restart("today");
  await run(node, "INSERT INTO root.week.a(time, v) VALUES (5, 2.5)");
  await expect.poll(() => globSync("**/*.link", { cwd: home })).not.toEqual([]);
  await expect.poll(() => upgradeFindings(node)).toEqual(["note: upgrade-held"]);
  const answers = await answersAt(node);
  await restart("released");
  expect(await answersAt(node)).toEqual(answers);

  await restart("today");
  restoreConf();
  await run(node, "LOAD CONFIGURATION");
  await expect.poll(() => isFinished([node])).toBe(true);
  await expect.poll(() => upgradeFindings(node)).toEqual([]);
  expect(await answersAt(node)).toEqual(answers);

  hold();
  await run(node, "LOAD CONFIGURATION");
  expect(await upgradeFindings(node)).toEqual(["upgrade-not-held"]);
});
