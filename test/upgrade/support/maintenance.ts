import { connect } from "@ringtide/client";
import { asRingtideError } from "@ringtide/common";
import { expect } from "vitest";
import type { NodeProcess } from "../../robustness/support/node-process.ts";

/** Returns the code and message of the statement's error, or "". */
async function outcomeOf({ rpc }: NodeProcess, sql: string): Promise<string> {
  const session = await connect({ addresses: [rpc] });
  try {
    await (await session.execute(sql)).toArray();
    return "";
  } catch (error) {
    return `${asRingtideError(error).code}: ${asRingtideError(error).message}`;
  } finally {
    await session.close();
  }
}

/** `node` must be current, node 2 must run a release before 0.3.0, and `root.iotdb` must be a storage group. */
export async function refusesNewMaintenance(node: NodeProcess): Promise<void> {
  for (const sql of [
    "SET SYSTEM TO READONLY",
    "SET TTL TO root.iotdb.early INF",
    "SET TTL TO root.** INF",
    "CREATE DATABASE root.settings WITH DATA_REGION_GROUP_NUM=2",
    "ALTER DATABASE root.iotdb WITH DATA_REGION_GROUP_NUM=2",
  ])
    expect(await outcomeOf(node, sql), sql).toMatch(/^UNSUPPORTED: .*node 2 (runs 0\.[12]\.0|does not answer)/);
  for (const sql of [
    "SET SYSTEM TO WRITABLE",
    "UNSET TTL TO root.iotdb.**",
    "SHOW CLUSTER",
    "SHOW REGIONS",
    "SHOW QUERIES",
  ])
    expect(await outcomeOf(node, sql), sql).toBe("");
}

/** All nodes must be current, and no client may be writing. */
export async function becomesReadOnly(one: NodeProcess, other: NodeProcess): Promise<void> {
  const insert = "INSERT INTO root.iotdb.writable(time, s) VALUES (1, 1)";
  expect(await outcomeOf(one, "SET SYSTEM TO READONLY")).toBe("");
  expect(await outcomeOf(other, insert)).toMatch(/^READ_ONLY/);
  expect(await outcomeOf(other, "SET SYSTEM TO WRITABLE")).toBe("");
  expect(await outcomeOf(one, insert)).toBe("");
}
