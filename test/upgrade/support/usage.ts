import { operate, parseAddress, type QueriesReport, type UsageReport } from "@ringtide/client";
import { expect } from "vitest";
import { at } from "./tags.ts";
import type { UpgradableNode } from "./upgradable-node.ts";

function usageAt({ address }: UpgradableNode): Promise<UsageReport> {
  return operate<UsageReport>(parseAddress(address), { do: "usage" });
}

/** `node` must be the only upgraded one. Nodes list their queries to each other since 0.3.0. */
export async function usageIsRefused(node: UpgradableNode, listsQueries: boolean): Promise<void> {
  const refusal = { code: "UNSUPPORTED", message: expect.stringMatching(/^usage by storage group can be shown once/) };
  await expect(usageAt(node)).rejects.toMatchObject(refusal);
  await expect(at(node.address, (session) => session.execute("SHOW USAGE"))).rejects.toMatchObject(refusal);
  const why = expect.stringContaining(listsQueries ? "runs an earlier release" : "not all nodes have this version");
  await expect
    .poll(async () => (await operate<QueriesReport>(parseAddress(node.address), { do: "queries" })).notes)
    .toEqual([why, why]);
}

/** Counts the rows of `linesAreWritten`. All nodes must run 0.4.0 or later. */
export async function usageWorks(node: UpgradableNode): Promise<void> {
  await expect
    .poll(async () => (await usageAt(node)).storageGroups.find(({ storageGroup }) => storageGroup === "root.lines"))
    .toMatchObject({ devices: 25, series: 25 });
}
