import { operate, parseAddress, type QueriesReport, type UsageReport } from "@ringtide/client";
import { expect } from "vitest";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
import { at } from "./tags.ts";

function usageAt({ rpc }: NodeProcess): Promise<UsageReport> {
  return operate<UsageReport>(parseAddress(rpc), { do: "usage" });
}

/** `node` must be the only upgraded one. Nodes list their queries to each other since 0.3.0. */
export async function usageIsRefused(node: NodeProcess, listsQueries: boolean): Promise<void> {
  const refusal = { code: "UNSUPPORTED", message: expect.stringMatching(/^usage by database can be shown once/) };
  await expect(usageAt(node)).rejects.toMatchObject(refusal);
  await expect(at(node.rpc, (session) => session.execute("SHOW USAGE"))).rejects.toMatchObject(refusal);
  const why = expect.stringContaining(listsQueries ? "runs an earlier release" : "not all nodes have this version");
  await expect
    .poll(async () => (await operate<QueriesReport>(parseAddress(node.rpc), { do: "queries" })).notes)
    .toEqual([why, why]);
}

/** Counts the rows of `linesAreWritten`. All nodes must run 0.4.0 or later. */
export async function usageWorks(node: NodeProcess): Promise<void> {
  await expect
    .poll(async () => (await usageAt(node)).storageGroups.find(({ storageGroup }) => storageGroup === "root.lines"))
    .toMatchObject({ devices: 25, series: 25 });
}
