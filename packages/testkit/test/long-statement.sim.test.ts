import { expect, it } from "vitest";
import { SimCluster } from "../src/index.ts";

it("a simulated node parses long statements, too", async () => {
  const cluster = new SimCluster({ seed: 7, nodes: 1, flags: { default_replica_num: "1" } });
  await cluster.form();
  const { session } = await cluster.runFor(cluster.connect(), 10_000);
  await cluster.runFor(session.execute("INSERT INTO root.g.d(time, s) VALUES (1, 1), (2, 2), (3, 3)"), 10_000);
  const counted = async () => {
    const found: unknown[] = [];
    const result = await session.execute(`SELECT count(s) FROM root.g.d WHERE s IN (${"2, ".repeat(20_000)}3)`);
    for await (const row of result) found.push(...row.values);
    return found;
  };
  expect(await cluster.runFor(counted(), 10_000)).toEqual([2n]);
});
