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

/** All nodes must be current, and no client may be writing. */
export async function becomesReadOnly(one: NodeProcess, other: NodeProcess): Promise<void> {
  const insert = "INSERT INTO root.iotdb.writable(time, s) VALUES (1, 1)";
  expect(await outcomeOf(one, "SET SYSTEM TO READONLY")).toBe("");
  expect(await outcomeOf(other, insert)).toMatch(/^READ_ONLY/);
  expect(await outcomeOf(other, "SET SYSTEM TO WRITABLE")).toBe("");
  expect(await outcomeOf(one, insert)).toBe("");
}
