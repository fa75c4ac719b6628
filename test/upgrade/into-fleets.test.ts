import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { connectPinned } from "../robustness/support/pinned-session.ts";
import { refusal } from "../support/backing-up.ts";
import { caughtUp } from "../support/cluster.ts";
import { releasedNodes } from "./support/released-nodes.ts";

const DEVICES = 400;
const FIELDS = Array.from({ length: 10 }, (_, i) => `f${i}`);
/** With one replica, the nodes of 0.4.0 read and write most of the devices. */
const FLAGS = ["--query_memory_bytes", String(2 ** 20), "--default_replica_num", "1"];
const MEANS = "SELECT avg(*) INTO root.means.::(::) FROM root.raw.** GROUP BY ([0, 10), 10ms)";

it("an upgraded node runs a SELECT INTO that is too large for 0.4.0 on the replicas of 0.4.0", async () => {
  const { nodes } = await releasedNodes("24583581");
  const [first] = nodes as [NodeProcess];
  await Promise.all(nodes.map((node) => node.startAs("released", FLAGS)));
  const released = await connectPinned(first.rpc, HANG_LIMIT_MS);
  const insert = (i: number) => `INSERT INTO root.raw.d${i}(time, ${FIELDS}) VALUES (1, ${FIELDS.map(() => 1.5)})`;
  await Promise.all(Array.from({ length: DEVICES }, (_, i) => released.execute(insert(i))));
  expect(await refusal(released.execute(MEANS))).toMatch(/^QUERY_TOO_LARGE/);
  await released.close();

  await first.stop();
  await first.startAs("today", FLAGS);
  await caughtUp(nodes.map(({ rpc }) => rpc));
  const session = await connectPinned(first.rpc, HANG_LIMIT_MS);
  const valuesOf = async (sql: string) => (await (await session.execute(sql)).toArray()).map(({ values }) => values);
  await session.execute("CREATE TIMESERIES root.means.d99.f9 WITH DATATYPE=TEXT");
  expect(await refusal(session.execute(MEANS))).toMatch(/^TYPE_MISMATCH: INTO: root.means.d99.f9 .*another target$/);
  await session.execute("DELETE TIMESERIES root.means.d99.f9");
  for (const sql of [MEANS, `${MEANS} ALIGN BY DEVICE`]) {
    expect(await valuesOf(sql)).toHaveLength(DEVICES * FIELDS.length);
    expect(await valuesOf("SELECT sum(*) FROM root.means.* GROUP BY LEVEL = 1")).toEqual([
      FIELDS.map(() => 1.5 * DEVICES),
    ]);
    await session.execute("DELETE TIMESERIES root.means.**");
  }
  await session.close();
});
