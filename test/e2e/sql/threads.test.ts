import { readdirSync, readFileSync } from "node:fs";
import { connect, tabletFromArrays } from "@ringtide/client";
import { expect, it, onTestFinished } from "vitest";
import { endTestCluster, NO_TIMEOUTS, rpcAddresses, startTestCluster } from "../../support/cluster.ts";

const TABLET_ROWS = 100_000;
/** Threads take a scan of at least eight tasks. */
const TABLETS = 90;

function workerThreads(pid: number): number {
  const names = readdirSync(`/proc/${pid}/task`).map((id) => readFileSync(`/proc/${pid}/task/${id}/comm`, "utf8"));
  return names.filter((name) => name.startsWith("WorkerThread")).length;
}

it.runIf(process.platform === "linux")("a node runs a large aggregate on query_threads threads", async () => {
  const state = await startTestCluster({ nodes: 1, flags: { query_threads: "3" } });
  onTestFinished(() => endTestCluster(state));
  const session = await connect({ addresses: rpcAddresses(state), ...NO_TIMEOUTS });
  onTestFinished(() => session.close());
  const values = new Float64Array(TABLET_ROWS).map((_, row) => row % 10);
  for (let tablet = 0; tablet < TABLETS; tablet++) {
    const times = values.map((_, row) => tablet * TABLET_ROWS + row);
    const columns = [{ name: "s", type: "DOUBLE" as const, values }];
    await session.insert(tabletFromArrays({ device: "root.a.d", times, columns }));
    if (tablet === 80) await session.execute("FLUSH");
  }
  const pid = state.nodes[0]?.pid as number;
  const before = workerThreads(pid);
  const [row] = await (await session.execute("SELECT count(s), sum(s) FROM root.a.d WHERE s > 7")).toArray();
  const tens = (TABLETS * TABLET_ROWS) / 10;
  expect(row?.values.map(Number)).toEqual([2 * tens, (8 + 9) * tens]);
  expect(workerThreads(pid) - before).toBeGreaterThanOrEqual(3);
  const metrics = await (await fetch(`http://${state.nodes[0]?.http}/metrics`)).text();
  expect(Number(/^ringtide_scan_tasks_total\S* (\d+)$/m.exec(metrics)?.[1])).toBeGreaterThanOrEqual(3);
  expect(metrics).toMatch(/^ringtide_scan_tasks_pending\S* 0$/m);
});
