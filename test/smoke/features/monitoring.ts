import { addressOf } from "@ringtide/cli";
import type { GroupsReport, StatusReport, VerifyReport } from "@ringtide/client";
import { expect, it } from "vitest";
import { succeeded } from "../../support/backups.ts";
import type { LocalCluster } from "../../support/local-cluster.ts";

export function monitoringScenarios(cluster: LocalCluster): void {
  const nodetool = async <T>(...args: readonly string[]): Promise<T> =>
    JSON.parse((await succeeded(cluster.run("nodetool.sh", ["--json", ...args]))).out) as T;

  /** `local-cluster.sh` puts a node's HTTP port after its client port. */
  const get = (address: string, path: string) => fetch(`http://127.0.0.1:${addressOf(address).port + 1}${path}`);

  async function clusterTotal(sample: string): Promise<number> {
    const pages = await Promise.all(cluster.addresses.map(async (address) => (await get(address, "/metrics")).text()));
    const lines = pages.flatMap((page) => page.split("\n")).filter((line) => line.startsWith(`${sample} `));
    return lines.reduce((sum, line) => sum + Number(line.slice(sample.length)), 0);
  }

  it("nodetool shows the nodes and the slots, and finds nothing wrong", async () => {
    const alive = async () => (await nodetool<StatusReport>("status")).nodes.map((node) => [node.node, node.alive]);
    await expect.poll(alive).toEqual([1, 2, 3].map((node) => [node, true]));
    const { groups } = await nodetool<GroupsReport>("slots");
    expect(groups.map(({ members }) => members.toSorted())).toEqual([1, 2, 3].map(() => [1, 2, 3]));
    expect(groups.reduce((sum, { slots }) => sum + slots, 0)).toBe(10_000);
    expect(await nodetool("wait")).toMatchObject({ isDone: true, tolerableFailures: 1 });
    // On a busy machine the doctor may report a slow node for a moment.
    await expect.poll(() => cluster.run("nodetool.sh", ["doctor"])).toMatchObject({ code: 0 });
  });

  it("nodetool finds that all replicas agree", async () => {
    await (await cluster.connect()).run("INSERT INTO root.verified.d(time, s) VALUES (1, 1)");
    const { groups } = await nodetool<VerifyReport>("verify", "--advanced");
    const states = groups.flatMap(({ replicas }) => replicas.map(({ state, problems }) => ({ state, problems })));
    expect(states).toEqual(Array.from({ length: 9 }, () => ({ state: "agrees", problems: [] })));
  });

  it("a node serves the web console and the files that it links to", async () => {
    const [address = ""] = cluster.addresses;
    const links = (await (await get(address, "/")).text()).match(/console\/[\w.]+/g) ?? [];
    expect(links).toContain("console/app.js");
    for (const link of links) expect((await get(address, `/${link}`)).status, link).toBe(200);
  });

  it("metrics count inserted rows and refused statements, and every node is ready", async () => {
    const db = await cluster.connect();
    const samples = ["ringtide_inserted_rows_total", 'ringtide_failed_calls_total{code="SQL_SYNTAX"}'];
    const [rows = 0, refusals = 0] = await Promise.all(samples.map(clusterTotal));
    const columns = [{ name: "s", type: "INT32", values: [1, 2, 3] }] as const;
    await db.session.insert({ device: "root.metrics.d", times: [1, 2, 3], columns });
    await expect(db.run("SELEKT 1")).rejects.toMatchObject({ code: "SQL_SYNTAX" });
    await expect.poll(() => Promise.all(samples.map(clusterTotal))).toEqual([rows + 3, refusals + 1]);
    for (const address of cluster.addresses)
      for (const path of ["/health", "/ready", "/ready?writes"])
        await expect.poll(async () => (await get(address, path)).status).toBe(200);
  });
}
