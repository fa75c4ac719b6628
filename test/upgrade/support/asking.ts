import { connect, type JobReport, operate, parseAddress, type VerifyReport } from "@ringtide/client";
import { asRingtideError } from "@ringtide/common";
import { eventually } from "@ringtide/testkit/testing";
import { expect } from "vitest";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
import { IotdbClient } from "../../support/iotdb-client.ts";

/** Writes and reads as an IoTDB 0.13 client. Returns the status of a query whose wildcard matches one level. */
export async function askAsIotdb(node: NodeProcess, device: string): Promise<number> {
  const client = await IotdbClient.connect(node.iotdb, "V_0_13");
  const statusOfStatement = async (sql: string) => (await client.execute(sql)).status;
  expect(await statusOfStatement(`INSERT INTO root.iotdb.${device}(time, s) VALUES (1, 2.5)`)).toMatchObject({
    code: 200,
  });
  const { rows } = await client.execute(`SELECT s FROM root.iotdb.${device}`);
  expect(rows?.times.length).toBe(8);
  const { code } = await statusOfStatement("SELECT s FROM root.iotdb.*");
  client.close();
  return code;
}

/** Creates a user with read privileges, and reads as that user on another node. Returns an error code, or "". */
export async function readAsUser(user: string, at: NodeProcess, other: NodeProcess): Promise<string> {
  const root = await connect({ addresses: [at.rpc] });
  try {
    await root.execute(`CREATE USER ${user} 'secret'`);
    await root.execute(`GRANT USER ${user} PRIVILEGES READ_TIMESERIES ON root.iotdb`);
    const reader = await connect({ addresses: [other.rpc], user, password: "secret" });
    await (await reader.execute("SELECT * FROM root.iotdb.**")).toArray();
    await reader.close();
    return "";
  } catch (error) {
    return asRingtideError(error).code;
  } finally {
    await root.close();
  }
}

/** Returns the storage groups that a node shows to a user from `readAsUser`, or an error code. */
export async function groupsFor(user: string, at: NodeProcess): Promise<string> {
  const reader = await connect({ addresses: [at.rpc], user, password: "secret" });
  try {
    const rows = await (await reader.execute("SHOW DATABASES")).toArray();
    return rows.map(({ values }) => String(values[0])).join();
  } catch (error) {
    return asRingtideError(error).code;
  } finally {
    await reader.close();
  }
}

/** Runs a verification job, and returns the final state of each node's part. */
export async function verifiedFrom({ rpc }: NodeProcess): Promise<readonly string[]> {
  const at = parseAddress(rpc);
  await operate(at, { do: "beginJob", kind: "verify" });
  let report: JobReport | undefined;
  await eventually("the verification ends", async () => {
    report = await operate<JobReport>(at, { do: "job" });
    return report.state === "done";
  });
  expect(report?.damages).toEqual([]);
  return report?.nodes.map(({ state }) => state) ?? [];
}

/** Compares the full state of the replicas under load. Returns the distinct results. */
export async function comparedFrom({ rpc }: NodeProcess): Promise<string> {
  const order = { do: "verify", isAdvanced: true } as const;
  const { groups } = await operate<VerifyReport>(parseAddress(rpc), order);
  const results = groups.flatMap(({ comparedAt, replicas }) =>
    replicas.map(({ state }) => (comparedAt === undefined ? "not compared" : state)),
  );
  expect(results, JSON.stringify(groups)).not.toContain("differs");
  return Array.from(new Set(results)).join();
}
