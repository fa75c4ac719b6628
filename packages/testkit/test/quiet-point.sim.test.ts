import { expect, it } from "vitest";
import { SimCluster } from "../src/index.ts";
import { compareReplicas, restsEvenly } from "../src/sim/quiet-point.ts";

it("a replica that lacks a file is neither at rest nor equal to the others", async () => {
  const cluster = new SimCluster({ seed: 1 });
  await cluster.form();
  const { scheduler } = cluster.world;
  const { session } = await cluster.runFor(cluster.connect(), 10_000);
  const writeFile = async (time: number) => {
    await session.execute(`INSERT INTO root.g.d(time, s) VALUES (${time}, 1.5)`);
    await session.execute("FLUSH");
  };
  const comesToRest = () => scheduler.runUntil(restsEvenly(cluster), cluster.world.nowMs + 10_000);
  await cluster.runFor(writeFile(1), 30_000);
  expect(await comesToRest()).toBe(true);
  await cluster.runFor(compareReplicas(cluster), 10_000);

  // One node cannot write its next file.
  const behind = cluster.node(2);
  const { disk } = behind.machine;
  const cancel = disk.device.fail({ operation: "write", path: ".tsfile.tmp", errno: "ENOSPC", times: 1000 });
  // The statement may fail, because it waits for that file.
  await cluster.runFor(Promise.allSettled([writeFile(2)]), 120_000);
  expect(await comesToRest()).toBe(false);
  await expect(cluster.runFor(compareReplicas(cluster), 10_000)).rejects.toThrow(/data\(.*has/);
  cancel();
  expect(await comesToRest()).toBe(true);
});
