import { operate } from "@ringtide/client";
import { parseAddress } from "@ringtide/common";
import { expect } from "vitest";
import { InfluxClient } from "../../e2e/influxql/support.ts";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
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

/** Aliases and copied defaults wait for the upgrade, and deletions reach no further in existing databases. */
export const defaultPolicies: UpgradeCase = {
  name: "default-policies",
  release: "0.5.0",
  before: ({ first }) => create(first, "policy_before"),
  async whileMixed({ first }) {
    await create(first, "policy_mixed");
    await clientOf(first, "policy_copy").write("m v=1 1", { rp: "month" });
    await expect(copyDefault(first)).rejects.toMatchObject({ code: "UNSUPPORTED" });
  },
  async after({ first, last, session }) {
    const rowsOf = (database: string) => clientOf(last, database).rows("SELECT v FROM m");
    await copyDefault(first);
    expect(await rowsOf("policy_copy")).toEqual([[1, 1]]);
    await create(last, "policy_after");
    for (const database of ["policy_before", "policy_mixed", "policy_after"]) {
      expect((await session.execute(`DELETE FROM root.${database}.**`)).notes.join()).toContain(`root.${database}/raw`);
      expect(await rowsOf(database)).toEqual(database === "policy_after" ? [] : [[1, 1]]);
    }
  },
};
