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
/** A column for each field of these hosts does not fit in that memory. */
const HOSTS = 60;
const HOST_FIELDS = Array.from({ length: 12 }, (_, at) => `f${at}`);
const BY_HOST = "SELECT sum(*) FROM root.fleet.** GROUP BY TAGS(host)";
const BY_LEVEL = "SELECT sum(abs(*)) FROM root.fleet.** GROUP BY LEVEL = 1";

it("an upgraded node runs a SELECT INTO and aggregates that are too large for 0.4.0 on its replicas", async () => {
  const { nodes } = await releasedNodes("24583581");
  const [first, ...others] = nodes as [NodeProcess, ...NodeProcess[]];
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

  // Released nodes can stream the devices of a level, but GROUP BY TAGS needs newer ones to read tag sets.
  const ones = HOST_FIELDS.map(() => 1);
  await Promise.all(
    Array.from({ length: HOSTS }, (_, host) =>
      session.execute(`INSERT INTO root.fleet.host:h${host}(time, ${HOST_FIELDS.join()}) VALUES (1, ${ones.join()})`),
    ),
  );
  expect(await valuesOf(BY_LEVEL)).toEqual([HOST_FIELDS.map(() => HOSTS)]);
  expect(await refusal(valuesOf(BY_HOST))).toMatch(/^QUERY_TOO_LARGE/);
  for (const node of others) {
    await node.stop();
    await node.startAs("today", FLAGS);
  }
  await expect.poll(() => valuesOf(BY_HOST)).toHaveLength(HOSTS);
  await session.close();
});
