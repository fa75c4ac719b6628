import { expect, it } from "vitest";
import { backingUp, refusal } from "../../../test/support/backing-up.ts";

/** A cluster whose disks commit a write well within the timeout, but need longer than that for a flush. */
async function withSlowDisks(nodes: number) {
  const at = await backingUp({ nodes, flags: { write_operation_timeout_ms: "1500" } });
  await at.sql("FLUSH");
  await at.write(2);
  for (const { machine } of at.cluster.nodes) machine.disk.device.delaySyncs(600);
  return { ...at, ...(await at.connect(at.cluster, { retryTimeoutMs: 1 })) };
}

it.each([1, 3])("FULL MERGE on %i nodes waits for slow flushes and for the running compaction", async (nodes) => {
  const { sql, rows } = await withSlowDisks(nodes);
  const before = await rows();
  expect(await refusal(sql("FULL MERGE", "FULL MERGE"))).toBe("no error");
  expect(await rows()).toEqual(before);
});

it("a request that has used up its time reports what it waited for", async () => {
  const { sql } = await withSlowDisks(1);
  expect(await refusal(sql("FLUSH"))).toContain("the flush has not finished yet");
});
