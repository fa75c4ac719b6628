import { readFileSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { endTestCluster, rpcAddresses, startTestCluster, statusOf } from "../../../support/cluster.ts";
import { runScript } from "../../../support/scripts.ts";

let cluster: LocalClusterState;

beforeAll(async () => {
  cluster = await startTestCluster();
  const inserts = Array.from({ length: 20 }, (_, i) => `INSERT INTO root.a.d${i}(time, s) VALUES (1, 1)`);
  await run("start-cli.sh", ...[...inserts, "FLUSH"].flatMap((statement) => ["-e", statement]));
});

afterAll(() => endTestCluster(cluster));

async function run(script: string, ...args: string[]): Promise<void> {
  const { port } = addressOf(rpcAddresses(cluster)[0] ?? "");
  const { code, err } = await runScript(script, ["-p", String(port), ...args]);
  expect(code, err).toBe(0);
}

it("a node exports metrics for its current replicas, and none for those that moved away", async () => {
  const ports = rpcAddresses(cluster).map((address) => addressOf(address).port);
  /** Returns, for each node, the groups that appear in this metric. */
  const measured = (metric: string) =>
    Promise.all(
      ports.map(async (port) => {
        const page = await (await fetch(`http://127.0.0.1:${port + 1}/metrics`)).text();
        return Array.from(page.matchAll(new RegExp(`^${metric}{group="(.*)"}`, "gm")), ([, group]) => group).sort();
      }),
    );
  /** Returns, for each node, the groups that it has a replica of. */
  const held = async () => {
    const { groups } = await statusOf(rpcAddresses(cluster));
    return ports.map((_, i) =>
      groups
        .filter(({ replicas }) => replicas.some(({ node }) => node === i + 1))
        .map(({ group }) => group)
        .sort(),
    );
  };
  const all = ["data(1,0)", "data(2,0)", "data(3,0)", "meta"];
  expect(await measured("ringtide_replica_leads")).toEqual([all, all, all]);
  await run("nodetool.sh", "replicas", "2");
  await eventually("each node has given one replica up", async () =>
    (await held()).every((groups) => groups.length === 3),
  );
  const now = await held();
  for (const metric of ["ringtide_replica_leads", "ringtide_replica_applied_index", "ringtide_data_files"]) {
    const expected =
      metric === "ringtide_data_files" ? now.map((groups) => groups.filter((group) => group !== "meta")) : now;
    // The partition table changes before the node that left a group closes its replica.
    await eventually(`${metric} has the replicas of each node`, async () =>
      isDeepStrictEqual(await measured(metric), expected),
    );
  }
});

it("the log reports ordinary moves without alarming words, and durations in whole milliseconds", async () => {
  await run("nodetool.sh", "replicas", "3");
  const logs = () => cluster.nodes.map(({ logFile }) => readFileSync(logFile, "utf8"));
  const installed = () =>
    logs()
      .join("")
      .match(/"snapshot installed"/g)?.length ?? 0;
  await eventually("each node has got a replica by a snapshot", async () => installed() >= 3);
  for (const line of logs().join("").split("\n")) {
    expect(line).not.toMatch(/crash|damage|ms":\d+\.\d/i);
  }
});
