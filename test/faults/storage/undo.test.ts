import { addNode, killNode, restartNode } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { endTestCluster, NO_TIMEOUTS, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { Writer } from "../../support/writers.ts";

async function moreRows(writers: readonly Writer[]): Promise<void> {
  const before = writers.map(({ acknowledged }) => acknowledged.size);
  await eventually("all writers make progress", async () =>
    writers.every(({ acknowledged }, i) => acknowledged.size >= (before[i] ?? 0) + 200),
  );
}

it("restores every point of a database dropped under writers, after FULL MERGE, a crash and a new node", async () => {
  const state = await startTestCluster();
  onTestFinished(() => endTestCluster(state));
  const addresses = rpcAddresses(state);
  const session = await connect({ addresses, ...NO_TIMEOUTS });
  const pointsOf = async (device: string) => {
    const rows = await (await session.execute(`SELECT v FROM ${device}`, { consistency: "strong" })).toArray();
    return rows.map(({ time, values }) => [Number(time), values[0]]);
  };
  const writers = Array.from({ length: 6 }, (_, i) => new Writer(`root.plant.d${i}`, addresses, 20, NO_TIMEOUTS));
  for (const writer of writers) await writer.start();
  await moreRows(writers);
  await session.execute("FLUSH");
  await moreRows(writers);
  await session.execute("DROP DATABASE root.plant");
  await moreRows(writers);
  for (const writer of writers) await writer.stop();
  for (const { device, acknowledged } of writers) {
    expect((await pointsOf(device))[0]?.[0]).toBeGreaterThan(400);
    await session.execute(`INSERT INTO ${device}(time, v) VALUES (7, -1)`);
    acknowledged.set(7, -1);
  }
  // The second one waits for the compactions of the first.
  await session.execute("FULL MERGE");
  await session.execute("FULL MERGE");

  for (const node of [1, 2, 3]) await killNode(state.directory, node);
  for (const node of [1, 2, 3]) await restartNode(state.directory, node);
  await addNode(state.directory);
  await session.execute("UNDO DELETION 1");
  for (const { device, acknowledged } of writers) expect(await pointsOf(device)).toEqual([...acknowledged]);
  await session.close();
});
