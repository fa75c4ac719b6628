import type { LocalClusterState } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import { afterAll, beforeAll, expect, it } from "vitest";
import { rpcAddresses } from "../../support/cluster.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";

/** One device has more rows than a block. */
const DEVICES = Array.from({ length: 200 }, (_, at) => ({
  device: `root.fleet.d${String(at).padStart(3, "0")}`,
  times: Array.from({ length: at === 100 ? 70_000 : 1 + (at % 7) }, (_, row) => row),
}));
const ROWS = DEVICES.flatMap(({ device, times }) => times.map((time) => ({ time, values: [device, time / 2] })));

let state: LocalClusterState;
let session: Session;
beforeAll(async () => {
  state = await sharedCluster({ nodes: 1 });
  session = await connect({ addresses: rpcAddresses(state) });
  await session.insert(
    DEVICES.map(({ device, times }) => ({
      device,
      times,
      columns: [{ name: "s", type: "DOUBLE" as const, values: times.map((time) => time / 2) }],
    })),
  );
});
afterAll(async () => {
  await session.close();
});

const rowsOf = async (sql: string) => (await session.execute(`${sql} ALIGN BY DEVICE`)).toArray();

it("returns each row with its device", async () => {
  expect(await rowsOf("SELECT s FROM root.fleet.*")).toEqual(ROWS);
  expect(await rowsOf("SELECT s FROM root.fleet.* LIMIT 50 OFFSET 9")).toEqual(ROWS.slice(9, 59));
});

it("returns aggregates and sorted rows with their devices", async () => {
  expect((await rowsOf("SELECT count(s) FROM root.fleet.*")).map(({ values }) => values)).toEqual(
    DEVICES.map(({ device, times }) => [device, BigInt(times.length)]),
  );
  expect(await rowsOf("SELECT s FROM root.fleet.* WHERE time < 9 ORDER BY s, DEVICE")).toEqual(
    ROWS.filter(({ time }) => time < 9).toSorted((a, b) => a.time - b.time),
  );
});
