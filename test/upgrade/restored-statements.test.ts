import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { connectPinned } from "../robustness/support/pinned-session.ts";
import { caughtUp } from "../support/cluster.ts";
import { releasedNodes } from "./support/released-nodes.ts";

/** Forms that the manual of 0.3.0 allows, although their runs do not add up to one SELECT over all time. */
const INEXACT = [
  "EVERY 1h BEGIN SELECT avg(s) INTO root.t.a(s) FROM root.a.d END",
  "EVERY 1h FOR 10m BEGIN SELECT s INTO root.t.b(s) FROM root.a.d END",
  "EVERY 1h BEGIN SELECT s INTO root.t.c(s) FROM root.a.d LIMIT 1 END",
  "EVERY 1h BEGIN SELECT avg(s) INTO root.t.d(s) FROM root.a.d GROUP BY (1m) FILL(linear) END",
  "EVERY 1h BEGIN SELECT s + 1 INTO root.a.e(s) FROM root.a.e END",
];
const ALARMS = "SELECT sum(s) FROM root.a.d GROUP BY ([0, 2), 1ms) HAVING max_value(alarm)";

it("the continuous queries and the HAVING of 0.3.0 work on a released and on an upgraded node", async () => {
  const { nodes } = await releasedNodes("7e4ced9c");
  const [upgraded, released] = nodes as [NodeProcess, NodeProcess];
  await Promise.all(nodes.map((node) => node.startAs("released")));
  await upgraded.stop();
  await upgraded.startAs("today");
  await caughtUp(nodes.map(({ rpc }) => rpc));
  for (const node of [released, upgraded]) {
    const session = await connectPinned(node.rpc, HANG_LIMIT_MS);
    await session.execute("INSERT INTO root.a.d(time, s, alarm) VALUES (0, 10, 0), (1, 20, 1)");
    for (const rest of INEXACT) {
      const { notes } = await session.execute(`CREATE CQ q RESAMPLE ${rest}`);
      if (node === upgraded) expect(notes[0]).toMatch(/^warning: continuous query q /);
      await session.execute("DROP CQ q");
    }
    const rows = await (await session.execute(ALARMS)).toArray();
    expect(rows.map(({ values }) => values)).toEqual([[20]]);
    await session.close();
  }
});
