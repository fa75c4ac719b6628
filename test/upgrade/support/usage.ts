import { operate, parseAddress, type UsageReport } from "@ringtide/client";
import { expect } from "vitest";
import type { NodeProcess } from "../../robustness/support/node-process.ts";

function usageAt({ rpc }: NodeProcess): Promise<UsageReport> {
  return operate<UsageReport>(parseAddress(rpc), { do: "usage" });
}

/** Counts the rows of `linesAreWritten`. */
export async function usageWorks(node: NodeProcess): Promise<void> {
  await expect
    .poll(async () => (await usageAt(node)).storageGroups.find(({ storageGroup }) => storageGroup === "root.lines"))
    .toMatchObject({ devices: 25, series: 25 });
}
