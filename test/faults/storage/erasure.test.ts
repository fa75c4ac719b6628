import { join } from "node:path";
import { killNode, restartNode } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { expect, it, onTestFinished } from "vitest";
import { endTestCluster, filesEverywhere, NO_TIMEOUTS, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { filesWith } from "../../support/files-with.ts";
import { Writer } from "../../support/writers.ts";

/** Columns below 256 bytes are not compressed. Finding `KEPT` in the rewritten files confirms that. */
const SECRET = "secret-7f3a91";
const KEPT = "public-52c8e0";
const DEVICES = Array.from({ length: 6 }, (_, i) => `root.a.d${i}`);

it("no file of any node has a deleted value once PURGE DELETIONS has returned", async () => {
  const state = await startTestCluster();
  onTestFinished(() => endTestCluster(state));
  const addresses = rpcAddresses(state);
  const session = await connect({ addresses, ...NO_TIMEOUTS });
  const insertSecrets = async (time: number) => {
    for (const device of [...DEVICES, "root.dropped.d"])
      await session.execute(`INSERT INTO ${device}(time, t, u) VALUES (${time}, '${SECRET}', '${SECRET}')`);
  };
  for (const device of DEVICES) await session.execute(`INSERT INTO ${device}(time, t) VALUES (9, '${KEPT}')`);
  await insertSecrets(1);
  await session.execute("FLUSH");
  await insertSecrets(2);
  await session.execute("DELETE TIMESERIES root.a.*.u");
  await session.execute("FULL MERGE");
  await insertSecrets(3);
  await session.execute("DELETE FROM root.a.** WHERE time < 9");
  await filesEverywhere(addresses);
  for (const { dataDirectory } of state.nodes)
    for (const folder of ["groups", "log", "trash"])
      expect(filesWith(SECRET, dataDirectory).join()).toContain(join(dataDirectory, folder));

  const writer = new Writer("root.live.d", addresses, 20, NO_TIMEOUTS);
  await writer.start();
  await session.execute("DROP DATABASE root.dropped");
  await session.execute("PURGE DELETIONS");
  expect(filesWith(SECRET, state.directory)).toEqual([]);
  for (const { dataDirectory } of state.nodes) expect(filesWith(KEPT, dataDirectory).join()).toContain(".tsfile");
  await writer.stop();

  for (const node of [1, 2, 3]) await killNode(state.directory, node);
  for (const node of [1, 2, 3]) await restartNode(state.directory, node);
  const valuesOf = async (sql: string) =>
    (await (await session.execute(sql, { consistency: "strong" })).toArray()).map(({ values }) => values);
  expect(await valuesOf("SELECT t FROM root.a.*")).toEqual([DEVICES.map(() => KEPT)]);
  expect((await valuesOf("SELECT v FROM root.live.d")).flat()).toEqual([...writer.acknowledged.values()]);
  expect(await valuesOf("SHOW DELETIONS")).toEqual([]);
  expect(filesWith(SECRET, state.directory)).toEqual([]);
  await session.close();
});
