import { operate } from "@ringtide/client";
import { parseAddress } from "@ringtide/common";
import { expect } from "vitest";
import { InfluxClient } from "../../e2e/influxql/support.ts";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
import { succeeded } from "../../support/backups.ts";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { runScript } from "../../support/scripts.ts";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

function clientOf({ http }: NodeProcess, database: string): InfluxClient {
  return new InfluxClient(`http://${http}`, database);
}

async function create(node: NodeProcess, database: string): Promise<void> {
  const client = clientOf(node, database);
  await expect.poll(() => client.series(`CREATE DATABASE ${database} WITH NAME raw`)).toEqual([]);
  await client.write("m v=1 1");
}

function copyDefault({ rpc }: NodeProcess): Promise<unknown> {
  return operate(parseAddress(rpc), { do: "restoreDefaultPolicy", path: "root.policy_copy/month" });
}

/** Syncs a point in the default policy `month` from a new, current cluster. Returns the sync client's log. */
async function syncTo(target: NodeProcess, time: number): Promise<string> {
  const source = await startTestCluster({ nodes: 1, flags: { cluster_name: `policies${time}` } });
  try {
    const client = new InfluxClient(source, "policy_sync");
    await client.series("CREATE DATABASE policy_sync");
    await client.series("CREATE RETENTION POLICY month ON policy_sync DURATION INF REPLICATION 1 DEFAULT");
    await client.write(`m v=1 ${time}`);
    const from = ["--home", source.directory, "--data_dirs", source.nodes[0]?.dataDirectory ?? ""];
    const to = ["--server_ip", "127.0.0.1", "--server_port", String(parseAddress(target.sync).port)];
    return (await succeeded(runScript("start-sync-client.sh", [...from, ...to, "--once"]))).err;
  } finally {
    await endTestCluster(source);
  }
}

/** Aliases and copied defaults wait for the upgrade, and deletions reach no further in existing databases. */
export const defaultPolicies: UpgradeCase = {
  name: "default-policies",
  release: "0.5.0",
  async before({ first }) {
    await create(first, "policy_before");
    expect(await syncTo(first, 1)).toContain("root.policy_sync/month was not copied: the target runs release 0.5.0");
  },
  async whileMixed({ first }) {
    await create(first, "policy_mixed");
    await clientOf(first, "policy_copy").write("m v=1 1", { rp: "month" });
    await expect(copyDefault(first)).rejects.toMatchObject({ code: "UNSUPPORTED" });
    expect(await syncTo(first, 2)).toContain("root.policy_sync/month was not copied");
    expect(await clientOf(first, "policy_sync").rows("SELECT count(v) FROM month.m")).toEqual([[0, 2]]);
  },
  async after({ first, last, session }) {
    const rowsOf = (database: string) => clientOf(last, database).rows("SELECT v FROM m");
    await copyDefault(first);
    expect(await rowsOf("policy_copy")).toEqual([[1, 1]]);
    expect(await syncTo(first, 3)).toContain("root.policy_sync/month is now the default");
    expect(await rowsOf("policy_sync")).toEqual([1, 2, 3].map((time) => [time, 1]));
    await create(last, "policy_after");
    for (const database of ["policy_before", "policy_mixed", "policy_after"]) {
      expect((await session.execute(`DELETE FROM root.${database}.**`)).notes.join()).toContain(`root.${database}/raw`);
      expect(await rowsOf(database)).toEqual(database === "policy_after" ? [] : [[1, 1]]);
    }
  },
};
